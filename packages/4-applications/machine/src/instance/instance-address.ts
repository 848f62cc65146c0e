import { utf8Encode } from '@flotilla/bytes/internal';
import { badArgument } from '@flotilla/errors/internal';
import {
  DEFAULT_MACHINE,
  instanceOfHead,
  type KeyRange,
  keyspacePrefix,
  MACHINE_NAME,
  prefixRange,
  RESERVED_PREFIX,
  toOneByteString,
} from '@flotilla/protocol/internal';

/** The keys of all instances. */
export const ALL_INSTANCES: KeyRange = /* @__PURE__ */ (() => prefixRange(utf8Encode(RESERVED_PREFIX.machine)))();

/** Begins the keys of all instances in a `KvStore`. */
export const STORED_PREFIX: string = /* @__PURE__ */ keyspacePrefix(0) + RESERVED_PREFIX.machine;

/** The key of an instance's head, in the forms that a replica needs. */
export interface InstanceAddress {
  /** As in a command. */
  readonly key: Uint8Array;
  /** As in a `KvStore`. */
  readonly stored: string;
  readonly machine: string;
  /** The instance's key, as the user gave it. */
  readonly userKey: string | undefined;
}

export function storedKeyOf(head: Uint8Array): string {
  return keyspacePrefix(0) + toOneByteString(head);
}

/** The machine in a key of a store. Undefined if a client has written a key that names none. */
export function machineOfStored(stored: string): string | undefined {
  const name = stored.slice(STORED_PREFIX.length, stored.indexOf('{') - 1) || DEFAULT_MACHINE;
  return MACHINE_NAME.holds(name) ? name : undefined;
}

/** Throws as `addressOf` does. */
export function addressOfStored(stored: string): InstanceAddress {
  return addressOf(Uint8Array.from(stored.slice(keyspacePrefix(0).length), (letter) => letter.charCodeAt(0)));
}

/** Refuses a key that `headKeyOf` cannot have made. @throws {FlotillaError} InvalidArgument */
export function addressOf(head: Uint8Array): InstanceAddress {
  const instance = instanceOfHead(head);
  if (instance === undefined) throw badArgument('key', 'be the key of an instance', head);
  return { key: head, stored: storedKeyOf(head), machine: instance.machine, userKey: instance.key };
}
