// A migration, or a field that was added, may take a value from a clock. Two calls in a row do not show that.
import { type Fields, isContainer, kindOf } from '@flotilla/machine-format/internal';
import { leavesOf } from './generated-fields.js';

/** More than a year in ms, so that it also changes a day, a month or a year that is computed from a time. */
const SHIFT = 35_000_000_001;

/**
 * A copy of a converted state, in which some of the values that the stored one lacked are changed. Undefined if there
 * are none. What a function returns for both does not depend on those values.
 */
export function withNewValuesChanged(
  stored: unknown,
  converted: object,
  isWanted: (value: unknown) => boolean,
): object | undefined {
  const known = new Set(leavesOf(stored).map(String));
  let hasChanged = false;
  const copy = mapLeaves(converted, (leaf) => {
    const other = known.has(String(leaf)) || !isWanted(leaf) ? leaf : otherThan(leaf);
    hasChanged ||= other !== leaf;
    return other;
  });
  return hasChanged ? (copy as object) : undefined;
}

function otherThan(leaf: unknown): unknown {
  if (typeof leaf === 'string') return `~${leaf}`;
  if (typeof leaf === 'number') return leaf + SHIFT;
  if (typeof leaf === 'bigint') return leaf + BigInt(SHIFT);
  return kindOf(leaf) === 'date' ? new Date(Number(leaf) + SHIFT) : leaf;
}

function mapLeaves(value: unknown, change: (leaf: unknown) => unknown): unknown {
  const kind = kindOf(value);
  if (!isContainer(kind)) return kind === 'bytes' ? value : change(value);
  const inner = (each: unknown): unknown => mapLeaves(each, change);
  if (kind === 'object')
    return Object.fromEntries(Object.entries(value as Fields).map(([name, each]) => [name, inner(each)]));
  const items = Array.from(value as Iterable<unknown>, inner);
  if (kind === 'map') return new Map(items as [unknown, unknown][]);
  return kind === 'set' ? new Set(items) : items;
}
