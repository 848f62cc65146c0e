import { crc32c, toHex, utf8Encode } from '@flotilla/bytes/internal';
import { badArgument, check, record, shown, TEXT } from '@flotilla/errors/internal';
import { argumentError } from '../host/errors.js';
import type { LocalIdentity } from '../host/peers/hello-validation.js';
import { KEYS_LEVEL } from '../host/session/keyed-command.js';

/** The one group of a RaftNode. */
export const ONLY_GROUP = 1;
/** A disk without a cluster has no identity of its own: all members show this one. */
export const NO_INCARNATION: string = /* @__PURE__ */ '0'.repeat(16);

/** Nodes without a control plane have no cluster level. They refuse a node that is below this one. */
const STANDALONE_LEVEL = 8;

/** What a node without a control plane says about itself, before it names its cluster. */
export function standaloneIdentity(id: number, members: ReadonlyMap<number, string>, hostEpoch: number): LocalIdentity {
  return {
    clusterId: undefined,
    nodeId: id,
    incarnation: NO_INCARNATION,
    clusterEpoch: 0,
    hostEpoch,
    addresses: [members.get(id) ?? ''],
    levelMax: KEYS_LEVEL,
    clusterLevel: STANDALONE_LEVEL,
  };
}

/**
 * The address of `id` among the members.
 * @throws InvalidArgument if an id is not a positive safe integer, or `id` is not a member
 */
export function ownAddress(id: number, members: ReadonlyMap<number, string>): string {
  if (typeof record('members', members)['get'] !== 'function') throw badArgument('members', 'be a Map', members);
  for (const [member, url] of members) {
    checkNodeId('members', member);
    check(`members[${member}]`, url, TEXT);
  }
  checkNodeId('id', id);
  const address = members.get(id);
  if (address === undefined) throw argumentError('id', `node ${id} is not among the members`);
  return address;
}

/** @throws InvalidArgument */
export function checkNodeId(argument: string, id: number): void {
  if (Number.isSafeInteger(id) && id >= 1) return;
  throw argumentError(argument, `a node id must be an integer ≥ 1, got ${shown(id)}`);
}

/** A cluster id made from the member ids: the same on all members, whatever the order in which they list each other. */
export function clusterIdOf(ids: Iterable<number>): string {
  return clusterIdFromText([...ids].sort((a, b) => a - b).join(','));
}

/** Hashes a text to 32 hexadecimal digits. */
export function clusterIdFromText(text: string): string {
  const encoded = utf8Encode(text);
  const bytes = new Uint8Array(16);
  const view = new DataView(bytes.buffer);
  for (let at = 0; at < 16; at += 4) view.setUint32(at, crc32c(encoded, at + 1));
  return toHex(bytes);
}
