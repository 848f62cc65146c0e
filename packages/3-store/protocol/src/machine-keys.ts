// An instance of a typed machine is stored in keyspace 0, under keys that all begin with that of its head:
// `_machine/NAME/{KEY}`. The braces are a hash tag, so the instance has the vShard of KEY and moves as a whole.
import { utf8Decode, utf8Encode } from '@flotilla/bytes/internal';
import { badArgument, checkSize, type Rule } from '@flotilla/errors/internal';
import { type InstanceKey, NO_KEY } from './instance-keys.js';
import { RESERVED_PREFIX } from './reserved-keys.js';

/** The machine of `replicate({ machine })`. Its keys have no name: `_machine/{KEY}`. */
export const DEFAULT_MACHINE = 'default';

export const MACHINE_NAME_PATTERN: RegExp = /^[A-Za-z][A-Za-z0-9_-]{0,63}$/;
export const MACHINE_NAME: Rule = {
  must: 'be a name of up to 64 letters, digits, "_" and "-" that begins with a letter',
  holds: (name) => typeof name === 'string' && MACHINE_NAME_PATTERN.test(name),
};

/** After the key of a head, it ends the keys that hold the state. Replies to other callers and timers come later. */
export const STATE_END = '/q';

/** Marks an instance whose state a client has put. Followers see it, since it is below `STATE_END`. */
export const IMPORTED_SUFFIX = '/imported';

/** After `mailboxOf`, they begin the keys of effects, of receipts, and of the holds of imports. */
export const EFFECTS_FOLDER = '/out/effect/';
export const RECEIPTS_FOLDER = '/got/';
export const HOLDS_FOLDER = '/import/';

/** Begins the keys that outlast the removal of the instance with this head. */
export function mailboxOf(head: string): string {
  return head.replace('{', '~{');
}

/** The id of the importer's lease follows. */
export function holdsPrefix(head: string): string {
  return mailboxOf(head) + HOLDS_FOLDER;
}

/** The tag of the instance without a key. No escaped key looks like it. */
const NO_KEY_TAG = '%';
/** Escaped, such a key still fits into a key of the store. */
const KEY_BYTES_MAX = 1_024;

/** An instance. Its key is undefined if it has none. */
export interface InstanceName {
  readonly machine: string;
  readonly key: string | undefined;
}

/** Begins the keys of the instances whose own key begins with `prefix`. */
export function instancesPrefix(machine: string, prefix: string = ''): string {
  const folder = machine === DEFAULT_MACHINE ? '' : `${machine}/`;
  return `${RESERVED_PREFIX.machine}${folder}{${prefix.replaceAll(/[%{}]/g, encodeURIComponent)}`;
}

/** The store's key for the head of an instance. @throws {FlotillaError} InvalidArgument, LimitExceeded */
export function headKeyOf(key: InstanceKey | undefined, machine: string = DEFAULT_MACHINE): string {
  if (key === undefined || key === NO_KEY) return `${instancesPrefix(machine)}${NO_KEY_TAG}}`;
  if (typeof key !== 'string' || key === '' || !key.isWellFormed()) {
    throw badArgument('key', 'be a string that is not empty', key);
  }
  if (3 * key.length > KEY_BYTES_MAX) checkSize('the key of an instance', utf8Encode(key).length, KEY_BYTES_MAX);
  return `${instancesPrefix(machine, key)}}`;
}

/** The instance whose head has this key; undefined if `headKeyOf` cannot have made it. */
export function instanceOfHead(head: Uint8Array): InstanceName | undefined {
  try {
    const text = utf8Decode(head);
    const opening = text.indexOf('{');
    const machine = text.slice(RESERVED_PREFIX.machine.length, opening - 1) || DEFAULT_MACHINE;
    const tag = text.slice(opening + 1, -1);
    const key = tag === NO_KEY_TAG ? undefined : tag.includes('%') ? decodeURIComponent(tag) : tag;
    return MACHINE_NAME.holds(machine) && headKeyOf(key, machine) === text ? { machine, key } : undefined;
  } catch {
    // It is not UTF-8, or badly escaped.
    return undefined;
  }
}
