/** Adds up numbers, or a number of each item, in their order. */
export function sum(numbers: Iterable<number>): number;
export function sum<T>(items: Iterable<T>, of: (item: T) => number): number;
export function sum<T>(items: Iterable<T>, of: (item: T) => number = Number): number {
  let total = 0;
  for (const item of items) total += of(item);
  return total;
}
