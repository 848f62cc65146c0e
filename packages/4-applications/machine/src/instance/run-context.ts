import { badArgument } from '@flotilla/errors/internal';
import { kindOf, storedCallOf, type TimerNotes, workOfTimer } from '@flotilla/machine-format/internal';
import type { CommandContext } from '../contexts.js';
import type { AnyMachine } from '../machine-types.js';
import { Outgoing, type OutgoingParts } from '../outbox/outgoing.js';
import { TimerChanges, type Timers } from '../timers/timer-changes.js';
import { argumentsTaken, parametersOfCommand } from './parameters.js';

/** What a command runs with, beside the state and its arguments. */
export interface Circumstances extends Pick<CommandContext, 'key' | 'caller' | 'argumentsVersion'>, OutgoingParts {
  readonly random: () => number;
  readonly timers: Timers;
  readonly sender?: CommandContext['sender'];
  /** The id of the timer for which the command runs. */
  readonly dueTimer?: string | undefined;
  /** Set if the command has run before: what the id of its next timer noted then. */
  readonly notesOfNextTimer?: () => Pick<TimerNotes, 'argumentsTaken' | 'deploy'>;
  /** Whether its patch may have an `APPEND`. */
  readonly mayAppend?: boolean;
}

/** What a run has done beside changing the state. */
export interface Actions {
  outgoing: Outgoing | undefined;
  timers: TimerChanges | undefined;
  removesInstance: boolean;
  /**
   * The last error that `this` has thrown into the command. It is Flotilla's, although it comes back from user code.
   */
  refusal: unknown;
}

const DATE_MS_MAX = 8.64e15;
/** March 1973. A smaller time is a delay of up to three years, or a time in seconds. */
const PLAUSIBLE_MS_MIN = 1e11;

/** `this` for one run of a command. It only collects what the command does, since the run may not count. */
export function runContext(
  circumstances: Circumstances,
  machine: Pick<AnyMachine, 'commands' | 'effects' | 'version'>,
): { readonly context: CommandContext; readonly actions: Actions } {
  const { key, now, caller, random, timers, sender, dueTimer, argumentsVersion } = circumstances;
  const { commands, version } = machine;
  const actions: Actions = { outgoing: undefined, timers: undefined, removesInstance: false, refusal: undefined };
  const refusing = <T>(act: () => T): T => {
    try {
      return act();
    } catch (error) {
      throw (actions.refusal = error);
    }
  };
  const changeTimers = <T>(change: (changes: TimerChanges) => T): T =>
    refusing(() => change((actions.timers ??= new TimerChanges(timers))));
  const outgoing = (): Outgoing => (actions.outgoing ??= new Outgoing(machine, circumstances));
  const context: CommandContext = {
    key,
    now,
    caller,
    sender,
    argumentsVersion,
    resultLost: dueTimer !== undefined && workOfTimer(dueTimer)?.resultLost === true,
    random,
    effect: (...given) => refusing(() => outgoing().effect(...given)),
    send: (...given: unknown[]) => refusing(() => outgoing().send(given)),
    schedule: (at, command, ...args) =>
      changeTimers((changes) => {
        if (typeof command !== 'string' || !Object.hasOwn(commands, command)) {
          throw badArgument('command', `be one of ${Object.keys(commands).join(', ')}`, command);
        }
        const atMs = timeOfNewTimer(msOf(at, now), circumstances);
        const call = storedCallOf(command, args);
        const notes = {
          argumentsTaken: argumentsTaken(parametersOfCommand(commands[command] as object).read, args),
          deploy: args.length === 0 ? undefined : circumstances.post.ordered?.(circumstances.machine, call),
        };
        return changes.set(atMs, call, { version, ...notes, ...circumstances.notesOfNextTimer?.() });
      }),
    cancel: (id) =>
      changeTimers((changes) => {
        if (id !== undefined && typeof id !== 'string')
          throw badArgument('id', 'be a result of schedule or effect', id);
        return id !== undefined && (changes.delete(id) || outgoing().cancel(id));
      }),
    remove: () => void (actions.removesInstance = true),
  };
  if (dueTimer !== undefined) context.cancel(dueTimer);
  return { context, actions };
}

/**
 * A time that has passed is kept: raised to that of a clock that is ahead, it would make the timer late. But a timer
 * that sets itself again and again must not keep the other due timers waiting. Most voters have confirmed its clock.
 */
function timeOfNewTimer(givenMs: number, { now, dueTimer }: Circumstances): number {
  return givenMs <= 0 || dueTimer !== undefined ? Math.max(now, givenMs) : givenMs;
}

function msOf(at: number | Date, now: number): number {
  const ms = kindOf(at) === 'date' ? (at as Date).getTime() : at;
  if (typeof ms !== 'number' || !(Math.abs(ms) <= DATE_MS_MAX)) {
    throw badArgument('at', 'be a Date, or a time in ms since 1970', at);
  }
  // The fake clock of a test may itself be in 1970.
  if (ms !== 0 && ms < PLAUSIBLE_MS_MIN && now > 10 * PLAUSIBLE_MS_MIN) {
    throw badArgument('at', 'be a time in ms since 1970, such as this.now + delayMs, and not a delay or seconds', ms);
  }
  return Math.ceil(ms);
}
