import { isWideRange, type ReservedKind, reservedKindOf } from '@flotilla/protocol/internal';
import { type KeySelector, rangeOf } from './key-selector.js';

/** All named keyspaces reserve the same keys as this numbered one. */
const ANY_PINNED_KEYSPACE = 1;

/** Tells which keys of a range are reserved, and for what. If the selector names such keys, none counts as reserved. */
export function unnamedReservedKeys(
  keyspace: string | number,
  selector: KeySelector,
): (key: Uint8Array) => ReservedKind | undefined {
  const id = typeof keyspace === 'string' ? ANY_PINNED_KEYSPACE : keyspace;
  return isWideRange(id, rangeOf(selector)) ? (key) => reservedKindOf(id, key) : () => undefined;
}
