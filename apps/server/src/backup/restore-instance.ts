// Replaces an instance by writing its keys, under a hold as an import does. See docs/internals/backups.md.
import { concat } from '@flotilla/bytes';
import { exists, type FlotillaClient, op, type TxnOpSpec, whenIndexed } from '@flotilla/client/internal';
import { aborted, isFlotillaError, toFlotillaError } from '@flotilla/errors/internal';
import { type Put, restoredTimers, type RestoreReport, restoreReportOf } from '@flotilla/machine/internal';
import {
  AWAITED_PREFIX,
  decodeHead,
  encodeHead,
  END_SUFFIX,
  FAILED_PREFIX,
  type Head,
  intactOutboxItem,
  keyWithSuffix,
  MAILBOX,
  NO_HEAD,
  partSuffix,
  RECEIPT_PREFIX,
  savePrefix,
} from '@flotilla/machine-format/internal';
import { holdsPrefix, importMarkOf } from '@flotilla/protocol/internal';
import { systemRuntime } from '@flotilla/runtime/system';
import { partlyRestored } from './partly-restored.js';
import type { SavedInstance } from './saved-instance.js';
import { inBatches } from './write-batches.js';

/** The work of an instance goes on so long after the command was killed (ms). */
const HOLD_TTL_MS = 30_000;
const PART_BYTES = 262_144;
/** A state with more parts is staged before the transaction. */
const UNSTAGED_PARTS_MAX = 2;
/** With so many operations in each nested transaction, a batch and the deletes between its keys fit the limits. */
const NESTED_OPERATIONS = 100;

const ignore = (): void => undefined;

/** A key of the instance. Without a value, it is deleted. */
interface Write {
  readonly suffix: string;
  readonly value?: Uint8Array;
}

/** The suffixes from the first one up to the second, which is not among them. */
type Span = readonly [from: string, end: string];

interface Target {
  readonly client: FlotillaClient;
  readonly headKey: string;
  readonly signal: AbortSignal;
}

/** The head in the cluster. Undefined if the instance is missing, and `NO_HEAD` if it is damaged. */
export async function liveHead({ client, headKey, signal }: Target): Promise<Head | undefined> {
  const pair = await client.get(headKey, { signal });
  try {
    return pair && decodeHead(pair.value, pair.modRevision);
  } catch (error) {
    if (isFlotillaError(error, 'MalformedFrame')) return NO_HEAD;
    throw error;
  }
}

/** The state changes in one step. If its timers do not fit that step, a failure may leave some of them missing. */
export async function restoreInstance(target: Target, saved: SavedInstance): Promise<RestoreReport> {
  const { client, headKey, signal } = target;
  let report: RestoreReport;
  {
    await using lease = await client.lease({ key: headKey, ttlMs: HOLD_TTL_MS, signal });
    const holdKey = holdsPrefix(headKey) + lease.id;
    await client.put(holdKey, '', { lease: lease.id, signal });
    // Its puts mark the instance as imported. In its own cluster it is no copy: due timers are set aside.
    const mark = importMarkOf(headKey);
    const isCopy = saved.clusterId !== client.clusterId || (await client.get(mark, { signal })) !== undefined;
    await using cleanUp = new AsyncDisposableStack();
    // If the delete fails, the status says that effects are paused.
    if (!isCopy) cleanUp.defer(() => client.delete(mark).then(ignore, ignore));
    report = await restoreHeld(target, saved, holdKey);
  }
  await whenIndexed({ store: client, runtime: systemRuntime }, signal);
  return report;
}

async function restoreHeld(target: Target, saved: SavedInstance, holdKey: string): Promise<RestoreReport> {
  const { client, headKey, signal } = target;
  // With an id of its own, no member or follower can take the state for one that it knows.
  const id = 1 + Math.floor(systemRuntime.random() * 2 ** 52);
  const parts = partsOf(saved, id);
  const staged = parts.length > UNSTAGED_PARTS_MAX ? parts : [];
  const commit = async (conditions: readonly string[], operations: readonly TxnOpSpec[]): Promise<void> => {
    const txn = client.txn().if(...conditions.map((key) => exists(key)));
    if ((await txn.do(...nested(operations)).commit({ signal })).succeeded) return;
    throw aborted('the instance was saved or removed meanwhile, or the restore has lost its hold', {
      outcome: 'definite',
    });
  };
  let isSwitching = false;
  let later: Write[][];
  let report: RestoreReport;
  try {
    for (const { suffix, value } of staged) await client.put(headKey + suffix, value, { signal });
    const plan = await planWork(target, saved, id, parts.length);
    const state = [plan.head, ...(staged.length > 0 ? [] : parts), ...saved.otherKeys];
    const [writes, sizeOf] = [[...state, ...plan.work], (write: Write): number => bytesOf(headKey, write)];
    const [first = []] = inBatches(writes, sizeOf);
    // The state is never divided, also if it exceeds a batch.
    const together = first.length < state.length ? state : first;
    later = [...inBatches(writes.slice(together.length), sizeOf)];
    ({ report } = plan);
    const spared = together.map(({ suffix }): Span => [suffix, `${suffix}\0`]);
    if (staged.length > 0) spared.push([savePrefix(id), `${savePrefix(id)}~`]);
    isSwitching = true;
    // A save by the leader deletes all staged parts at once.
    await commit(
      [holdKey, ...staged.slice(0, 1).map(({ suffix }) => headKey + suffix)],
      [...deletesAround(headKey, spared), ...together.map((write) => operationOf(headKey, write))],
    );
  } catch (error) {
    // The first error is the one to report. If this delete fails too, the leader's next save removes the staged parts.
    if (staged.length > 0 && !(isSwitching && toFlotillaError(error).outcome === 'unknown'))
      await client.delete({ prefix: headKey + savePrefix(id) }).catch(() => undefined);
    throw error;
  }
  for (const batch of later) {
    const operations = batch.map((write) => operationOf(headKey, write));
    await commit([holdKey, headKey], operations).catch((error: unknown) => {
      throw partlyRestored(error, 'The state is restored, and some of its timers may be missing');
    });
  }
  return report;
}

function partsOf({ parts }: SavedInstance, id: number): Put[] {
  const bytes = concat(parts);
  return Array.from({ length: Math.ceil(bytes.length / PART_BYTES) }, (_, part) => ({
    suffix: partSuffix(id, part),
    value: bytes.subarray(part * PART_BYTES, (part + 1) * PART_BYTES),
  }));
}

/** The new head, and what follows it, the most urgent first. */
async function planWork(
  target: Target,
  saved: SavedInstance,
  id: number,
  parts: number,
): Promise<{ readonly head: Put; readonly work: readonly Write[]; readonly report: RestoreReport }> {
  const [live, marks, failed, receipts] = await Promise.all([
    liveHead(target),
    liveKeys(target, AWAITED_PREFIX),
    liveKeys(target, FAILED_PREFIX),
    liveKeys(target, RECEIPT_PREFIX),
  ]);
  const failedCommands = [...failed].flatMap(([suffix, value]) => {
    const item = intactOutboxItem(value);
    return item?.isCommand === true ? [{ suffix, id: item.id }] : [];
  });
  const nowMs = Date.now();
  const { puts, timers, stillAwaited } = restoredTimers(saved.work, {
    owner: 'instance',
    nowMs,
    ended: new Set(failedCommands.map((command) => command.id)),
    isMarked: (each) => marks.has(AWAITED_PREFIX + each),
  });
  // A later write of a key replaces an earlier one, since a transaction takes each key once.
  const work = new Map<string, Write>();
  // The put of a head drops the receipts, and their messages would then run twice.
  for (const [suffix, value] of receipts) work.set(suffix, { suffix, value });
  for (const put of puts) work.set(put.suffix, put);
  for (const { suffix } of failedCommands) if (!work.has(suffix)) work.set(suffix, { suffix });
  const timersSet = Math.max(saved.head.timersSet, live?.timersSet ?? 0);
  const head = { ...saved.head, id, saveId: parts > 0 ? id : 0, parts, timeMs: nowMs, timers, timersSet };
  return {
    head: { suffix: '', value: saved.head.former ?? encodeHead(head) },
    work: [...work.values()],
    report: restoreReportOf(saved.work, { nowMs, stillAwaited }, saved.backupAtMs),
  };
}

/** The values by their suffixes. */
async function liveKeys({ client, headKey, signal }: Target, start: string): Promise<Map<string, Uint8Array>> {
  const [prefix, found] = [keyWithSuffix(headKey, start), new Map<string, Uint8Array>()];
  for await (const pair of client.scan({ prefix }, { signal }))
    found.set(start + pair.keyText().slice(prefix.length), pair.value);
  return found;
}

/** Deletes all other keys of an instance, except its mailbox. A transaction may not delete a key that it puts. */
function deletesAround(headKey: string, spared: readonly Span[]): TxnOpSpec[] {
  const own = spared.filter(([from]) => !from.startsWith(MAILBOX)).sort(([one], [other]) => (one < other ? -1 : 1));
  return own.map(([, end], at) => op.delete({ key: headKey + end, end: headKey + (own[at + 1]?.[0] ?? END_SUFFIX) }));
}

function operationOf(headKey: string, { suffix, value }: Write): TxnOpSpec {
  const key = keyWithSuffix(headKey, suffix);
  return value === undefined ? op.delete(key) : op.put(key, value);
}

/** It counts the key three times, for the delete that follows it. */
function bytesOf(headKey: string, { suffix, value }: Write): number {
  return 3 * (Buffer.byteLength(headKey) + suffix.length) + (value?.length ?? 0);
}

function nested(operations: readonly TxnOpSpec[]): TxnOpSpec[] {
  return Array.from({ length: Math.ceil(operations.length / NESTED_OPERATIONS) }, (_, at) =>
    op.txn({ success: operations.slice(at * NESTED_OPERATIONS, (at + 1) * NESTED_OPERATIONS) }),
  );
}
