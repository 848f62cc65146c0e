import { listPoints, openPoint, type RestorePoint } from '@flotilla/backups/internal';
import { compare, type FlotillaClient, op } from '@flotilla/client';
import { isFlotillaError, toFlotillaError } from '@flotilla/errors/internal';
import { backupParts } from '@flotilla/kv/internal/backup';
import { toOneByteString } from '@flotilla/protocol/internal';
import { delay, type Runtime } from '@flotilla/runtime';
import type { Prng } from '@flotilla/runtime/virtual';
import { violated } from '../invariants/invariant.js';
import type { WorkloadContext } from '../subjects/subject.js';
import { PLAIN_TOOLS, runWriters } from './backup-writers.js';
import { faultyCarrier, type StoreContent, storeOn } from './faulty-store.js';

/** A queue of keys that moves on, so that ranges of keys appear and vanish. Its values fill several ranges. */
const QUEUE = { prefix: '{queue}/', length: 24, value: 'q'.repeat(4_096) };
/** For so long, no member has a good copy of some tenants. That outlasts the retention (virtual ms). */
const DAMAGE_MS = 14_000;
const POLL_MS = 250;

export interface StoredPoint {
  readonly chunks: readonly Uint8Array[];
  readonly timeMs: number;
}

/** Two writers crash and take turns on a store that fails. Each point must be readable whenever it is listed. */
export class StoredPoints {
  readonly #context: WorkloadContext;
  readonly #runtime: Runtime;
  readonly #seriesMs: number | undefined;
  readonly #content: StoreContent = new Map();
  /** The store just after an index has come, or after anything was deleted. */
  readonly #states: { readonly content: StoreContent; readonly added: string | undefined }[] = [];
  readonly #end = new AbortController();
  readonly #writers: Promise<void>[] = [];
  #hasFaults = true;
  #failure: unknown;
  #queueStart = 0;

  /** @param seriesMs See `WriterParts` */
  constructor(context: WorkloadContext, seriesMs?: number) {
    this.#seriesMs = seriesMs;
    this.#context = context;
    this.#runtime = context.cluster.world.createRuntime();
  }

  start(): void {
    const [{ cluster }, runtime] = [this.#context, this.#runtime];
    const prng = this.#context.prng.fork('writers');
    const hasFaults = (): boolean => this.#hasFaults;
    const damageFrom = runtime.now() + prng.pick([Infinity, 4_000, 8_000]);
    const isDamaged = (): boolean =>
      hasFaults() && runtime.now() > damageFrom && runtime.now() < damageFrom + DAMAGE_MS;
    const changed = (path: string): void => {
      const added = this.#content.has(path) ? path : undefined;
      if (added === undefined || /\.(point|incomplete)$/.test(added))
        this.#states.push({ content: new Map(this.#content), added });
    };
    for (const name of ['writer1', 'writer2']) {
      const writers = runWriters(
        name,
        {
          cluster,
          prng: prng.fork(name),
          hasFaults,
          seriesMs: this.#seriesMs,
          storeOf: (sender) =>
            storeOn(this.#content, runtime, faultyCarrier({ store: runtime, sender, prng, hasFaults }), changed),
          ownPages: async (_group, { key }) => (isDamaged() && key.endsWith('ada') ? { kind: 'damaged' } : undefined),
          failed: (error) => void (this.#failure ??= error),
        },
        this.#end.signal,
      );
      this.#writers.push(
        writers.catch((error: unknown) => void (this.#failure ??= isFlotillaError(error) ? undefined : error)),
      );
    }
  }

  /** Moves the queue on in one step, so that every moment has all its keys. */
  async moveQueue(client: FlotillaClient, prng: Prng): Promise<void> {
    const [from, keyOf] = [
      this.#queueStart,
      (number: number): string => QUEUE.prefix + String(number).padStart(6, '0'),
    ];
    const steps = from === 0 ? QUEUE.length : prng.integer(1, 12);
    const numbers = Array.from({ length: steps }, (_, at) => from + at);
    const [counter, expected] = [`${QUEUE.prefix.slice(0, -1)}start`, String(from)];
    await client
      .txn()
      .if(from === 0 ? compare(counter, 'version', '=', 0) : compare(counter, 'value', '=', expected))
      .do(
        op.put(counter, String(from + steps)),
        ...numbers.flatMap((number) => [op.put(keyOf(number + QUEUE.length), QUEUE.value), op.delete(keyOf(number))]),
      )
      .commit();
    this.#queueStart = Number((await client.get(counter))?.text() ?? 0);
  }

  endFaults(): void {
    this.#hasFaults = false;
  }

  /** Resolves once a complete point has come whose run began after this call. */
  async nextPoint(): Promise<void> {
    const count = (): number => this.#states.filter(({ added }) => added?.endsWith('.point')).length;
    for (const before = count(); count() < before + 2 && this.#failure === undefined;)
      await delay(this.#runtime, POLL_MS);
  }

  async stop(): Promise<void> {
    this.#end.abort();
    await Promise.all(this.#writers);
  }

  /** Checks each state that the store has had. Resolves to the complete points, in the order in which they came. */
  async check(): Promise<StoredPoint[]> {
    if (this.#failure !== undefined)
      violated('backup', `a run has failed without a fault: ${toFlotillaError(this.#failure).message}`);
    const complete: StoredPoint[] = [];
    for (const { content, added } of this.#states) {
      const place = { store: storeOn(content, this.#runtime), tools: PLAIN_TOOLS };
      const options = { nowMs: this.#runtime.wallClock(), signal: new AbortController().signal };
      const listed = await listPoints(place, options);
      if (complete.length > 0 && !listed.some(({ isComplete }) => isComplete))
        violated('backup', 'the last complete point was deleted');
      // Pruning works on the oldest series, and there it goes from the newest index to the oldest.
      const atRisk = listed.findLast(({ path, series }) =>
        added === undefined ? series === listed[0]?.series : path === added,
      );
      if (atRisk === undefined) continue;
      try {
        const point = await openPoint(place, { ...options, atMs: atRisk.timeMs });
        const chunks = await readChecked(point);
        if (point.path === added && point.isComplete) complete.push({ chunks, timeMs: point.timeMs });
      } catch (error) {
        if (!isFlotillaError(error)) throw error;
        violated('backup', `the listed point ${atRisk.path} cannot be read: ${error.message}`);
      }
    }
    return complete;
  }
}

async function readChecked(point: RestorePoint): Promise<Uint8Array[]> {
  const chunks: Uint8Array[] = [];
  async function* kept(): AsyncGenerator<Uint8Array, void, undefined> {
    for await (const chunk of point.bytes()) yield chunks[chunks.push(chunk) - 1] as Uint8Array;
  }
  let [queued, lacksTenant] = [0, false];
  for await (const part of backupParts(kept(), point.path)) {
    if (part.kind === 'pairs')
      queued += part.pairs.filter(({ key }) => toOneByteString(key).includes(QUEUE.prefix)).length;
    lacksTenant ||= part.kind === 'tenant' && part.block.kind === 'damaged';
  }
  if (queued !== 0 && queued !== QUEUE.length)
    violated('backup', `${point.path} has ${queued} keys of a queue of ${QUEUE.length}`);
  if (lacksTenant === point.isComplete)
    violated('backup', `the name of ${point.path} is wrong about whether it lacks a tenant`);
  return chunks;
}
