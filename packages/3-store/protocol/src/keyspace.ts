import { invalidArgument } from '@flotilla/errors/internal';
import { groupAfterMoves, type KeyspaceMove } from '@flotilla/routing/internal';
import { KEYSPACE_MAX } from './limits.js';

/** The keyspace whose keys are spread over the vShards. Every other keyspace is pinned to one group. */
export const SHARDED_KEYSPACE = 0;

const SHORT_FORM_MAX = 247;
const GROUP_SPAN = 2 ** 20;
/** The highest ordinal of a named keyspace. Its prefix has 8 bytes. */
export const NAMED_ORDINAL_MAX: number = 2 ** 32;

/** The keyspace in which clients keep the ids of named keyspaces. It is in group 1, which every cluster has. */
export const DIRECTORY_KEYSPACE: number = KEYSPACE_MAX + 1;

/** The id of a named keyspace. @param ordinal - From 1 to {@link NAMED_ORDINAL_MAX} */
export function namedKeyspace(group: number, ordinal: number): number {
  return KEYSPACE_MAX + ordinal * GROUP_SPAN + group;
}

/** Whether an id is that of a named keyspace, or of their directory. */
export function isNamedKeyspace(keyspace: number): boolean {
  return keyspace >= KEYSPACE_MAX;
}

/**
 * The prefix of a keyspace's keys, as a one-byte string. An id below 248 takes one byte; a larger one takes 247 + n and
 * then n bytes, big-endian. Prefixes sort like their ids, and none is a prefix of another.
 */
export function keyspacePrefix(keyspace: number): string {
  if (keyspace <= SHORT_FORM_MAX) return String.fromCharCode(keyspace);
  let digits = '';
  for (let rest = keyspace; rest > 0; rest = Math.floor(rest / 256)) digits = String.fromCharCode(rest % 256) + digits;
  return String.fromCharCode(SHORT_FORM_MAX + digits.length) + digits;
}

/** Characters that the prefix of a composite key takes. */
export function keyspacePrefixLength(compositeKey: string): number {
  const first = compositeKey.charCodeAt(0);
  return first <= SHORT_FORM_MAX ? 1 : 1 + first - SHORT_FORM_MAX;
}

/** The keyspace of a composite key. */
export function keyspaceOfKey(compositeKey: string): number {
  const length = keyspacePrefixLength(compositeKey);
  if (length === 1) return compositeKey.charCodeAt(0);
  let keyspace = 0;
  for (let at = 1; at < length; at++) keyspace = keyspace * 256 + compositeKey.charCodeAt(at);
  return keyspace;
}

/** The valid ids, in the words of an error. */
export const KEYSPACE_IDS = '0, or a value below 2^44 whose low 20 bits are a data group id';

export function isKeyspace(id: number): boolean {
  const isInRange = Number.isSafeInteger(id) && id >= 0 && id < namedKeyspace(0, NAMED_ORDINAL_MAX + 1);
  return isInRange && (id === SHARDED_KEYSPACE || id % GROUP_SPAN !== 0);
}

/** @throws {FlotillaError} InvalidArgument if `keyspace` is invalid */
export function checkKeyspace(keyspace: number): void {
  if (isKeyspace(keyspace)) return;
  throw invalidArgument('keyspace', 'not a keyspace id', {
    message: `invalid keyspace ${keyspace}: use ${KEYSPACE_IDS}`,
  });
}

/** Whether a split can take a keyspace to another group. Numbered ones and the directory stay where they are. */
export function isMovableKeyspace(keyspace: number): boolean {
  return keyspace >= KEYSPACE_MAX + GROUP_SPAN;
}

/**
 * The group of a pinned keyspace is in the low 20 bits of its id, so no lookup is needed. Keyspace 7 is the first of
 * group 7, and 7 + 2^20 its second. A named keyspace only begins in that group.
 *
 * @param moves Those of the routing table
 * @returns undefined for keyspace 0, whose keys are routed one by one.
 */
export function groupOfKeyspace(keyspace: number, moves?: readonly KeyspaceMove[]): number | undefined {
  if (keyspace === SHARDED_KEYSPACE) return undefined;
  const home = keyspace % GROUP_SPAN;
  return moves === undefined || !isMovableKeyspace(keyspace) ? home : groupAfterMoves(moves, home, keyspace);
}

/**
 * The last keyspace of a data group. It holds the idempotency records of HTTP, and the leader writes there when it must
 * create a revision.
 */
export function upkeepKeyspace(group: number): number {
  return keyspaceOfGroup(group, KEYSPACE_MAX / GROUP_SPAN - 1);
}

/** The id of the `ordinal`-th keyspace (from 0) of a data group (1 to 2^20 - 1). */
export function keyspaceOfGroup(group: number, ordinal: number = 0): number {
  const keyspace = ordinal * GROUP_SPAN + group;
  checkKeyspace(keyspace);
  return keyspace;
}

/**
 * Converts bytes to a string with one character per byte. Such strings sort like the bytes, and the engine stores them
 * compactly on its heap.
 */
export function toOneByteString(bytes: Uint8Array, start: number = 0, end: number = bytes.length): string {
  let text = '';
  let at = start;
  for (; at + 8 <= end; at += 8) {
    text += String.fromCharCode(
      bytes[at] as number,
      bytes[at + 1] as number,
      bytes[at + 2] as number,
      bytes[at + 3] as number,
      bytes[at + 4] as number,
      bytes[at + 5] as number,
      bytes[at + 6] as number,
      bytes[at + 7] as number,
    );
  }
  for (; at < end; at++) text += String.fromCharCode(bytes[at] as number);
  return text;
}

/** The bytes of a one-byte string, from the character at `start` on. */
export function fromOneByteString(text: string, start: number = 0): Uint8Array {
  const bytes = new Uint8Array(text.length - start);
  for (let i = 0; i < bytes.length; i++) bytes[i] = text.charCodeAt(start + i);
  return bytes;
}
