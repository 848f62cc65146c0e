// A timer that has failed, or that the code cannot take, is kept as failed work of its instance.
import {
  AWAITED_PREFIX,
  decodeValue,
  deployOfTimer,
  encodeChecked,
  FAILED_PREFIX,
  type Failure,
  KEPT_TIMER_PREFIX,
  type StoredOutboxItem,
  takenByTimer,
  timeOfTimer,
  type TimerCommand,
  versionOfTimer,
  workOfTimer,
} from '@flotilla/machine-format/internal';
import { type Call, VALUE_BYTES_MAX } from '@flotilla/protocol/internal';
import type { OrderedWork } from '../deploys/waiting-work.js';
import type { Put } from '../instance/change-entry.js';
import type { NeededCommand } from '../instance/machine-code.js';
import { itemName } from '../outbox/outgoing.js';

/** It leaves room for the key, with which a restore stages the item in one value. */
const ITEM_BYTES_MAX = VALUE_BYTES_MAX - 1_024;
/** What is left of an error's texts beside the largest arguments, in characters. */
const SHORT_ERROR = { name: 100, message: 500 };

export function neededBy(timerId: string, call: Call): NeededCommand {
  return { name: call.name, version: versionOfTimer(timerId), argumentsTaken: argumentsNeededBy(timerId, call) };
}

/** A timer as a deploy judges it. The first argument of a `done` or `failed` does not come from a release. */
export function orderedTimer(timerId: string, call: TimerCommand): OrderedWork {
  const deploy = call.isForced === true ? undefined : deployOfTimer(timerId);
  const isOfWork = deploy !== undefined && workOfTimer(timerId) !== undefined;
  return { name: call.name, args: isOfWork ? withoutFirst(decodeValue(call.args) as unknown[]) : call.args, deploy };
}

/** The same for a timer that was set aside. */
export function orderedKeptTimer({ name, args = [], dueAtMs, deploy }: StoredOutboxItem): OrderedWork {
  return { name, args: dueAtMs === undefined ? withoutFirst(args) : args, deploy };
}

function withoutFirst(args: readonly unknown[]): readonly unknown[] {
  return [undefined, ...args.slice(1)];
}

/** After a forced retry, a timer has fewer arguments than its id notes. */
function argumentsNeededBy(timerId: string, { args }: Call): number {
  const noted = takenByTimer(timerId);
  return noted === 0 ? 0 : Math.min(noted, (decodeValue(args) as unknown[]).length);
}

/** The item for a timer. That of a `done` or `failed` has the id of its effect or message. */
export function itemOfTimer(timerId: string, call: TimerCommand, error: Failure, nowMs: number): StoredOutboxItem {
  const { name, args } = call;
  const [argumentsTaken, { deploy }] = [argumentsNeededBy(timerId, call), orderedTimer(timerId, call)];
  return {
    ...(workOfTimer(timerId) ?? { id: timerId, dueAtMs: timeOfTimer(timerId), isMarked: true }),
    name,
    args: decodeValue(args) as unknown[],
    isCommand: true,
    version: versionOfTimer(timerId),
    ...(argumentsTaken > 0 && { argumentsTaken }),
    ...(deploy !== undefined && { deploy }),
    createdAtMs: Math.floor(nowMs),
    failedAtMs: Math.floor(nowMs),
    failures: 1,
    error,
  };
}

/** The keys of a kept timer: its item, and the mark that ties it to this instance and to no successor. */
export function suffixesOfKeptTimer(id: string): readonly [item: string, mark: string] {
  return [KEPT_TIMER_PREFIX + id, AWAITED_PREFIX + id];
}

export function putsOfKeptItem(item: StoredOutboxItem): readonly Put[] {
  const suffix =
    item.dueAtMs === undefined ? FAILED_PREFIX + itemName(item.createdAtMs, item.id) : KEPT_TIMER_PREFIX + item.id;
  return [
    { suffix, value: storedValueOf(item) },
    { suffix: AWAITED_PREFIX + item.id, value: new Uint8Array(0) },
  ];
}

/** If the arguments of a `done` nearly fill a value, its error is shortened. */
function storedValueOf(item: StoredOutboxItem): Uint8Array {
  const value = encodeChecked(item);
  if (value.length <= ITEM_BYTES_MAX || item.error === undefined) return value;
  const { name, message } = item.error;
  const error = { name: name.slice(0, SHORT_ERROR.name), message: message.slice(0, SHORT_ERROR.message) };
  return encodeChecked({ ...item, error });
}
