export interface Read<T> {
  /** How much memory its result takes. */
  readonly bytes: number;
  start(): Promise<T>;
}

export interface ReadAheadLimits {
  readonly reads: number;
  readonly bytes: number;
}

/**
 * Yields the results in the order of their reads, and keeps later reads in flight, so that a distant source costs few
 * round trips. It exceeds the limit on bytes by one read at most.
 */
export async function* readAhead<T>(
  reads: Iterable<Read<T>> | AsyncIterable<Read<T>>,
  limits: ReadAheadLimits,
): AsyncGenerator<T, void, undefined> {
  const started: { readonly bytes: number; readonly result: Promise<T> }[] = [];
  let bytes = 0;
  for await (const read of reads) {
    const result = read.start();
    // A failure is thrown in its turn, unless the iteration has ended by then.
    result.catch(() => undefined);
    started.push({ bytes: read.bytes, result });
    bytes += read.bytes;
    while (started.length >= limits.reads || bytes >= limits.bytes) {
      const first = started.shift() as (typeof started)[number];
      bytes -= first.bytes;
      yield await first.result;
    }
  }
  for (let first = started.shift(); first !== undefined; first = started.shift()) yield await first.result;
}
