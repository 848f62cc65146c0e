import { isFlotillaError, shown } from '@flotilla/errors/internal';
import type { KvStore } from '@flotilla/kv';
import { importStampOf } from '@flotilla/kv/internal';
import type { RewriteBudget } from '@flotilla/kv/internal/endpoint';
import type { Steps } from '@flotilla/machine-format/internal';
import { keyspacePrefix } from '@flotilla/protocol/internal';
import { delay, type Runtime } from '@flotilla/runtime';
import { HELD_REASON, isHeld, isHeldByImport } from '../instance/import-hold.js';
import { addressOfStored } from '../instance/instance-address.js';
import type { Proposer } from '../leader/proposer.js';
import { ownerOfItem } from '../outbox/mailbox-keys.js';
import { type DeletedDataSurvey, surveyDeletedData } from './deleted-data-survey.js';
import { isBeingImported } from './imported-parts.js';
import type { JobQueues } from './job-queues.js';

declare const console: { error(...parts: unknown[]): void };

/** Small states are saved quickly, so several share a commit. */
const INSTANCES_AT_ONCE = 16;
/** Within this time, receipts are dropped, and work that meets no trouble ends (ms). */
const SETTLING = { ms: 10_000, pollMs: 250 };
const UNFINISHED_IMPORT =
  'its import looks unfinished; repeat it in the order of its keys, remove the instance, or change it and wait an hour';
const WORK_OF_REMOVED =
  'it was removed, but its failed or waiting work has its arguments; see flotilla machine work, drop that, and erase again';

interface Erasing {
  readonly jobs: JobQueues;
  readonly runtime: Runtime;
  readonly group: number;
  readonly store: KvStore;
  readonly proposer: () => Proposer;
  readonly budget: RewriteBudget;
  readonly signal: AbortSignal;
}

/** Removes deleted data from the live keys of a group's instances. Resolves to why some may be left. */
export async function dropOverwritten(erasing: Erasing): Promise<string | undefined> {
  const { jobs, runtime, group, store, proposer, budget, signal } = erasing;
  const { patched, withLeftovers, damaged, receipts, workOfRemoved } = await new Promise<DeletedDataSurvey>(
    (resolve, reject) => {
      function* walk(): Steps {
        resolve(yield* surveyDeletedData(store));
      }
      jobs.add('walks', walk(), reject);
    },
  );
  const settledAt = runtime.now() + SETTLING.ms;
  const missed = new Map(Array.from(damaged, (key) => [key, 'its head is damaged']));
  const attempt = async (change: 'saveWhole' | 'dropLeftovers', key: string): Promise<void> => {
    signal.throwIfAborted();
    if (isHeld(store, key)) return void missed.set(key, HELD_REASON);
    try {
      const address = addressOfStored(key);
      const stamp = importStampOf(store, address.key);
      // An import may begin while the change waits for its turn.
      const mayChange = (): boolean => importStampOf(store, address.key) === stamp;
      const isDone =
        !isBeingImported(store, key, runtime.wallClock()) &&
        (await proposer()[change](group, store, address, mayChange));
      if (!isDone) missed.set(key, UNFINISHED_IMPORT);
    } catch (error) {
      if (isHeldByImport(error) || isHeld(store, key)) return void missed.set(key, HELD_REASON);
      // One damaged instance must not keep the others from their turn.
      if (!isFlotillaError(error, 'InvalidArgument')) throw error;
      missed.set(key, error.message);
    }
  };
  for (const { keys, bytes } of stepsOf(patched, budget.stepBytes)) {
    const hadRoom = await budget.use(bytes, () => Promise.all(keys.map((key) => attempt('saveWhole', key))));
    if (!hadRoom) for (const key of keys) missed.set(key, 'the quota has no space to store it anew');
  }
  for (const key of withLeftovers) if (missed.get(key) !== UNFINISHED_IMPORT) await attempt('dropLeftovers', key);
  const exists = (key: string): boolean => store.latest(key) !== undefined;
  while (runtime.now() < settledAt && (receipts.some(exists) || workOfRemoved.some(exists)))
    await delay(runtime, SETTLING.pollMs, signal);
  // It may be a refund, so only an operator may drop it.
  for (const key of workOfRemoved.filter(exists)) missed.set(ownerOfItem(key).head, WORK_OF_REMOVED);
  const [first] = missed;
  if (first === undefined) return undefined;
  const name = shown(first[0].slice(keyspacePrefix(0).length));
  const remains = `deleted data may remain in ${missed.size} of its instances, such as ${name}: ${first[1]}`;
  // The daily erasure has no caller that could hear of it.
  console.error(`flotilla: the erasure of group ${group} is incomplete:`, remains);
  return remains;
}

/** A state that is larger than a step has one of its own. */
function* stepsOf(
  patched: DeletedDataSurvey['patched'],
  bytesMax: number,
): Generator<{ readonly keys: string[]; readonly bytes: number }, void, undefined> {
  let step = { keys: [] as string[], bytes: 0 };
  for (const { key, size } of patched) {
    if (step.keys.length === INSTANCES_AT_ONCE || (step.keys.length > 0 && step.bytes + size > bytesMax)) {
      yield step;
      step = { keys: [], bytes: 0 };
    }
    step.keys.push(key);
    step.bytes += size;
  }
  if (step.keys.length > 0) yield step;
}
