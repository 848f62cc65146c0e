import { type FlotillaError, isFlotillaError } from '@flotilla/errors';
import {
  type AnyMachine,
  type CommandContext,
  defineMachine,
  type EffectContext,
  type Failure,
} from '@flotilla/machine';
import { callOf, decodeValue, encodeValue } from '@flotilla/machine-format/internal';
import { argumentsOf, effectNamesOf, type Effects, failureOf, isItemId } from '@flotilla/machine/internal';
import { type DrawnCall, type Outcome, returned, thrown } from './call-outcome.js';
import { withSeededOutside } from './outside-reads.js';
import {
  attempt,
  deliveryOf,
  emptyOutbox,
  errorWith,
  type Outbox,
  recordingOutbox,
  reportOf,
  type Sent,
  steeringOf,
  type Surroundings,
} from './watched-outbox.js';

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
  readonly outbox: Outbox;
  readonly removesInstance: boolean;
  /** Set if it threw. */
  readonly failure?: Failure;
}

/** What a watched command returns or throws in place of its result. */
export interface RunMark {
  readonly run: number;
  /** The number of the call. */
  readonly call: number;
}

/** Checks calls against a model. */
interface CallObserver {
  begin(call: DrawnCall): void;
  commandAnswered(call: DrawnCall, mark: RunMark): void;
  queryAnswered(call: DrawnCall, outcome: Outcome): void;
  failed(call: DrawnCall, error: FlotillaError): void;
}

type Methods = Readonly<Record<string, (call: DrawnCall) => Promise<unknown>>>;

/** What a user gives for the effects and messages of a machine. */
export interface OutboxTest {
  readonly name?: string | undefined;
  readonly effects?: Effects | undefined;
  /** Default: the machine's own instances are the only receivers. */
  readonly hasReceiver?: Surroundings['hasReceiver'] | undefined;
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
  const context = { key: call.key, now: FIXED_OUTSIDE.now, caller: call.caller, argumentsVersion: call.senderVersion };
  return withSeededOutside(FIXED_OUTSIDE, () => invoke(code, context, state, call));
}

/**
 * Runs a command on a state. The timers that it sets have their whole call as their only argument.
 *
 * @throws {FlotillaError} InvalidArgument if a value cannot be stored
 */
export function runCommand(
  code: Code,
  real: CommandContext,
  state: unknown,
  call: DrawnCall,
  surroundings: Surroundings,
): Run {
  const before = encodeValue(state, 'state');
  const { now } = real;
  const outside = { now, seed: Math.floor(real.random() * 2 ** 32) };
  const { context, actions } = recordingContext(real, call, surroundings);
  let localTime: string | undefined;
  let result: unknown;
  try {
    result = withSeededOutside(
      outside,
      () => invoke(code, context, state, call),
      (name) => (localTime ??= name),
    );
  } catch (error) {
    const nothing = { after: before, timerSteps: [], outbox: emptyOutbox(), removesInstance: false };
    return { now, before, outcome: thrown(error), localTime, failure: failureOf(error), ...nothing };
  }
  return { now, before, after: encodeValue(state, 'state'), outcome: returned(result), localTime, ...actions };
}

function recordingContext(
  real: CommandContext,
  running: DrawnCall,
  surroundings: Surroundings,
): { readonly context: CommandContext; readonly actions: Pick<Run, 'timerSteps' | 'outbox' | 'removesInstance'> } {
  const [{ key, caller, sender }, { isEnding }] = [running, surroundings];
  const actions = { timerSteps: [] as TimerStep[], outbox: emptyOutbox(), removesInstance: false };
  const context: CommandContext = {
    ...real,
    ...recordingOutbox(real, running, surroundings, actions.outbox),
    caller,
    sender,
    argumentsVersion: running.isTimer === true ? surroundings.version : running.senderVersion,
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
      actions.timerSteps.push({ kind: 'schedule', id, atMs: Math.max(real.now, Math.ceil(Number(at))), call });
      return id;
    },
    cancel(id) {
      const wasWaiting = real.cancel(id);
      if (id === undefined || !isItemId(id)) actions.timerSteps.push({ kind: 'cancel', id: id ?? '', wasWaiting });
      else if (wasWaiting) actions.outbox.cancelled.push(id);
      return wasWaiting;
    },
    remove() {
      real.remove();
      actions.removesInstance = true;
    },
  };
  return { context, actions };
}

/**
 * The newest version of a user's typed machine, as the simulator's members run it. A command may give another result
 * each time, so each run is recorded, and its outcome names the record. The log then shows which runs count.
 *
 * The log has no outcomes of timers and messages. So their runs leave a receipt: a timer with the mark, which is never
 * due.
 */
export class WatchedMachine implements Surroundings {
  readonly original: AnyMachine;
  readonly name: string;
  readonly version: number;
  readonly hasReceiver: Surroundings['hasReceiver'];
  readonly standIns: Effects;
  /** The machine and its edited forms. Their functions take one argument: the whole `DrawnCall`. */
  readonly variants: readonly AnyMachine[];
  /** The initial state, encoded. */
  readonly initial: Uint8Array;
  /** A run whose values cannot be stored has the error in its place. */
  readonly runs: Map<number, Run | Error> = new Map();
  /** All runs of each timer, by the number of its call. */
  readonly runsOfTimers: Map<number, readonly (Run | Error)[]> = new Map();
  /** The calls that messages have made, by their numbers. */
  readonly deliveries: Map<number, DrawnCall> = new Map();
  /** Hears of the calls that effects make to their instances. */
  observer: CallObserver | undefined;
  isEnding: boolean = false;
  /** Whether an effect or a message was left out, so that the cluster comes to rest. */
  wasCut: boolean = false;
  readonly onCut = (): void => void (this.wasCut = true);

  /** @param edits Other commands with the same names, which a member may have after a restart */
  constructor(
    original: AnyMachine,
    edits: readonly AnyMachine['commands'][] = [],
    { name = 'default', effects: standIns = {}, hasReceiver = (machine) => machine === name }: OutboxTest = {},
  ) {
    this.original = original;
    this.name = name;
    this.version = original.version;
    this.hasReceiver = hasReceiver;
    this.standIns = standIns;
    const effects = Object.fromEntries(effectNamesOf([original]).map((each) => [each, attempting(this)]));
    this.initial = encodeValue(withSeededOutside(FIXED_OUTSIDE, original.initial));
    const queries = allAs(original.queries, () => (state, call) => runQuery(original, state, call as DrawnCall));
    this.variants = [original.commands, ...edits].map((commands) =>
      defineMachine({
        initial: () => decodeValue(this.initial) as object,
        commands: allAs(commands, (command) => recording({ ...original, commands }, command, this)),
        queries,
        effects,
      }),
    );
  }

  /** Call it before each simulation. */
  reset(): void {
    this.runs.clear();
    this.runsOfTimers.clear();
    this.deliveries.clear();
    this.isEnding = this.wasCut = false;
  }
}

async function callInstance({ observer, runs }: WatchedMachine, instance: Methods, call: DrawnCall): Promise<Outcome> {
  observer?.begin(call);
  let [answer, outcomeOf]: [unknown, typeof returned] = [undefined, returned];
  try {
    answer = await instance[call.name]?.(call);
  } catch (error) {
    if (isFlotillaError(error)) {
      observer?.failed(call, error);
      throw error;
    }
    [answer, outcomeOf] = [error, thrown];
  }
  if (!call.isCommand) {
    observer?.queryAnswered(call, outcomeOf(answer));
    return outcomeOf(answer);
  }
  observer?.commandAnswered(call, answer as RunMark);
  const run = runs.get((answer as RunMark).run) as Run | Error;
  if (run instanceof Error) throw run;
  return run.outcome;
}

function attempting(
  watched: WatchedMachine,
): (this: EffectContext & { readonly instance: Methods }, sent: Sent) => Promise<unknown> {
  return async function attempted(sent) {
    try {
      return await attempt(watched, this, sent, (call) => callInstance(watched, this.instance, call));
    } catch (error) {
      const { outcome } = steeringOf(error);
      // Long pauses would keep the cluster from coming to rest.
      throw watched.isEnding ? Object.assign(errorWith(failureOf(error)), { retry: false, outcome }) : error;
    }
  };
}

/** The call that a command's arguments stand for. */
function callIn(
  { sender }: CommandContext,
  name: string,
  [given, ended]: unknown[],
  watched: WatchedMachine,
): DrawnCall {
  if (ended !== undefined) return reportOf(ended as Sent, name, given);
  if (sender === undefined) return given as DrawnCall;
  const call = deliveryOf(given as Sent);
  watched.deliveries.set(call.number, call);
  return call;
}

function recording(code: Code, name: string, watched: WatchedMachine): UserFunction {
  return function recorded(this: unknown, state, ...given): RunMark {
    const context = this as CommandContext;
    const call = callIn(context, name, given, watched);
    const mark = { run: Math.floor(context.random() * 2 ** 52), call: call.number };
    const run = runOrError(() => runCommand(code, context, state, call, watched));
    watched.runs.set(mark.run, run);
    if (call.isTimer === true) {
      watched.runsOfTimers.set(call.number, [...(watched.runsOfTimers.get(call.number) ?? []), run]);
    }
    if (call.isTimer === true || call.sender !== undefined) context.schedule(NEVER_MS, call.name, mark);
    if (!(run instanceof Error) && !run.outcome.isThrown) return mark;
    // The sender's `failed` gets this.
    if (call.sender !== undefined) throw errorWith(run instanceof Error ? run : (run.failure as Failure));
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

function allAs(functions: object, runOf: (name: string) => UserFunction): Record<string, UserFunction> {
  return Object.fromEntries(Object.keys(functions).map((name) => [name, runOf(name)]));
}
