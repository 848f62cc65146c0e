import { type Codec, list, mapOf, struct, union, utf8, varint } from '@flotilla/bytes/internal';
import { isSpiffeId, SPIFFE_ID_BYTES_MAX } from '@flotilla/routing/internal';
import { PINS } from './cluster-change.js';
import { DROPPED_SUBJECTS, type DroppedSubjects } from './dropped-subjects.js';

/** From this cluster level on, a removal revokes keys, and a revocation makes room for itself. */
export const REVOCATION_LEVEL = 12;

/** A public key that verifies tokens. */
export interface TokenKey {
  /** JSON that group 0 does not read. */
  readonly jwk: string;
  readonly addedAtMs: number;
}

/** Who may connect. Times are in ms since 1970. */
export interface AccessState {
  /** By id. */
  readonly keys: ReadonlyMap<string, TokenKey>;
  /** Tokens of a subject that were issued up to this time are revoked. */
  readonly subjects: ReadonlyMap<string, number>;
  /** @internal The revocations that have made room in `subjects`. Only a cluster of level 12 has any. */
  readonly dropped?: DroppedSubjects;
  /** The same for all subjects. It covers the revocations that a rotation has dropped, or a lost cluster has had. */
  readonly revokedUpToMs: number;
  /** The pins of revoked keys of certificates, and the revoked SPIFFE ids. None is ever removed. */
  readonly certificates: ReadonlySet<string>;
}

export const EMPTY_ACCESS: AccessState = {
  keys: new Map(),
  subjects: new Map(),
  revokedUpToMs: 0,
  certificates: new Set(),
};

export function isEmptyAccess(access: AccessState): boolean {
  const { keys, subjects, dropped, revokedUpToMs, certificates } = access;
  return keys.size + subjects.size + revokedUpToMs + certificates.size === 0 && dropped === undefined;
}

/** Revokes the tokens of all subjects that were issued up to a time. */
export function withTokensRevoked(state: AccessState, upToMs: number): AccessState {
  const { dropped, ...access } = state;
  const revokedUpToMs = Math.max(access.revokedUpToMs, Math.floor(upToMs));
  return { ...access, revokedUpToMs, ...(dropped !== undefined && dropped.upToMs > revokedUpToMs && { dropped }) };
}

export function hasRevokedIds({ certificates }: AccessState): boolean {
  return [...certificates].some(isSpiffeId);
}

/** A change of SPIFFE ids. */
export type SpiffeChange =
  /** Revokes ids, and keys with them. */
  | { readonly kind: 'revoke-ids'; readonly ids: readonly string[]; readonly pins: readonly string[] }
  /** Puts an id on record for a node that has none. */
  | { readonly kind: 'record-id'; readonly node: number; readonly id: string }
  /** Changes the ids on record for a node. It revokes none, since workloads often share one. */
  | {
      readonly kind: 'pin-ids';
      readonly node: number;
      readonly add: readonly string[];
      readonly remove: readonly string[];
    };

export function isSpiffeChange(change: AccessChange): change is SpiffeChange {
  return change.kind === 'revoke-ids' || change.kind === 'record-id' || change.kind === 'pin-ids';
}

/** A change of the access state. Repeating one does no harm. */
export type AccessChange =
  | SpiffeChange
  | { readonly kind: 'add-key'; readonly id: string; readonly jwk: string; readonly atMs: number }
  | { readonly kind: 'remove-key'; readonly id: string }
  | { readonly kind: 'revoke-subject'; readonly subject: string; readonly atMs: number }
  | { readonly kind: 'revoke-certificates'; readonly pins: readonly string[] }
  /** Changes the pins of a node, and revokes each key that it takes from the last member that had it. */
  | {
      readonly kind: 'pin';
      readonly node: number;
      readonly add: readonly string[];
      readonly remove: readonly string[];
    };

const NAME = utf8(256);
const JWK = utf8(1_024);
const SPIFFE_ID = utf8(SPIFFE_ID_BYTES_MAX);
export const SPIFFE_IDS: Codec<readonly string[]> = list(SPIFFE_ID);

/** The tags are in the log: never change or reuse one. */
export const ACCESS_CHANGE: Codec<AccessChange> = union('change of access', {
  'add-key': [1, { id: NAME, jwk: JWK, atMs: varint }],
  'remove-key': [2, { id: NAME }],
  'revoke-subject': [3, { subject: NAME, atMs: varint }],
  'revoke-certificates': [4, { pins: PINS }],
  pin: [5, { node: varint, add: PINS, remove: PINS }],
  'revoke-ids': [6, { ids: SPIFFE_IDS, pins: PINS }],
  'record-id': [7, { node: varint, id: SPIFFE_ID }],
  'pin-ids': [8, { node: varint, add: SPIFFE_IDS, remove: SPIFFE_IDS }],
});

const TOKENS = struct<Omit<AccessState, 'certificates' | 'dropped'>>({
  keys: mapOf(NAME, struct({ jwk: JWK, addedAtMs: varint })),
  subjects: mapOf(NAME, varint),
  revokedUpToMs: varint,
});

/**
 * It must be the last field of its message: revoked SPIFFE ids and dropped subjects follow only if there are any, so
 * that earlier releases read every state without them.
 */
export const ACCESS_STATE: Codec<AccessState> = {
  write: (writer, access) => {
    const revoked = [...access.certificates];
    TOKENS.write(writer, access);
    PINS.write(
      writer,
      revoked.filter((pin) => !isSpiffeId(pin)),
    );
    if (hasRevokedIds(access) || access.dropped !== undefined) SPIFFE_IDS.write(writer, revoked.filter(isSpiffeId));
    if (access.dropped !== undefined) DROPPED_SUBJECTS.write(writer, access.dropped);
  },
  read: (reader) => {
    const tokens = TOKENS.read(reader);
    const pins = PINS.read(reader);
    if (reader.remaining === 0) return { ...tokens, certificates: new Set(pins) };
    const ids = SPIFFE_IDS.read(reader);
    const dropped = reader.remaining === 0 ? undefined : DROPPED_SUBJECTS.read(reader);
    if ((ids.length === 0 && dropped === undefined) || !ids.every(isSpiffeId))
      reader.fail('invalid list of revoked SPIFFE ids');
    return { ...tokens, ...(dropped && { dropped }), certificates: new Set([...pins, ...ids]) };
  },
};
