/** A batch fits a transaction, and the client's limits for pending requests. */
const BATCH = { writes: 800, bytes: 1_048_576 };

/** Divides writes in their order. One that is larger than a batch has a batch of its own. */
export function* inBatches<T>(writes: Iterable<T>, bytesOf: (write: T) => number): Generator<T[], void, undefined> {
  let [batch, bytes] = [[] as T[], 0];
  for (const write of writes) {
    if (batch.length === BATCH.writes || (batch.length > 0 && bytes + bytesOf(write) > BATCH.bytes)) {
      yield batch;
      [batch, bytes] = [[], 0];
    }
    batch.push(write);
    bytes += bytesOf(write);
  }
  if (batch.length > 0) yield batch;
}
