// Recognises and counts holds: the marker keys with which an import pauses instances. See hold-allowance.ts.
import {
  type Command,
  HOLDS_FOLDER,
  isStoredMachineKey,
  keyspacePrefix,
  RESERVED_PREFIX,
  toOneByteString,
} from '@flotilla/protocol/internal';
import { ATTACHMENT_BYTES, LEASE_BYTES } from '../lease/lease.js';
import { KEY_BYTES, liveBytesOf } from '../store/key-index.js';
import type { KvStoreMemory } from '../store/store-contents.js';
import type { Version } from '../store/version.js';

const VALUE_BYTES_MAX = 8;
const FIRST_KEY_BYTE = RESERVED_PREFIX.machine.charCodeAt(0);

/** The memory of holds. */
export interface HoldMemory extends KvStoreMemory {
  /** On and off the heap, without the holds that have ended. */
  readonly liveBytes: number;
}

/** The memory that the holds in one store take, also those that have ended and are still in its history. */
export class HoldUse {
  #versionBytes = 0;
  #live = 0;
  #liveBytes = 0;
  #attachmentBytes = 0;

  /** A version has entered the chain of its key (1), or left it (-1). */
  count(version: Version, sign: 1 | -1): void {
    if ((sign === 1 || this.#versionBytes > 0) && isOfHold(version))
      this.#versionBytes += sign * (KEY_BYTES + version.bytes);
  }

  /** The newest version of a key has changed. Undefined: the key has none. */
  replace(before: Version | undefined, after: Version | undefined): void {
    this.#countLive(before, -1);
    this.#countLive(after, 1);
  }

  #countLive(version: Version | undefined, sign: 1 | -1): void {
    if (version === undefined || version.deleted || !isOfHold(version)) return;
    this.#live += sign;
    this.#liveBytes += sign * liveBytesOf(version);
    this.#attachmentBytes += sign * (ATTACHMENT_BYTES + version.keyLength);
  }

  /** An estimate. @param leases How many the store has. Each hold may have one of its own */
  memory(leases: number): HoldMemory {
    const heapBytes = this.#attachmentBytes + Math.min(leases, this.#live) * LEASE_BYTES;
    return { heapBytes, valueBytes: this.#versionBytes, liveBytes: heapBytes + this.#liveBytes };
  }
}

/** Whether a command may add a key that counts as a hold, whatever else it does. */
export function mayPutHold({ keyspace, operation }: Command): boolean {
  if (operation.kind === 'txn')
    return [...operation.success, ...operation.failure].some((member) => mayPutHold({ keyspace, operation: member }));
  return operation.kind === 'put' && isHoldKey(keyspacePrefix(keyspace) + toOneByteString(operation.key));
}

/** Whether a command only puts holds, and perhaps grants their lease. */
export function putsHolds({ keyspace, operation }: Command): boolean {
  if (operation.kind !== 'txn' || operation.compares.length + operation.failure.length > 0) return false;
  const puts = operation.success.slice(operation.success[0]?.kind === 'leaseGrant' ? 1 : 0);
  return (
    puts.length > 0 &&
    puts.every(
      (put) =>
        put.kind === 'put' &&
        put.lease !== 0 &&
        put.value.length <= VALUE_BYTES_MAX &&
        isHoldKey(keyspacePrefix(keyspace) + toOneByteString(put.key)),
    )
  );
}

/** Every write passes here, so most versions are ruled out before a string is made of their key. */
function isOfHold(version: Version): boolean {
  const { lease, deleted, valueLength, valueSource, keyStart } = version;
  if (lease === 0 && !deleted) return false;
  return valueLength <= VALUE_BYTES_MAX && valueSource[keyStart + 1] === FIRST_KEY_BYTE && isHoldKey(version.key);
}

/** @param key As in the store */
function isHoldKey(key: string): boolean {
  const isInMailbox = isStoredMachineKey(key) && key[key.indexOf('{') - 1] === '~';
  return isInMailbox && key.startsWith(HOLDS_FOLDER, key.indexOf('}') + 1);
}
