import { isFlotillaError } from '@flotilla/errors';
import { type AnyMachine, type CommandContext, defineMachine } from '@flotilla/machine';
import { callOf, decodeValue, encodeValue } from '@flotilla/machine-format/internal';
import { argumentsOf } from '@flotilla/machine/internal';
import { type DrawnCall, type Outcome, returned, thrown } from './call-outcome.js';
import { withSeededOutside } from './outside-reads.js';

type UserFunction = (this: unknown, ...args: unknown[]) => unknown;

type TimerStep =
  | { readonly kind: 'schedule'; readonly id: string; readonly atMs: number; readonly call: DrawnCall }
  | { readonly kind: 'cancel'; readonly id: string; readonly wasWaiting: boolean };

/** One run of a command. The states are encoded. */
export interface Run {
  readonly now: number;
  readonly before: Uint8Array;
  /** The same as `before` if it threw. */
  readonly after: Uint8Array;
  readonly outcome: Outcome;
  /** A method of Date by which it read the local time zone. */
  readonly localTime: string | undefined;
  /** Empty if it threw. */
  readonly timerSteps: readonly TimerStep[];
  readonly removesInstance: boolean;
}

/** What a watched command returns or throws in place of its result. */
export interface RunMark {
  readonly run: number;
  /** The number of the call. */
  readonly call: number;
}

/** What `initial`, `migrate` and queries see of the outside, so that they give the same everywhere. */
export const FIXED_OUTSIDE: { readonly now: number; readonly seed: number } = { now: 1_700_000_000_000, seed: 0 };

/** No simulation reaches this time, in ms since 1970. */
const NEVER_MS = 8e15;

/** The part of a machine that runs calls. */
type Code = Pick<AnyMachine, 'commands' | 'queries' | 'schemas'>;

function invoke({ commands, queries, schemas }: Code, context: object, state: unknown, call: DrawnCall): unknown {
  const run = (call.isCommand ? commands : queries)[call.name] as UserFunction;
  return run.call(
    context,
    state,
    ...argumentsOf(callOf(call.name, call.args), call.isTimer === true ? undefined : schemas),
  );
}

export function runQuery(code: Code, state: unknown, call: DrawnCall): unknown {
  return withSeededOutside(FIXED_OUTSIDE, () =>
    invoke(code, { key: call.key, now: FIXED_OUTSIDE.now, caller: call.caller }, state, call),
  );
}

/**
 * Runs a command on a state. The timers that it sets have their whole call as their only argument.
 *
 * @param isEnding New timers are never due, so that the cluster comes to rest
 * @throws {FlotillaError} InvalidArgument if a value cannot be stored
 */
export function runCommand(code: Code, real: CommandContext, state: unknown, call: DrawnCall, isEnding = false): Run {
  const before = encodeValue(state, 'state');
  const { now } = real;
  const outside = { now, seed: Math.floor(real.random() * 2 ** 32) };
  const { context, effects } = recordingContext(real, call, isEnding);
  let localTime: string | undefined;
  let result: unknown;
  try {
    result = withSeededOutside(
      outside,
      () => invoke(code, context, state, call),
      (name) => (localTime ??= name),
    );
  } catch (error) {
    return { now, before, after: before, outcome: thrown(error), localTime, timerSteps: [], removesInstance: false };
  }
  return { now, before, after: encodeValue(state, 'state'), outcome: returned(result), localTime, ...effects };
}

function recordingContext(
  real: CommandContext,
  { key, caller }: DrawnCall,
  isEnding: boolean,
): { readonly context: CommandContext; readonly effects: Pick<Run, 'timerSteps' | 'removesInstance'> } {
  const effects = { timerSteps: [] as TimerStep[], removesInstance: false };
  const context: CommandContext = {
    ...real,
    caller,
    schedule(given, name, ...args) {
      const [at, number] = [isEnding ? NEVER_MS : given, Math.floor(real.random() * 2 ** 52)];
      const call = {
        number,
        isCommand: true,
        isTimer: true,
        key,
        name,
        args: argumentsOf(callOf(name, args), undefined),
      };
      const id = real.schedule(at, name, call);
      effects.timerSteps.push({ kind: 'schedule', id, atMs: Math.max(real.now, Math.ceil(Number(at))), call });
      return id;
    },
    cancel(id) {
      const wasWaiting = real.cancel(id);
      effects.timerSteps.push({ kind: 'cancel', id: id ?? '', wasWaiting });
      return wasWaiting;
    },
    remove() {
      real.remove();
      effects.removesInstance = true;
    },
  };
  return { context, effects };
}

/**
 * The newest version of a user's typed machine, as the simulator's members run it. A command may give another result
 * each time, so each run is recorded, and its outcome names the record. The log then shows which runs count.
 *
 * The log has no outcomes of timers. So the run of a timer leaves a receipt: a timer with its mark, which is never due.
 */
export class WatchedMachine {
  readonly original: AnyMachine;
  /** The machine and its edited forms. Their functions take one argument: the whole `DrawnCall`. */
  readonly editions: readonly AnyMachine[];
  /** The initial state, encoded. */
  readonly initial: Uint8Array;
  /** A run whose values cannot be stored has the error in its place. */
  readonly runs: Map<number, Run | Error> = new Map();
  /** All runs of each timer, by the number of its call. */
  readonly runsOfTimers: Map<number, readonly (Run | Error)[]> = new Map();
  /** See `runCommand`. */
  isEnding: boolean = false;

  /** @param edits Other commands with the same names, which a member may have after a restart */
  constructor(original: AnyMachine, edits: readonly AnyMachine['commands'][] = []) {
    this.original = original;
    this.initial = encodeValue(withSeededOutside(FIXED_OUTSIDE, original.initial));
    const queries = allAs(original.queries, (state, call) => runQuery(original, state, call as DrawnCall));
    this.editions = [original.commands, ...edits].map((commands) =>
      defineMachine({
        initial: () => decodeValue(this.initial) as object,
        commands: allAs(commands, recording({ ...original, commands }, this)),
        queries,
      }),
    );
  }

  /** Call it before each simulation. */
  reset(): void {
    this.runs.clear();
    this.runsOfTimers.clear();
    this.isEnding = false;
  }
}

function recording(code: Code, watched: WatchedMachine): UserFunction {
  return function recorded(this: unknown, state, given): RunMark {
    const [context, call] = [this as CommandContext, given as DrawnCall];
    const mark = { run: Math.floor(context.random() * 2 ** 52), call: call.number };
    const run = runOrError(() => runCommand(code, context, state, call, watched.isEnding));
    watched.runs.set(mark.run, run);
    if (call.isTimer === true) {
      watched.runsOfTimers.set(call.number, [...(watched.runsOfTimers.get(call.number) ?? []), run]);
      context.schedule(NEVER_MS, call.name, mark);
    }
    if (!(run instanceof Error) && !run.outcome.isThrown) return mark;
    // Without a stack, the log has the same bytes on every computer.
    throw Object.assign(new Error('the command threw'), mark, { stack: '' });
  };
}

/** The run, or why its values cannot be stored. */
export function runOrError(run: () => Run): Run | Error {
  try {
    return run();
  } catch (error) {
    if (isFlotillaError(error)) return error;
    throw error;
  }
}

function allAs(functions: object, run: UserFunction): Record<string, UserFunction> {
  return Object.fromEntries(Object.keys(functions).map((name) => [name, run]));
}
