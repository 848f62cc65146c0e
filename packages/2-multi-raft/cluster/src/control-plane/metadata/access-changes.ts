import { sum, utf8Encode } from '@flotilla/bytes/internal';
import { invalidArgument, limitExceeded } from '@flotilla/errors/internal';
import { isSpiffeId } from '@flotilla/routing/internal';
import { type AccessChange, type AccessState, REVOCATION_LEVEL, withTokensRevoked } from './access-state.js';
import { DroppedSubjects } from './dropped-subjects.js';
import { applyChange, memberOf } from './metadata-changes.js';
import type { AccessEntry } from './metadata-entry.js';
import type { MetadataState } from './metadata-state.js';

// Replicas apply these limits, so changing one needs a new cluster level. The whole state must fit into one request.
const KEYS_MAX = 32;
const SUBJECT_BYTES_MAX = 524_288;
/** What a revoked subject takes beside its name. */
const SUBJECT_OVERHEAD_BYTES = 8;
const CERTIFICATES_MAX = 50_000;
/** The limits of the entries of a cluster below level 12, which refuse a revocation beyond them. */
const FORMER_MAX = { subjects: 2_000, certificates: 10_000 };
const RAISE_LEVEL = `Upgrade all members, and let the cluster level rise to ${REVOCATION_LEVEL}`;
const IDS_OF_NODE_MAX = 8;
/** For the revoked SPIFFE ids, and again for those of nodes. */
const ID_BYTES_MAX = 1_048_576;

/** The list to which a change may add. */
const REVOKED_LIST: Partial<Record<AccessChange['kind'], keyof typeof FORMER_MAX>> = {
  'revoke-subject': 'subjects',
  'revoke-certificates': 'certificates',
  'revoke-ids': 'certificates',
  pin: 'certificates',
};

/** The entry for a change, in the newest form that all replicas read. */
export function accessEntry({ level }: MetadataState, change: AccessChange): AccessEntry {
  const revokes = change.kind in REVOKED_LIST;
  return { kind: revokes && level >= REVOCATION_LEVEL ? 'revocation' : 'access', change };
}

/**
 * Applies a change of access. It raises the topology version, so that all members pull the change and save it at once.
 *
 * @throws {FlotillaError} InvalidArgument, LimitExceeded
 */
export function applyAccessEntry(state: MetadataState, { kind, change }: AccessEntry): MetadataState {
  const next = changedState(state, change);
  const access = withinLimits(next.access, kind, change);
  return { ...next, access, topology: { ...next.topology, version: state.topology.version + 1 } };
}

function withinLimits(access: AccessState, kind: AccessEntry['kind'], change: AccessChange): AccessState {
  const list = REVOKED_LIST[change.kind];
  if (list === undefined) return access;
  if (kind === 'access') checkCount(`revoked ${list}`, access[list], FORMER_MAX[list], RAISE_LEVEL);
  else if (list === 'subjects') return withRoomForSubjects(access);
  // A revoked key can return in a renewed certificate at any time, so no key may make room for another.
  else checkCount('revoked certificates', access[list], CERTIFICATES_MAX, 'Replace the authority instead');
  return access;
}

/** Moves as few revocations as it must into the filter, and the oldest ones, whose time ends the fewest tokens. */
function withRoomForSubjects(access: AccessState): AccessState {
  const bytesOf = (subject: string): number => utf8Encode(subject).length + SUBJECT_OVERHEAD_BYTES;
  let excess = sum([...access.subjects.keys()], bytesOf) - SUBJECT_BYTES_MAX;
  if (excess <= 0) return access;
  const subjects = new Map(access.subjects);
  const oldest: [string, number][] = [];
  for (const [subject, atMs] of [...subjects].sort(([, one], [, other]) => one - other)) {
    if (excess <= 0) break;
    excess -= bytesOf(subject);
    subjects.delete(subject);
    if (atMs > access.revokedUpToMs) oldest.push([subject, atMs]);
  }
  if (oldest.length === 0) return { ...access, subjects };
  return { ...access, subjects, dropped: (access.dropped ?? new DroppedSubjects()).with(oldest) };
}

function changedState(state: MetadataState, change: AccessChange): MetadataState {
  switch (change.kind) {
    case 'pin':
      return withPins(state, change);
    case 'pin-ids':
      return withIds(state, change.node, change.add, change.remove);
    case 'record-id':
      return state.spiffeIds.has(change.node) ? state : withIds(state, change.node, [change.id], []);
    default:
      return { ...state, access: changed(state.access, change) };
  }
}

function changed(access: AccessState, change: Exclude<AccessChange, { node: number }>): AccessState {
  switch (change.kind) {
    case 'add-key':
      return withKey(access, change);
    case 'remove-key':
      return withoutKey(access, change.id);
    case 'revoke-subject': {
      const { subject, atMs } = change;
      const subjects = new Map(access.subjects).set(subject, Math.max(atMs, access.subjects.get(subject) ?? 0));
      return { ...access, subjects };
    }
    case 'revoke-certificates':
      return withRevoked(access, change.pins);
    case 'revoke-ids':
      checkIds('revoked SPIFFE ids', [...new Set([...[...access.certificates].filter(isSpiffeId), ...change.ids])]);
      return withRevoked(access, [...change.pins, ...change.ids]);
  }
}

function withKey(access: AccessState, { id, jwk, atMs }: AccessChange & { kind: 'add-key' }): AccessState {
  const known = access.keys.get(id);
  if (known?.jwk === jwk) return access;
  if (known !== undefined) throw invalidArgument('publicKey', `another key has the id ${id}`);
  const keys = new Map(access.keys).set(id, { jwk, addedAtMs: atMs });
  checkCount('token keys', keys, KEYS_MAX, 'Remove one first');
  return { ...access, keys };
}

/**
 * Also drops the revocations that are older than all remaining keys. `revokedUpToMs` rises to cover them, so no token
 * comes back, not even with its key. The only other tokens that this refuses were signed before their key was added.
 */
function withoutKey(access: AccessState, id: string): AccessState {
  const keys = new Map(access.keys);
  if (!keys.delete(id)) return access;
  const oldestKeyMs = Math.min(...Array.from(keys.values(), ({ addedAtMs }) => addedAtMs));
  const subjects = new Map(access.subjects);
  const droppedMs = access.dropped?.upToMs ?? 0;
  let revokedUpToMs = droppedMs < oldestKeyMs ? droppedMs : 0;
  for (const [subject, atMs] of subjects) {
    if (atMs >= oldestKeyMs) continue;
    subjects.delete(subject);
    revokedUpToMs = Math.max(revokedUpToMs, atMs);
  }
  return withTokensRevoked({ ...access, keys, subjects }, revokedUpToMs);
}

function withPins(state: MetadataState, change: AccessChange & { kind: 'pin' }): MetadataState {
  const revoked = change.add.find((pin) => state.access.certificates.has(pin));
  if (revoked !== undefined) throw invalidArgument('add', `the key ${revoked} was revoked for good. Create a new one`);
  const next = applyChange(state, { kind: 'topology', change }).state;
  const members = [...next.topology.nodes.values()].filter((node) => node.state !== 'decommissioned');
  const before = state.topology.nodes.get(change.node)?.spkiPins ?? [];
  const unused = before.filter((pin) => !members.some(({ spkiPins }) => spkiPins.includes(pin)));
  return { ...next, access: withRevoked(state.access, unused) };
}

/** A node keeps at least one id, as otherwise any member could act as it. */
function withIds(state: MetadataState, node: number, add: readonly string[], remove: readonly string[]): MetadataState {
  memberOf(state.topology, node);
  const revoked = add.find((id) => state.access.certificates.has(id));
  if (revoked !== undefined) throw invalidArgument('add', `the id ${revoked} was revoked for good`);
  const ids = new Set([...(state.spiffeIds.get(node) ?? []), ...add].filter((id) => !remove.includes(id)));
  if (ids.size === 0)
    throw invalidArgument('remove', `node ${node} would be left without an id on record. Put another on record first`);
  checkCount(`SPIFFE ids for node ${node}`, ids, IDS_OF_NODE_MAX, 'Remove one first');
  const spiffeIds = new Map(state.spiffeIds).set(node, [...ids]);
  checkIds('SPIFFE ids of nodes', [...spiffeIds.values()].flat());
  return { ...state, spiffeIds };
}

function checkIds(what: string, ids: readonly string[]): void {
  if (!ids.every(isSpiffeId)) throw invalidArgument('id', 'must be the SPIFFE id of a workload');
  const bytes = ids.reduce((sum, id) => sum + id.length, 0);
  if (bytes > ID_BYTES_MAX)
    throw limitExceeded(what, ID_BYTES_MAX, bytes, `the ${what} may take ${ID_BYTES_MAX} bytes together`);
}

function withRevoked(access: AccessState, pins: readonly string[]): AccessState {
  return { ...access, certificates: new Set([...access.certificates, ...pins]) };
}

function checkCount(what: string, { size }: { readonly size: number }, maximum: number, advice: string): void {
  if (size > maximum) throw limitExceeded(what, maximum, size, `the cluster has ${maximum} ${what}. ${advice}`);
}
