// Checks the entries in which a leader has run timers: each timer runs once, not early, and on the present state.
import {
  decodeOutboxItem,
  decodeTimer,
  decodeValue,
  FAILED_PREFIX,
  isObject,
  type StoredOutboxItem,
  TIMER_PREFIX,
  workOfTimer,
} from '@flotilla/machine-format/internal';
import type { ChangeEntry } from '@flotilla/machine/internal';
import { violated } from '../invariants/invariant.js';
import { callText, type DrawnCall, type Key } from '../machines/call-outcome.js';
import type { MachineModel } from '../machines/machine-model.js';
import type { WaitingTimer } from '../machines/timer-model.js';
import type { Run, RunMark, WatchedMachine } from '../machines/watched-machine.js';

interface TimerContext {
  readonly model: MachineModel;
  readonly watched: WatchedMachine;
  readonly key: Key;
  /** The latest time that any clock has shown. */
  readonly clockMs: number;
}

/** @throws {InvariantViolation} */
export function applyTimerEntry(place: TimerContext, entry: ChangeEntry): void {
  const { model, watched, key, clockMs } = place;
  // The instance is gone, and the entry deletes the timers that its removal has left.
  if (entry.baseId === 0) return;
  const timers = model.timersOf(key);
  const receipts = receiptsIn(entry);
  const ids = entry.deletes
    .filter((suffix) => suffix.startsWith(TIMER_PREFIX))
    .map((suffix) => suffix.slice(TIMER_PREFIX.length));
  const gone = ids.find((id) => !timers.has(id));
  if (gone !== undefined) violated('timers', `the timer ${gone} ran twice, or after it was cancelled`);
  if (entry.removesInstance || entry.deletes.includes('')) return applyRemoval(place, ids);
  const ended: WaitingTimer[] = [];
  for (const id of ids) {
    // An earlier run in this entry has cancelled it.
    if (!timers.has(id)) continue;
    const timer = timers.take(id, clockMs);
    const receipt = receipts.get(timer.call.number);
    if (receipts.delete(timer.call.number)) {
      model.apply(timer.call, watched.runs.get(receipt as number) as Run);
    } else {
      timers.keep(timer);
      ended.push(timer);
    }
  }
  const kept = keptIn(entry);
  for (const timer of ended) {
    // A later run in this entry has cancelled it.
    if (timers.takeKept(timer.id) === undefined) continue;
    const item = kept.get(workOfTimer(timer.id)?.id ?? timer.id);
    if (item?.awaitsCode !== true) checkFailed(watched, timer.call);
    if (item !== undefined) timers.keep({ ...timer, id: item.id });
  }
  for (const { suffix } of entry.puts.filter((put) => put.suffix.startsWith(TIMER_PREFIX))) {
    const id = suffix.slice(TIMER_PREFIX.length);
    const resumed = timers.takeKept(workOfTimer(id)?.id ?? id);
    if (resumed !== undefined) timers.add({ ...resumed, id });
  }
  if (receipts.size > 0) violated('timers', 'a timer has run, and its entry does not delete it');
}

/** The timers that an entry keeps as failed work, by the ids of their items. */
function keptIn({ puts }: ChangeEntry): Map<string, StoredOutboxItem> {
  const items = puts
    .filter(({ suffix }) => suffix.startsWith(FAILED_PREFIX))
    .map(({ value }) => decodeOutboxItem(value));
  return new Map(items.map((item) => [item.id, item]));
}

/** The runs that count, by the numbers of their calls. */
export function receiptsIn({ puts }: ChangeEntry): Map<number, number> {
  const given = puts
    .filter(({ suffix }) => suffix.startsWith(TIMER_PREFIX))
    .flatMap(({ value }) => decodeValue(decodeTimer(value).args) as unknown[]);
  const marks = given.filter((each): each is RunMark => isObject(each) && 'run' in each);
  return new Map(marks.map(({ call, run }) => [call, run]));
}

function checkFailed({ runsOfTimers }: WatchedMachine, call: DrawnCall): void {
  const failed = runsOfTimers.get(call.number)?.findLast((run) => run instanceof Error || run.outcome.isThrown);
  if (failed instanceof Error) violated('storable', `${callText(call)} is refused: ${failed.message}`);
  if (failed === undefined) violated('timers', `${callText(call)} was deleted without taking effect`);
}

/** Such an entry keeps no receipts, and nobody sees the states between its runs. */
function applyRemoval({ model, watched, key, clockMs }: TimerContext, ids: readonly string[]): void {
  const removes = (run: Run | Error): boolean => !(run instanceof Error) && run.removesInstance;
  const isExplained = model
    .timersOf(key)
    .waiting.some(
      ({ id, atMs, call }) =>
        ids.includes(id) && atMs <= clockMs && watched.runsOfTimers.get(call.number)?.some(removes),
    );
  if (!isExplained) violated('timers', 'an instance was removed, and no due timer asked for that');
  model.start(key, watched.initial, 'initial()');
}
