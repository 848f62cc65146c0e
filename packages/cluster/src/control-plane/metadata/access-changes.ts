import { invalidArgument, limitExceeded } from '@flotilla/errors/internal';
import type { AccessChange, AccessState } from './access-state.js';
import { applyChange } from './metadata-changes.js';
import type { MetadataState } from './metadata-state.js';

// Replicas apply these limits, so changing one needs a new cluster level. The whole state must fit into one request.
const KEYS_MAX = 32;
const SUBJECTS_MAX = 2_000;
const CERTIFICATES_MAX = 10_000;

/**
 * Applies a change of access. It raises the topology version, so that all members pull the change and save it at once.
 *
 * @throws {FlotillaError} InvalidArgument, LimitExceeded
 */
export function applyAccessChange(state: MetadataState, change: AccessChange): MetadataState {
  const next = change.kind === 'pin' ? withPins(state, change) : { ...state, access: changed(state.access, change) };
  return { ...next, topology: { ...next.topology, version: state.topology.version + 1 } };
}

function changed(access: AccessState, change: Exclude<AccessChange, { kind: 'pin' }>): AccessState {
  switch (change.kind) {
    case 'add-key':
      return withKey(access, change);
    case 'remove-key':
      return withoutKey(access, change.id);
    case 'revoke-subject': {
      const { subject, atMs } = change;
      const subjects = new Map(access.subjects).set(subject, Math.max(atMs, access.subjects.get(subject) ?? 0));
      checkCount(
        'revoked subjects',
        subjects,
        SUBJECTS_MAX,
        'Add a new token key and remove the old ones to empty the list',
      );
      return { ...access, subjects };
    }
    case 'revoke-certificates':
      return withRevoked(access, change.pins);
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
  let { revokedUpToMs } = access;
  for (const [subject, atMs] of subjects) {
    if (atMs >= oldestKeyMs) continue;
    subjects.delete(subject);
    revokedUpToMs = Math.max(revokedUpToMs, atMs);
  }
  return { ...access, keys, subjects, revokedUpToMs };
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

function withRevoked(access: AccessState, pins: readonly string[]): AccessState {
  const certificates = new Set([...access.certificates, ...pins]);
  checkCount('revoked certificates', certificates, CERTIFICATES_MAX, 'Replace the authority instead');
  return { ...access, certificates };
}

function checkCount(what: string, { size }: { readonly size: number }, maximum: number, advice: string): void {
  if (size > maximum) throw limitExceeded(what, maximum, size, `the cluster has ${maximum} ${what}. ${advice}`);
}
