import { utf8Decode } from '@flotilla/bytes/internal';
import { compare, type CompareSpec } from '@flotilla/client';
import type { Command } from '@flotilla/protocol';

/** Higher than every revision, so that a comparison with it is always true. */
const MARK_BASE = 2 ** 40;
/** Separates the content of a value from its padding. */
const PADDING = '~';

/** An always-true condition that identifies a transaction in the log. */
export function mark(key: string, operation: number): CompareSpec {
  return compare(key, 'mod', '<', MARK_BASE + operation);
}

/** A unique value of at least `bytes` bytes that extends `before`. */
export function markedValue(operation: number, bytes: number, before = ''): string {
  const text = before === '' ? String(operation) : `${before},${operation}`;
  return bytes > text.length ? text.padEnd(bytes, PADDING) : text;
}

/** A value without its padding. */
export function unpadded(value: string): string {
  const end = value.indexOf(PADDING);
  return end < 0 ? value : value.slice(0, end);
}

/** The number of the client operation that a command executes. Undefined if the command has no mark. */
export function operationOf({ keyspace, operation }: Command): number | undefined {
  if (keyspace !== 0) return undefined;
  if (operation.kind === 'put') {
    const last = unpadded(utf8Decode(operation.value)).split(',').at(-1);
    return last !== undefined && /^\d+$/.test(last) ? Number(last) : undefined;
  }
  if (operation.kind === 'number') return Math.abs(Number(utf8Decode(operation.operand)));
  if (operation.kind !== 'txn') return undefined;
  for (const { operand } of operation.compares) {
    if (typeof operand === 'number' && operand >= MARK_BASE) return operand - MARK_BASE;
  }
  return undefined;
}
