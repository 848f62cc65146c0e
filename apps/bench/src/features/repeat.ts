/** Runs `work(0)` to `work(count - 1)`, `width` of them at a time. Resolves to `count`. */
export async function repeat(count: number, work: (number: number) => unknown, width: number = 1): Promise<number> {
  let next = 0;
  const loop = async (): Promise<void> => {
    while (next < count) await work(next++);
  };
  await Promise.all(Array.from({ length: width }, loop));
  return count;
}

/** Reads all items, and resolves to their number. */
export async function drain(items: AsyncIterable<unknown>): Promise<number> {
  const iterator = items[Symbol.asyncIterator]();
  let count = 0;
  while ((await iterator.next()).done !== true) count++;
  return count;
}
