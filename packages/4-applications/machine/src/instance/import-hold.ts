// While an import holds an instance, its leader changes it only for callers. See `ImportHolds` in the client.
import { type FlotillaError, isFlotillaError, notReady } from '@flotilla/errors/internal';
import type { KvStore } from '@flotilla/kv';
import { heldSince } from '@flotilla/kv/internal';
import { MAILBOX } from '@flotilla/machine-format/internal';
import { HOLDS_FOLDER } from '@flotilla/protocol/internal';
import { STORED_PREFIX } from './instance-address.js';

export const HELD_REASON = 'the instance is being imported';

/** @param head As in the store */
export function isHeld(store: KvStore, head: string): boolean {
  return heldSince(store, head) !== undefined;
}

/** The key of the instance's head, if a key of a store is that of a hold. */
export function headOfHold(key: string): string | undefined {
  const headEnd = key.startsWith(STORED_PREFIX) ? key.indexOf('}') + 1 : 0;
  if (headEnd === 0 || !key.startsWith(HOLDS_FOLDER, headEnd)) return undefined;
  return key.slice(0, headEnd).replace(`${MAILBOX}{`, '{');
}

export function heldByImport(): FlotillaError {
  return notReady(HELD_REASON);
}

export function isHeldByImport(error: unknown): boolean {
  return isFlotillaError(error, 'NotReady') && error.details.reason === HELD_REASON;
}
