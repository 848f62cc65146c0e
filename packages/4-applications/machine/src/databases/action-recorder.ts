// SQL may run in a thread, which cannot read the store. So a command of a tenant only records its actions: its calls
// of `schedule`, `cancel`, `effect`, `send` and `remove`. The leader then carries them out with the code of typed
// machines. Both passes must arrive at the same ids and answers, since the command may have stored them in its rows.
import { toHex } from '@flotilla/bytes/internal';
import { checkSize, invalidArgument, invariant } from '@flotilla/errors/internal';
import { decodeValue, encodeValue, timeOfTimer, workOfTimer } from '@flotilla/machine-format/internal';
import type { Runtime } from '@flotilla/runtime';
import { type InstanceName, NO_KEY, withInstanceKey } from '@flotilla/protocol/internal';
import type { CommandContext } from '../contexts.js';
import type { AnyMachine } from '../machine-types.js';
import { runContext } from '../instance/run-context.js';
import { isItemId } from '../outbox/outgoing.js';

type Method = 'schedule' | 'cancel' | 'effect' | 'send' | 'remove';
type Methods = Record<Method, (...args: unknown[]) => unknown>;

/** One call of a function of `db`. A `cancel` that has found nothing is none. */
export interface Action {
  /** The index of its command in the batch. */
  readonly call: number;
  readonly method: Method;
  readonly args: Uint8Array;
  /** Of what it has made or cancelled; empty for `remove`. */
  readonly id: string;
}

/** What the commands of one batch know about the timers and effects of their tenant. */
export interface WorkFacts {
  /** In ms since 1970. */
  readonly nowMs: number;
  /** See `Head`. */
  readonly timersSet: number;
  /** What new timers note. See `StoredOutboxItem.deploy`. */
  readonly deploy?: number | undefined;
  /** The names of the database's effects. */
  readonly effects: readonly string[];
  /** Whether the timer or the effect with an id waits. */
  readonly waiting: ReadonlyMap<string, boolean>;
  /** Whether `waiting` names all that do. */
  readonly knowsAll: boolean;
}

/** The actions of one batch, without those of commands that have failed. */
export interface RecordedActions {
  readonly actions: readonly Action[];
  /** What `cancel` has assumed about ids that the facts lack. The run counts only if all of it is true. */
  readonly guesses: ReadonlyMap<string, boolean>;
  /** The timers for which commands of the batch have run, and which later ones have tried to cancel. */
  readonly cancelledAfterRun: ReadonlySet<string>;
}

/** Why a command runs, if no caller has asked for it. */
export interface CommandOrigin {
  readonly sender?: InstanceName | undefined;
  readonly dueTimer?: string | undefined;
}

/** What `db` has of `this`. */
export type ActionContext = Pick<CommandContext, Method | 'now' | 'sender' | 'resultLost'>;

/** A batch takes no further command once its actions have this size, so that they fit into its entry. */
const BATCH_BYTES = 32 * 1_024;
/** It only bounds the memory. The leader applies the lower limits of typed machines. */
const COMMAND_BYTES_MAX = 2 * 1_048_576;
const ACTION_BYTES = 16;
const ID_BYTES = 16;
const NOTHING = (): undefined => undefined;

/** The time that a command sees. A timer never runs before its own. */
export function timeOfCommand(nowMs: number, dueTimer: string | undefined): number {
  return dueTimer === undefined ? nowMs : Math.max(nowMs, timeOfTimer(dueTimer));
}

/** Gives a recorded action to the context of a typed command, which makes its ids by the record too. */
export function carryOut({ method, args, id }: Action, context: CommandContext): void {
  const result = (context as unknown as Methods)[method](...(decodeValue(args) as unknown[]));
  invariant(
    method === 'remove' || result === (method === 'cancel' || id),
    'an action has the same result in both passes',
  );
}

/** Records the actions of one batch. They can be undone, as its writes can. */
export class ActionRecorder implements RecordedActions {
  readonly actions: Action[] = [];
  readonly guesses: Map<string, boolean> = new Map();
  readonly cancelledAfterRun: Set<string> = new Set();
  /** The index of the command that has run for each timer. */
  readonly #callsOfTimers = new Map<string, number>();
  readonly #facts: WorkFacts;
  readonly #commands: AnyMachine['commands'];
  readonly #runtime: Pick<Runtime, 'randomBytes'>;
  /** Whether an id waits, as far as this batch has changed that. */
  readonly #changed = new Map<string, boolean>();
  #timersSet: number;
  #bytes = 0;
  #removals = 0;
  /** The index of the command that is running. */
  #running: number | undefined;

  constructor(facts: WorkFacts, commands: object, runtime: Pick<Runtime, 'randomBytes'>) {
    this.#facts = facts;
    this.#commands = commands as AnyMachine['commands'];
    this.#runtime = runtime;
    this.#timersSet = facts.timersSet;
  }

  /** Whether a further command may run in this batch. An earlier one may have cancelled its timer. */
  takes({ dueTimer }: CommandOrigin = {}): boolean {
    const isCancelled = dueTimer !== undefined && this.#changed.get(dueTimer) === false;
    return this.#bytes < BATCH_BYTES && !this.removesTenant && !isCancelled;
  }

  get removesTenant(): boolean {
    return this.#removals > 0;
  }

  /** Returns the functions for one command. They work until `end`. */
  begin(call: number, { sender, dueTimer }: CommandOrigin = {}): ActionContext {
    const [now, bytesBefore] = [timeOfCommand(this.#facts.nowMs, dueTimer), this.#bytes];
    this.#running = call;
    if (dueTimer !== undefined) {
      this.#changed.set(dueTimer, false);
      this.#callsOfTimers.set(dueTimer, call);
    }
    const action = (method: Method, args: unknown[]): never => {
      if (this.#running !== call)
        throw invalidArgument('db', 'db and its statements can be used only until its command or query returns');
      checkSize('the timers, effects and messages of one command', this.#bytes - bytesBefore, COMMAND_BYTES_MAX);
      return this.#record(call, method, args, this.#checkedContext(now, dueTimer)) as never;
    };
    return {
      now,
      sender: sender && withInstanceKey(sender),
      resultLost: dueTimer !== undefined && workOfTimer(dueTimer)?.resultLost === true,
      schedule: (...args) => action('schedule', args),
      // A column without a timer has NULL.
      cancel: (id) => action('cancel', [id ?? undefined]),
      effect: (...args) => action('effect', args),
      send: (...args: unknown[]) => action('send', args),
      remove: () => action('remove', []),
    };
  }

  end(): void {
    this.#running = undefined;
  }

  /** Takes back all actions but the first `count`. */
  undo(count: number): void {
    for (const { method, args, id } of this.actions.splice(count).toReversed()) {
      this.#bytes -= ACTION_BYTES + args.length;
      if (method === 'remove') this.#removals--;
      if (method === 'schedule') this.#timersSet--;
      if (method === 'schedule' || method === 'effect' || method === 'cancel')
        this.#changed.set(id, method === 'cancel');
    }
  }

  #record(call: number, method: Method, given: unknown[], checked: Methods): unknown {
    const made = checked[method](...given);
    const id = (method === 'cancel' ? given[0] : made) as string | undefined;
    if (id !== undefined && (this.#callsOfTimers.get(id) ?? call) < call) this.cancelledAfterRun.add(id);
    if (method === 'cancel' && (id === undefined || !this.#isWaiting(id))) return false;
    const args = encodeValue(given, 'arguments');
    this.actions.push({ call, method, args, id: id ?? '' });
    this.#bytes += ACTION_BYTES + args.length;
    if (method === 'remove') this.#removals++;
    else if (method !== 'send') this.#changed.set(id as string, method !== 'cancel');
    if (method === 'schedule') this.#timersSet++;
    return method === 'cancel' || id;
  }

  /** It checks the arguments of one action, and makes its id. */
  #checkedContext(now: number, dueTimer: string | undefined): Methods {
    const effects = Object.fromEntries(this.#facts.effects.map((name) => [name, NOTHING]));
    const { context } = runContext(
      {
        machine: '',
        key: NO_KEY,
        caller: undefined,
        now,
        dueTimer,
        random: () => 0,
        timers: { timers: 0, timersSet: this.#timersSet, timerOf: NOTHING },
        post: {
          newId: () => toHex(this.#runtime.randomBytes(ID_BYTES)),
          checkReceiver: NOTHING,
          ordered: () => this.#facts.deploy,
        },
      },
      { commands: this.#commands, effects, version: 1 },
    );
    return context as unknown as Methods;
  }

  #isWaiting(id: string): boolean {
    const { waiting, knowsAll, nowMs } = this.#facts;
    const known = this.#changed.get(id) ?? waiting.get(id) ?? (knowsAll ? false : undefined);
    if (known !== undefined) return known;
    // A timer whose time has come has usually run.
    const guess = isItemId(id) || timeOfTimer(id) > nowMs;
    this.guesses.set(id, guess);
    return guess;
  }
}
