import {
  type LogBatch,
  type NodeStorage,
  openStorage,
  type SnapshotMark,
  type SnapshotWriter,
} from '@flotilla/storage';
import { type LogWorkload, scriptedBatches, workloadOf } from '@flotilla/storage/internal/conformance';
import type { MemoryFiles } from '@flotilla/storage/memory';
import { Prng } from '@flotilla/runtime/virtual';
import { MARKED_GROUP, type ExpectedState, type WrittenSnapshot } from './expected-state.js';

/** Small, so that the script fills, reuses and compacts segments. */
const SEGMENT_BYTES = 4096;
const CHUNK_BYTES = 700;

/** All operations of a run, and the expected content of the disk after each of them. */
export interface StorageScript {
  readonly workload: LogWorkload;
  readonly rounds: number;
}

/** The catalog after this many saves. */
export function catalogAfter(saves: number): ReadonlyMap<string, string> {
  const values = new Map<string, string>();
  for (let save = 1; save <= saves; save++) {
    for (const [name, value] of changesOf(save)) {
      if (value === undefined) values.delete(name);
      else values.set(name, value);
    }
  }
  return values;
}

/** The changes of the n-th save: one value appears and disappears, another grows over several sectors. */
function changesOf(save: number): ReadonlyMap<string, string | undefined> {
  return new Map([
    ['epoch', `${save}`],
    ['metadata', 'm'.repeat((save * 397) % 1400)],
    ['sometimes', save % 3 === 0 ? undefined : `since ${save}`],
  ]);
}

export async function scriptOf(rounds: number): Promise<StorageScript> {
  return { rounds, workload: await workloadOf(scriptedBatches(rounds)) };
}

/** Opens all storage engines of a node, with the same options each time. */
export function openEngines(files: MemoryFiles): Promise<NodeStorage> {
  const prng = new Prng('engines');
  return openStorage({
    files,
    segmentBytes: SEGMENT_BYTES,
    runtime: { now: () => 0, randomBytes: (length) => prng.bytes(length) },
  });
}

/**
 * Runs the whole script on a disk. Records in `expected` which operations were started and which were acknowledged, and
 * calls `quiet` whenever none is in progress. The logs, the catalog and the snapshots are used concurrently. Halfway
 * through, everything is closed and opened again.
 */
export async function runScript(
  script: StorageScript,
  files: MemoryFiles,
  expected: ExpectedState,
  quiet: () => void = () => undefined,
): Promise<void> {
  const half = Math.ceil(script.rounds / 2);
  for (const [from, until] of [
    [0, half],
    [half, script.rounds],
  ] as const) {
    const storage = await openEngines(files);
    try {
      const run = await ScriptRun.begin(script, storage, expected);
      for (let round = from; round < until; round++) await run.round(round, quiet);
    } finally {
      await storage.close();
    }
  }
}

/** Runs parts of the script on open storage engines, starting at the position in `expected`. */
export class ScriptRun {
  readonly #script: StorageScript;
  readonly #storage: NodeStorage;
  readonly #expected: ExpectedState;
  readonly #append: (batch: LogBatch) => Promise<void>;

  private constructor(
    script: StorageScript,
    storage: NodeStorage,
    expected: ExpectedState,
    append: (batch: LogBatch) => Promise<void>,
  ) {
    this.#script = script;
    this.#storage = storage;
    this.#expected = expected;
    this.#append = append;
  }

  static async begin(script: StorageScript, storage: NodeStorage, expected: ExpectedState): Promise<ScriptRun> {
    const log = await storage.log(0);
    await log.recover();
    return new ScriptRun(script, storage, expected, (batch) => log.append(batch));
  }

  /** One round: several concurrent batches and saves, while a snapshot is written, committed and deleted. */
  async round(round: number, quiet: () => void): Promise<void> {
    const index = 10 * (round + 1);
    await Promise.all([this.append(3), this.save()]);
    quiet();
    const kept = await this.#write(1, index, 5);
    await this.#keep(kept);
    quiet();
    await Promise.all([this.append(2), this.resume(1)]);
    await this.#storage.snapshots.prune(1, { below: index });
    quiet();
    const underWay = [this.append(1), this.save(), this.save()];
    const written = await this.#write(2, index + 1, 2);
    await Promise.all([...underWay, this.#commit(written)]);
    if (round % 2 === 1) await this.#pruneAll(2);
    quiet();
    const forgotten = await this.#write(3, index, 2);
    await this.#keep(forgotten);
    if (round % 2 === 1) await this.#sweep();
    quiet();
  }

  /** Appends the next `count` batches of the script concurrently. */
  async append(count: number): Promise<void> {
    const { batches } = this.#expected;
    const flight = this.#script.workload.batches.slice(batches.begun, batches.begun + count);
    batches.begun += flight.length;
    await Promise.all(
      flight.map(async (batch) => {
        await this.#append(batch);
        batches.acknowledged++;
      }),
    );
  }

  /**
   * Appends a batch of a single sector where the next batch of the script would go. If that batch was torn by a crash,
   * its remains must not matter.
   */
  async mark(): Promise<void> {
    await this.#append([{ group: MARKED_GROUP, hardState: { term: 1, vote: 1, commit: 0 } }]);
    this.#expected.isMarked = true;
  }

  async save(): Promise<void> {
    const { saves } = this.#expected;
    const encoder = new TextEncoder();
    const changes = new Map<string, Uint8Array | undefined>();
    for (const [name, value] of changesOf(++saves.begun)) {
      changes.set(name, value === undefined ? undefined : encoder.encode(value));
    }
    await this.#storage.catalog.save(changes);
    saves.acknowledged++;
  }

  /** Completes the partial snapshot of a group, if there is one. */
  async resume(group: number): Promise<void> {
    const partial = this.#expected.partials.get(group);
    if (partial === undefined) return;
    const writer = await this.#storage.snapshots.create(group, partial.mark, { resume: true });
    if (writer.offset > partial.written)
      throw new Error(`a partial snapshot of ${partial.written} bytes was resumed at offset ${writer.offset}`);
    await this.#fill(writer, partial, partial.content.length);
    await this.#commit({ ...partial, writer });
  }

  async #write(group: number, index: number, chunks: number): Promise<WrittenSnapshot & { writer: SnapshotWriter }> {
    const content = new Prng(`snapshot ${group} ${index}`).bytes(chunks * CHUNK_BYTES);
    const mark: SnapshotMark = {
      index,
      term: 1 + group,
      confState: { voters: [1, 2, group], learners: [9], votersOutgoing: [], learnersNext: [], autoLeave: false },
    };
    const snapshot = { group, mark, content };
    this.#expected.partials.set(group, { ...snapshot, written: 0 });
    const writer = await this.#storage.snapshots.create(group, mark);
    await this.#fill(writer, snapshot, Math.ceil(chunks / 2) * CHUNK_BYTES);
    return { ...snapshot, writer };
  }

  async #fill(writer: SnapshotWriter, { group, content }: WrittenSnapshot, until: number): Promise<void> {
    const partial = this.#expected.partials.get(group);
    while (writer.offset < until) {
      const end = Math.min(until, writer.offset + CHUNK_BYTES);
      if (partial !== undefined) partial.written = Math.max(partial.written, end);
      await writer.write(content.subarray(writer.offset, end));
    }
  }

  #keep({ writer }: { writer: SnapshotWriter }): Promise<void> {
    return writer.abort({ keep: true });
  }

  async #commit({ writer, ...snapshot }: WrittenSnapshot & { writer: SnapshotWriter }): Promise<void> {
    await this.#fill(writer, snapshot, snapshot.content.length);
    const newest = this.#newestOf(snapshot.group);
    newest.states.push(snapshot);
    newest.reached.begun++;
    await writer.commit();
    newest.reached.acknowledged++;
    this.#expected.partials.delete(snapshot.group);
  }

  async #pruneAll(group: number): Promise<void> {
    const newest = this.#newestOf(group);
    const below = newest.states.at(-1)?.mark.index ?? 0;
    await this.#storage.snapshots.prune(group, { below });
    newest.states.push(undefined);
    newest.reached.begun++;
    await this.#storage.snapshots.prune(group, { all: true });
    newest.reached.acknowledged++;
  }

  async #sweep(): Promise<void> {
    this.#expected.partials.clear();
    await this.#storage.snapshots.sweepPartials(0);
  }

  #newestOf(group: number) {
    let newest = this.#expected.newest.get(group);
    if (newest === undefined) {
      newest = { reached: { acknowledged: 0, begun: 0 }, states: [undefined] };
      this.#expected.newest.set(group, newest);
    }
    return newest;
  }
}
