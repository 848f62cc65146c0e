import { decode } from '@flotilla/bytes/internal';
import { ACCESS_STATE, type AccessState, EMPTY_ACCESS, withTokensRevoked } from '@flotilla/cluster/internal';
import type { BackupContent } from '@flotilla/kv/internal/backup';
import type { ChosenPoint } from './chosen-point.js';

/** The newest token keys and revocations that a restore can find. */
export interface KnownAccess {
  /** Undefined for a backup that was made without them. */
  readonly state: AccessState | undefined;
  /** Later changes are lost. In ms since 1970. */
  readonly timeMs: number;
  /** False if the automatic backups have a later point that could not be read. */
  readonly isNewest: boolean;
}

/** Data may go back in time, but what was taken away must not return. So a later point counts, if there is one. */
export async function knownAccess(
  { access, head }: Pick<BackupContent, 'access' | 'head'>,
  source: string | ChosenPoint,
): Promise<KnownAccess> {
  const stored = typeof source === 'string' ? undefined : await source.newestAccess();
  if (stored === undefined) return { state: access, timeMs: head.time, isNewest: true };
  const newest = decode(ACCESS_STATE, stored.bytes);
  // The later point may be of a successor that was made from an older state.
  const certificates = new Set([...(access?.certificates ?? []), ...newest.certificates]);
  return { state: { ...newest, certificates }, timeMs: stored.timeMs, isNewest: stored.isNewest };
}

/** What a restored cluster starts with. Any token may have been revoked after the backup. */
export function restoredAccess(
  { state = EMPTY_ACCESS }: KnownAccess,
  keepsTokens: boolean,
  nowMs: number,
): AccessState {
  return keepsTokens ? state : withTokensRevoked(state, nowMs);
}
