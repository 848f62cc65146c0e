import type { BasicCalls, InstanceOptions, OpenTelemetry } from '@flotilla/client/internal';
import { callerPartsOf, CallOrder, type Send, sendCalls } from '@flotilla/client/internal/machine';
import { aborted, type ErrorCode, isFlotillaError, overloaded } from '@flotilla/errors/internal';
import { callOf, type Failure, isRefusal, isReturned, settle } from '@flotilla/machine-format/internal';
import { ANY_VERSION, type AttemptName, type Call, encodeBatch } from '@flotilla/protocol/internal';
import { type Runtime, turn } from '@flotilla/runtime';
import { versionsOf } from '../define-machine.js';
import type { AnyMachine } from '../machine-types.js';
import { failureOf } from '../instance/failure.js';
import { whenUnhandled } from './unhandled-refusals.js';
import { watched } from './watched-promise.js';

/** The calls of one attempt that may wait for their outcome. */
const PENDING_CALLS_MAX = 10_000;
const PENDING_BYTES_MAX = 16 * 1_048_576;
const TROUBLES: ReadonlySet<ErrorCode | undefined> = new Set([
  'QuotaExceeded',
  'InvalidConfig',
  'StorageCorrupt',
] as const);

type Kind = 'call' | 'query';

export type Methods = Readonly<Record<string, (...args: unknown[]) => Promise<unknown>>>;

export interface OwnInstanceParts {
  readonly runtime: Runtime;
  /** The member's client of its own cluster. */
  readonly client: (options: InstanceOptions) => BasicCalls | Promise<BasicCalls>;
  readonly openTelemetry: OpenTelemetry | undefined;
}

/** The attempt that calls. */
interface Caller {
  readonly machine: AnyMachine;
  readonly headKey: string;
  readonly name: AttemptName;
  /** A call has no time limit but that of its attempt. One that was given up would leave a hole among the pieces. */
  readonly timeoutMs: number;
  /** Ends the attempt as if it had thrown. */
  readonly fail: (error: unknown) => void;
}

/** Calls that the effect has made while it knew of the same failures. */
interface Run {
  readonly number: number;
  readonly call: Send;
  readonly query: Send;
}

/**
 * The calls of one attempt to its own instance. They take effect in their order, and without holes: a command that
 * fails takes with it all calls that were made before the effect saw the failure. If it never does, the attempt fails.
 */
export class OwnInstance {
  readonly methods: Methods;
  /** Whether a command was sent. Then the attempt's result belongs with what it has stored. */
  hasWritten = false;
  /** Whether any call has reached the instance. */
  hasReached = false;
  /** Whether a call was refused for a reason that only an operator or a deploy can end. */
  hasMetTrouble = false;
  readonly #parts: OwnInstanceParts;
  readonly #caller: Caller;
  readonly #order: CallOrder;
  readonly #ended = new AbortController();
  readonly #afterFailure = aborted('an earlier command of the effect has failed', { outcome: 'definite' });
  readonly #pending = { calls: 0, bytes: 0 };
  /** Resolves once all calls so far have an outcome, and their failures have been looked at. */
  #settled: Promise<unknown> = Promise.resolve();
  #run: Run;
  /** What this run and the earlier ones have not sent yet is refused. */
  #lastBrokenRun = 0;
  #unseenFailures = 0;
  #isClosed = false;
  /** Whether the leader has refused a call, because the instance or the attempt has ended. */
  #isCutOff = false;

  constructor(parts: OwnInstanceParts, caller: Caller) {
    const { runtime, openTelemetry } = (this.#parts = parts);
    this.#caller = caller;
    // Its own refusals would come too late to stop the next call.
    const limits = { pendingRequestsMax: Infinity, pendingBytesMax: Infinity };
    this.#order = new CallOrder(runtime, { requestTimeoutMs: caller.timeoutMs, openTelemetry, limits });
    this.#run = this.#newRun(1);
    const methodsOf = (functions: object, kind: Kind): [string, Methods[string]][] =>
      Object.keys(functions).map((name) => [name, (...args) => this.#call(kind, name, args)]);
    this.methods = Object.fromEntries(
      versionsOf(caller.machine).flatMap((each) => [
        ...methodsOf(each.commands, 'call'),
        ...methodsOf(each.queries, 'query'),
      ]),
    );
  }

  /** Refuses further calls, and resolves once the earlier ones have their outcome. */
  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#settled;
  }

  /** Whether the effect has thrown because it was cut off. Any other error deserves another attempt. */
  isCutOffBy(thrown: unknown): boolean {
    for (
      let each: Failure | undefined = failureOf(thrown);
      each !== undefined;
      each = each.cause as Failure | undefined
    )
      if (each.code === 'Aborted') return this.#isCutOff;
    return false;
  }

  /** Later calls, and those that wait, are rejected. */
  end(): void {
    this.#ended.abort(attemptEnded());
  }

  #call(kind: Kind, name: string, args: unknown[]): Promise<unknown> {
    if (this.#isClosed)
      return watched(Promise.reject(attemptEnded()), (error) => whenUnhandled(error, () => undefined));
    let [isSeen, holdsBackCalls] = [false, false];
    const outcome = this.#outcomeOf(kind, name, args, () => {
      holdsBackCalls = true;
      this.#unseenFailures++;
    });
    const result = watched(outcome, (error) => {
      whenUnhandled(error, () => this.#failUnseen(error));
      if (holdsBackCalls && !isSeen && --this.#unseenFailures === 0) this.#run = this.#newRun(this.#run.number + 1);
      isSeen = true;
    });
    this.#settled = this.#settled
      .then(() => outcome)
      .then(
        () => undefined,
        async (error: unknown) => {
          if (!isSeen && !this.#ended.signal.aborted) await turn(this.#parts.runtime);
          if (!isSeen) this.#failUnseen(error);
        },
      );
    return result;
  }

  async #outcomeOf(kind: Kind, name: string, args: unknown[], commandFailed: () => void): Promise<unknown> {
    const { signal } = this.#ended;
    const pending = this.#pending;
    signal.throwIfAborted();
    if (this.#unseenFailures > 0) throw this.#afterFailure;
    let queued: Call | undefined;
    try {
      queued = this.#admitted(callOf(name, args));
      return settle(await this.#order.add(this.#caller.headKey, queued, { signal }, this.#run[kind]));
    } catch (error) {
      if (kind === 'call' && error !== this.#afterFailure) {
        // Before a call that has left the queue, none waits. Before one that never entered it, some may.
        if (queued !== undefined) this.#lastBrokenRun = this.#run.number;
        commandFailed();
      }
      throw error;
    } finally {
      if (queued !== undefined) {
        pending.calls--;
        pending.bytes -= queued.args.length;
      }
    }
  }

  #admitted(call: Call): Call {
    const pending = this.#pending;
    if (pending.calls >= PENDING_CALLS_MAX) throw overloaded('calls of an effect that wait', PENDING_CALLS_MAX);
    if (pending.bytes + call.args.length > PENDING_BYTES_MAX)
      throw overloaded('bytes in the calls of an effect that wait', PENDING_BYTES_MAX);
    pending.calls++;
    pending.bytes += call.args.length;
    return call;
  }

  #newRun(number: number): Run {
    // An earlier call may yet turn out to have failed unseen.
    const earlier = this.#settled;
    const senderOf =
      (kind: Kind): Send =>
      async (headKey, waiting, options) => {
        await earlier;
        if (number <= this.#lastBrokenRun) throw this.#afterFailure;
        const outcomes = await this.#send(kind, headKey, kind === 'call' ? waiting : waiting.slice(0, 1), options);
        if (kind === 'call' && !outcomes.every(isReturned)) this.#lastBrokenRun = number;
        return outcomes;
      };
    return { number, call: senderOf('call'), query: senderOf('query') };
  }

  async #send(kind: Kind, ...[headKey, calls, options]: Parameters<Send>): ReturnType<Send> {
    try {
      const { sender } = callerPartsOf(await this.#parts.client(options));
      this.#ended.signal.throwIfAborted();
      const body = encodeBatch({ version: ANY_VERSION, attempt: this.#caller.name, calls });
      this.hasWritten ||= kind === 'call';
      const reply = await sendCalls(sender, { kind, headKey, name: calls[0]?.name ?? '', body, near: 0 }, options);
      const outcomes = reply.kind === 'bare' ? [reply.outcome] : reply.kind === 'outcomes' ? reply.outcomes : [];
      this.#isCutOff ||= outcomes.some(isEndOfAttempt);
      this.hasReached ||= !outcomes.every(isEndOfAttempt);
      this.hasMetTrouble ||= outcomes.some(isTrouble);
      return outcomes;
    } catch (error) {
      // The request may still be applied, so no later one could keep the order.
      this.#fail(error);
      throw error;
    }
  }

  /** An effect that never had its instance, such as a last mail, does not need it. */
  #failUnseen(error: unknown): void {
    if (this.hasReached || !this.#isCutOff) this.#fail(error);
  }

  #fail(error: unknown): void {
    if (!this.#ended.signal.aborted) this.#caller.fail(error);
    this.end();
  }
}

function attemptEnded(): Error {
  return aborted('the attempt of the effect has ended', { outcome: 'definite' });
}

/** The leader refuses nothing else with this code. */
function isEndOfAttempt(outcome: Uint8Array): boolean {
  return refusalCodeOf(outcome) === 'Aborted';
}

function isTrouble(outcome: Uint8Array): boolean {
  return TROUBLES.has(refusalCodeOf(outcome));
}

function refusalCodeOf(outcome: Uint8Array): ErrorCode | undefined {
  try {
    if (isRefusal(outcome)) settle(outcome);
    return undefined;
  } catch (error) {
    return isFlotillaError(error) ? error.code : undefined;
  }
}
