import { type ErrorCode, type FlotillaError, isFlotillaError, type Outcome } from '@flotilla/errors';
import { exceedsWriteBudget, toFlotillaError } from '@flotilla/errors/internal';
import { BATCH_CALLS_MAX, type Call } from '@flotilla/protocol/internal';
import { onAbort, type Runtime, turn } from '@flotilla/runtime';
import { callAborted, callTimedOut, clientOverloaded, withOutcome } from '../client-errors.js';
import type { CallOptions } from '../data/requests.js';
import { ON_UNKNOWN, type Resend } from '../data/resend.js';
import { type OpenTelemetry, traceIn } from './open-telemetry.js';
import { UnknownOutcomes } from './unknown-outcomes.js';

/** Sends calls to one instance. Resolves to the outcomes of the first ones; the others were not applied. */
export type Send = (headKey: string, calls: readonly Call[], options: CallOptions) => Promise<readonly Uint8Array[]>;

/** What the order needs of the client's settings. */
export interface OrderSettings {
  readonly requestTimeoutMs: number;
  readonly openTelemetry?: OpenTelemetry | undefined;
  readonly limits: { readonly pendingRequestsMax: number; readonly pendingBytesMax: number };
}

/** Tells commands from queries. */
interface Names {
  isCommand(headKey: string, name: string, options: CallOptions): boolean | Promise<boolean>;
}

interface Queued extends Call {
  readonly queue: Set<Queued>;
  readonly send: Send;
  readonly names: Names | undefined;
  readonly timeoutMs: number;
  readonly deadline: number;
  readonly signal: AbortSignal | undefined;
  readonly resolve: (outcome: Uint8Array) => void;
  readonly reject: (error: unknown) => void;
  /** The request that carries it now. */
  flight: Flight | undefined;
  /** Set while it has a timer and a listener of its own. A call that is sent at once and alone needs none. */
  unwatch: (() => void) | undefined;
}

interface Flight {
  readonly calls: readonly Queued[];
  readonly deadline: number;
  readonly abandon: AbortController | undefined;
}

const BATCH_BYTES = 256 * 1_024;
/** A call waits this much longer for the timeout of its request, which knows the cause and the outcome (ms). */
const GRACE_MS = 50;
/** The rights and limits of a token, and the name of a function, are checked call by call. */
const OF_ONE_CALL: readonly ErrorCode[] = ['PermissionDenied', 'LimitExceeded', 'Overloaded', 'InvalidArgument'];

/**
 * Keeps one caller's commands to each instance in order. An instance has one request in flight, so no retry can
 * overtake another. The calls that wait meanwhile travel together in the next one. A request that has ended with an
 * unknown outcome may still be on its way, so the next command waits until it can no longer take effect.
 */
export class CallOrder {
  readonly #runtime: Runtime;
  readonly #settings: OrderSettings;
  readonly #queues = new Map<string, Set<Queued>>();
  readonly #unknown: UnknownOutcomes;
  readonly #obstacle: (() => FlotillaError | undefined) | undefined;
  #calls = 0;
  #bytes = 0;

  /** @param obstacle Says why no request can be sent, if that is known */
  constructor(runtime: Runtime, settings: OrderSettings, obstacle?: () => FlotillaError | undefined) {
    this.#obstacle = obstacle;
    this.#runtime = runtime;
    this.#settings = settings;
    this.#unknown = new UnknownOutcomes(runtime);
  }

  /**
   * Resolves to the call's outcome. Only neighbours with the same `send` share a request.
   *
   * @param names Given if the call may be a query
   */
  add(
    headKey: string,
    { name, args, trace }: Call,
    options: CallOptions,
    send: Send,
    names?: Names,
  ): Promise<Uint8Array> {
    return new Promise((resolve, reject) => {
      const { signal, timeoutMs = this.#settings.requestTimeoutMs } = options;
      if (signal?.aborted === true) throw callAborted(name, signal.reason, 'definite');
      this.#admit(args.length);
      const busy = this.#queues.get(headKey);
      const queue = busy ?? new Set();
      const deadline = this.#runtime.now() + timeoutMs;
      const api = this.#settings.openTelemetry;
      const call = {
        name,
        args,
        // A call may be sent later, from the context of another.
        trace: trace ?? (api && traceIn(api, api.context.active())),
        queue,
        send,
        names,
        timeoutMs,
        deadline,
        signal,
        resolve,
        reject,
        flight: undefined,
        unwatch: undefined,
      };
      queue.add(call);
      if (busy === undefined) void this.#drain(headKey, queue);
      else this.#watch(call);
    });
  }

  #admit(bytes: number): void {
    const { pendingRequestsMax, pendingBytesMax } = this.#settings.limits;
    if (this.#calls >= pendingRequestsMax) throw clientOverloaded('commands without an outcome', pendingRequestsMax);
    if (this.#calls > 0 && this.#bytes + bytes > pendingBytesMax) {
      throw clientOverloaded('bytes of commands without an outcome', pendingBytesMax);
    }
    this.#calls++;
    this.#bytes += bytes;
  }

  async #drain(headKey: string, queue: Set<Queued>): Promise<void> {
    this.#queues.set(headKey, queue);
    let callsMax = BATCH_CALLS_MAX;
    for (let flight; (flight = this.#nextFlight(queue, callsMax)) !== undefined;) {
      const { calls, deadline, abandon } = flight;
      const first = calls[0] as Queued;
      const isWatched = first.unwatch !== undefined;
      const timeoutMs = isWatched ? Math.max(1, Math.ceil(deadline - this.#runtime.now())) : first.timeoutMs;
      const signal = isWatched ? abandon?.signal : first.signal;
      const options = signal === undefined ? { timeoutMs } : { timeoutMs, signal };
      try {
        const outcomes = await (this.#unknown.has(headKey)
          ? this.#sendAfterUnknown(headKey, calls, options)
          : this.#send(headKey, calls, options));
        for (const [at, call] of calls.entries()) this.#answer(call, outcomes[at]);
        // The calls that a leader leaves out are sent again, and a token pays for them again.
        callsMax = Math.min(BATCH_CALLS_MAX, 2 * (outcomes.length < calls.length ? outcomes.length + 1 : callsMax));
        // Callers that have got their answers often call again. The first of them would otherwise travel alone.
        if (outcomes.length > 1) await turn(this.#runtime);
      } catch (error) {
        // A call that times out within a request of others has an unknown outcome. Alone, it learns of the refusal.
        const goesAlone = calls.length > 1 && exceedsWriteBudget(error) && error.outcome === 'definite';
        if (goesAlone) callsMax = 1;
        for (const call of calls) {
          if (goesAlone || (call !== first && concernsFirstCall(error))) this.#answer(call, undefined);
          else if (this.#remove(call)) call.reject(error);
        }
      }
    }
    this.#queues.delete(headKey);
  }

  async #send(headKey: string, calls: readonly Queued[], options: CallOptions): ReturnType<Send> {
    const sentAtMs = this.#runtime.wallClock();
    let resend: Resend | undefined;
    try {
      return await (calls[0] as Queued).send(headKey, calls, { ...options, [ON_UNKNOWN]: (given) => (resend = given) });
    } catch (error) {
      if (resend !== undefined) this.#unknown.add(headKey, resend, sentAtMs);
      throw error;
    }
  }

  /** Commands get no outcomes, and so leave in the next request. A query need not wait: it may be a stale one. */
  async #sendAfterUnknown(headKey: string, calls: readonly Queued[], options: CallOptions): ReturnType<Send> {
    const { name, names, timeoutMs } = calls[0] as Queued;
    if ((await names?.isCommand(headKey, name, options)) === false) return this.#send(headKey, calls, options);
    try {
      await this.#unknown.settle(headKey, options);
      return [];
    } catch (thrown) {
      const error = toFlotillaError(thrown);
      if (options.signal?.aborted === true) throw callAborted(name, options.signal.reason, 'definite');
      if (error.code !== 'Timeout') throw withOutcome(error, 'definite');
      throw callTimedOut(name, timeoutMs, 'definite', isFlotillaError(error.cause) ? error.cause : undefined);
    }
  }

  #nextFlight(queue: ReadonlySet<Queued>, callsMax: number): Flight | undefined {
    const calls: Queued[] = [];
    let bytes = 0;
    let deadline = -Infinity;
    for (const call of queue) {
      if (call.unwatch !== undefined && call.deadline <= this.#runtime.now()) {
        this.#timeOut(call);
        continue;
      }
      bytes += call.args.length;
      if (calls.length > 0 && (bytes > BATCH_BYTES || call.send !== calls[0]?.send)) break;
      deadline = Math.max(deadline, call.deadline);
      if (calls.push(call) === callsMax) break;
    }
    if (calls.length === 0) return undefined;
    const mayAbort = calls.some(({ signal, unwatch }) => signal !== undefined && unwatch !== undefined);
    const flight = { calls, deadline, abandon: mayAbort ? new AbortController() : undefined };
    for (const call of calls) call.flight = flight;
    return flight;
  }

  #answer(call: Queued, outcome: Uint8Array | undefined): void {
    call.flight = undefined;
    if (outcome === undefined) this.#watch(call);
    else if (this.#remove(call)) call.resolve(outcome);
  }

  #watch(call: Queued): void {
    if (call.unwatch !== undefined) return;
    const { name, deadline, signal } = call;
    const abort = (): void => this.#abandon(call, (outcome) => callAborted(name, signal?.reason, outcome));
    if (signal?.aborted === true) return abort();
    const timer = this.#runtime.setTimer(deadline - this.#runtime.now(), () => {
      if (call.flight === undefined || call.flight.deadline > deadline + GRACE_MS) this.#timeOut(call);
    });
    const forgetSignal = signal && onAbort(signal, abort);
    call.unwatch = () => {
      timer.cancel();
      forgetSignal?.();
    };
  }

  #timeOut(call: Queued): void {
    this.#abandon(call, (outcome) => callTimedOut(call.name, call.timeoutMs, outcome, this.#obstacle?.()));
  }

  /** Its request goes on while another of its calls is still wanted. */
  #abandon(call: Queued, errorOf: (outcome: Outcome) => Error): void {
    const { flight, queue } = call;
    if (this.#remove(call)) call.reject(errorOf(flight === undefined ? 'definite' : 'unknown'));
    if (flight?.calls.some((each) => queue.has(each)) === false) flight.abandon?.abort();
  }

  /** Returns false if the call has ended already. */
  #remove(call: Queued): boolean {
    if (!call.queue.delete(call)) return false;
    call.unwatch?.();
    this.#calls--;
    this.#bytes -= call.args.length;
    return true;
  }
}

function concernsFirstCall(error: unknown): boolean {
  return isFlotillaError(error) && error.outcome === 'definite' && OF_ONE_CALL.includes(error.code);
}
