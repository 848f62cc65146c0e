/**
 * The results of `read` for 0 to `count` - 1. The next `ahead` reads run while the caller handles a result. No read is in
 * flight after the iteration has ended.
 */
export async function* readAhead<T>(
  { count, ahead }: { readonly count: number; readonly ahead: number },
  read: (at: number) => Promise<T>,
): AsyncGenerator<T, void, undefined> {
  const reads: Promise<T>[] = [];
  try {
    for (let at = 0, next = 0; at < count; at++) {
      while (next < count && next <= at + ahead) {
        const reading = read(next++);
        // A failure is thrown when its result is due, if it ever is.
        reading.catch(() => undefined);
        reads.push(reading);
      }
      yield await (reads.shift() as Promise<T>);
    }
  } finally {
    await Promise.allSettled(reads);
  }
}
