import { type AccessState, withTokensRevoked } from '../metadata/access-state.js';

/** The token keys and revocations that a backup of the cluster holds. */
export interface SavedAccess {
  readonly state: AccessState;
  /** The state was read at this time or later, in ms since 1970. */
  readonly timeMs: number;
}

/** The options of `recover` about access. */
export interface AccessOptions {
  /** Tokens from before the recovery go on working, also those whose revocation this node has missed. */
  readonly keepTokens?: boolean | undefined;
  /** What the cluster's backups know. This node may have missed the removal of a key, or a revocation. */
  readonly savedAccess?: SavedAccess | undefined;
}

/** The access state of a node that goes on alone. The others may have revoked any token without it. */
export function recoveredAccess(
  own: AccessState,
  { keepTokens, savedAccess }: AccessOptions,
  nowMs: number,
): AccessState {
  const known = savedAccess === undefined ? own : withoutWithdrawn(own, savedAccess);
  return keepTokens === true ? known : withTokensRevoked(known, nowMs);
}

/**
 * Takes away what the backup knows to be gone. Either side may be the newer one, so the backup adds no key: the node
 * may know of its removal.
 */
function withoutWithdrawn(own: AccessState, { state: saved, timeMs }: SavedAccess): AccessState {
  const subjects = new Map(own.subjects);
  for (const [subject, atMs] of saved.subjects) subjects.set(subject, Math.max(atMs, subjects.get(subject) ?? 0));
  const hasDroppedMore = (saved.dropped?.upToMs ?? 0) > (own.dropped?.upToMs ?? 0);
  return {
    ...(hasDroppedMore ? saved : own),
    keys: new Map([...own.keys].filter(([id, { addedAtMs }]) => saved.keys.has(id) || addedAtMs >= timeMs)),
    subjects,
    revokedUpToMs: Math.max(own.revokedUpToMs, saved.revokedUpToMs),
    certificates: new Set([...own.certificates, ...saved.certificates]),
  };
}
