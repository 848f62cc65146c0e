// A timer is one key of its instance. Its id sorts by the time, and then by the order in which the timers were set.
import { blob, decode, flag, struct, trailing, utf8 } from '@flotilla/bytes/internal';
import { malformed } from '@flotilla/errors/internal';
import { type Call, encodeWith } from '@flotilla/protocol/internal';
import { decodeValue } from '../values/value-codec.js';

/** A command that `this.schedule` has set for later. */
export interface ScheduledCommand {
  /** What `this.schedule` returned. */
  readonly id: string;
  /** When it is due, in ms since 1970. */
  readonly atMs: number;
  readonly command: string;
  readonly args: readonly unknown[];
}

/** In base 36, these digits hold the time of any Date, and more timers than an instance can ever set. */
const TIME_DIGITS = 11;
const NUMBER_DIGITS = 9;

/** The value of a timer's key. */
export interface TimerCommand extends Call {
  /** Whether an operator lets it run on any release. Its id must stay for `cancel`, and so still notes the deploy. */
  readonly isForced?: boolean | undefined;
}

const TIMER = /* @__PURE__ */ struct<Omit<TimerCommand, 'trace'>>({
  name: /* @__PURE__ */ utf8(),
  args: /* @__PURE__ */ blob(),
  isForced: /* @__PURE__ */ trailing(flag),
});
const NOT_A_TIMER = /* @__PURE__ */ malformed('a timer');

/** The effect or message of whose end a timer tells. */
export interface EndedWork {
  readonly id: string;
  /** See `CommandContext.resultLost`. */
  readonly resultLost: boolean;
}

/** What the id of a timer says beside its time. A stored id may lack any of it. */
export interface TimerNotes {
  /** That of the machine which wrote the arguments. */
  readonly version?: number | undefined;
  /** See `StoredOutboxItem.argumentsTaken`. */
  readonly argumentsTaken?: number | undefined;
  /** See `StoredOutboxItem.deploy`. */
  readonly deploy?: number | undefined;
  readonly work?: EndedWork;
}

export function timerIdOf(atMs: number, number: number, notes: TimerNotes = {}): string {
  const { version, argumentsTaken = 0, deploy, work } = notes;
  const order = `${atMs.toString(36).padStart(TIME_DIGITS, '0')}-${number.toString(36).padStart(NUMBER_DIGITS, '0')}`;
  const id = order + (argumentsTaken > 0 ? `.${argumentsTaken}` : '') + (deploy === undefined ? '' : `_${deploy}`);
  if (work !== undefined) return `${id}-${version ?? 0}-${work.id}${work.resultLost ? '-lost' : ''}`;
  return version === undefined ? id : `${id}-${version}`;
}

/** Undefined if the id does not tell it. */
export function versionOfTimer(id: string): number | undefined {
  return Number(id.split('-')[2]) || undefined;
}

/** See `TimerNotes`. It is 0 if the id does not tell it. */
export function takenByTimer(id: string): number {
  return Number(/\.(\d+)/.exec(id)?.[1] ?? 0);
}

/** Undefined for a timer of `this.schedule`, and if the id does not name the work. */
export function workOfTimer(timerId: string): EndedWork | undefined {
  const [id, lost] = timerId.split('-').slice(3);
  return id === undefined ? undefined : { id, resultLost: lost !== undefined };
}

/** See `TimerNotes`. */
export function deployOfTimer(id: string): number | undefined {
  return Number(/_(\d+)/.exec(id)?.[1]) || undefined;
}

/** In ms since 1970. */
export function timeOfTimer(id: string): number {
  return Number.parseInt(id, 36) || 0;
}

export function encodeTimer(call: TimerCommand): Uint8Array {
  return encodeWith((writer) => TIMER.write(writer, call), undefined);
}

/** @throws {FlotillaError} MalformedFrame */
export function decodeTimer(bytes: Uint8Array): TimerCommand {
  const { isForced, ...call } = decode(TIMER, bytes, NOT_A_TIMER);
  return isForced === true ? { ...call, isForced } : call;
}

/** A timer as users see it. @throws {FlotillaError} MalformedFrame */
export function scheduledCommandOf(id: string, { name, args }: Call): ScheduledCommand {
  return { id, atMs: timeOfTimer(id), command: name, args: decodeValue(args) as unknown[] };
}
