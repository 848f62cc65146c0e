import type { FlotillaClient, InstanceOptions, OpenTelemetry } from '@flotilla/client';
import { callerPartsOf, CallOrder, type Send, sendCalls } from '@flotilla/client/internal/machine';
import { isFlotillaError } from '@flotilla/errors';
import { aborted } from '@flotilla/errors/internal';
import { callOf, isRefusal, isReturned, settle } from '@flotilla/machine-format/internal';
import { ANY_VERSION, type AttemptName, type Call, encodeBatch, FeatureLevel } from '@flotilla/protocol/internal';
import { delay, type Runtime, turn } from '@flotilla/runtime';
import { type AnyMachine, versionsOf } from '../define-machine.js';
import type { OutboxLevel } from './outbox-level.js';

/** The calls of one attempt that may wait for their outcome. */
const LIMITS = { pendingRequestsMax: 10_000, pendingBytesMax: 16 * 1_048_576 };
/** How often a call looks whether the cluster has reached its level (ms). */
const LEVEL_POLL_MS = 100;

export type Methods = Readonly<Record<string, (...args: unknown[]) => Promise<unknown>>>;

export interface OwnInstanceParts {
  readonly runtime: Runtime;
  readonly level: OutboxLevel;
  /** The member's client of its own cluster. */
  readonly client: (options: InstanceOptions) => FlotillaClient | Promise<FlotillaClient>;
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

/** Knows whether anyone waits for it. `await` calls `then` for each promise that is not a plain one. */
class WatchedPromise<T> extends Promise<T> {
  isAwaited = false;

  // oxlint-disable-next-line unicorn/no-thenable -- It is a promise.
  override then<A = T, B = never>(
    resolved?: ((value: T) => A | PromiseLike<A>) | null,
    rejected?: ((error: unknown) => B | PromiseLike<B>) | null,
  ): Promise<A | B> {
    this.isAwaited = true;
    return super.then(resolved, rejected);
  }
}

/**
 * The calls of one attempt to its own instance. They take effect in their order, and without holes: if one fails and
 * the effect does not wait for it, the attempt ends before the next one is sent.
 */
export class OwnInstance {
  readonly methods: Methods;
  /** Whether a command was sent. Then the attempt's result belongs with what it has stored. */
  hasWritten = false;
  /** Whether the leader has refused a call, because the instance or the attempt has ended. */
  isCutOff = false;
  readonly #parts: OwnInstanceParts;
  readonly #caller: Caller;
  readonly #order: CallOrder;
  readonly #ended = new AbortController();
  /** Resolves once all calls so far have an outcome, and their failures have been looked at. */
  #settled: Promise<unknown> = Promise.resolve();
  #hasNewFailure = false;

  constructor(parts: OwnInstanceParts, caller: Caller) {
    const { runtime, openTelemetry } = (this.#parts = parts);
    this.#caller = caller;
    this.#order = new CallOrder(runtime, { requestTimeoutMs: caller.timeoutMs, openTelemetry, limits: LIMITS });
    this.#order.mayBatch = true;
    const methodsOf = (functions: object, send: Send): [string, Methods[string]][] =>
      Object.keys(functions).map((name) => [name, (...args) => this.#call(name, args, send)]);
    const [command, query] = [this.#sender('call'), this.#sender('query')];
    this.methods = Object.fromEntries(
      versionsOf(caller.machine).flatMap((each) => [
        ...methodsOf(each.commands, command),
        ...methodsOf(each.queries, query),
      ]),
    );
  }

  async settled(): Promise<void> {
    for (let last; last !== this.#settled;) await (last = this.#settled);
  }

  /** Later calls, and those that wait, are rejected. */
  end(): void {
    this.#ended.abort(aborted('the attempt of the effect has ended', { outcome: 'definite' }));
  }

  #call(name: string, args: unknown[], send: Send): Promise<unknown> {
    const outcome = this.#outcomeOf(name, args, send);
    const result = new WatchedPromise((resolve) => resolve(outcome));
    const checked = Promise.prototype.then.call(result, undefined, async (error: unknown) => {
      this.#hasNewFailure = true;
      await turn(this.#parts.runtime);
      if (!result.isAwaited) this.#fail(error);
    });
    this.#settled = this.#settled.then(() => checked);
    return result;
  }

  async #outcomeOf(name: string, args: unknown[], send: Send): Promise<unknown> {
    const { signal } = this.#ended;
    let call: Call;
    try {
      signal.throwIfAborted();
      call = callOf(name, args);
    } catch (error) {
      this.#hasNewFailure = true;
      throw error;
    }
    return settle(await this.#order.add(this.#caller.headKey, call, { signal }, send));
  }

  #sender(kind: 'call' | 'query'): Send {
    return async (headKey, waiting, options) => {
      try {
        const { sender } = callerPartsOf(await this.#parts.client(options));
        await this.#untilSendable();
        const calls = kind === 'call' ? waiting : waiting.slice(0, 1);
        const body = encodeBatch({ version: ANY_VERSION, attempt: this.#caller.name, calls });
        this.hasWritten ||= kind === 'call';
        const reply = await sendCalls(sender, { kind, headKey, name: calls[0]?.name ?? '', body, near: 0 }, options);
        const outcomes = reply.kind === 'bare' ? [reply.outcome] : reply.kind === 'outcomes' ? reply.outcomes : [];
        this.#hasNewFailure ||= !outcomes.every(isReturned);
        this.isCutOff ||= outcomes.some(isEndOfAttempt);
        return outcomes;
      } catch (error) {
        // The request may still be applied, so no later one could keep the order.
        this.#fail(error);
        throw error;
      }
    };
  }

  async #untilSendable(): Promise<void> {
    const { runtime, level } = this.#parts;
    const { signal } = this.#ended;
    for (let early; (early = level.demand(FeatureLevel.callsOfEffects)) !== undefined && !signal.aborted;) {
      if (early.code !== 'NotReady') throw early;
      await delay(runtime, LEVEL_POLL_MS, signal);
    }
    while (this.#hasNewFailure) {
      this.#hasNewFailure = false;
      await turn(runtime);
    }
    signal.throwIfAborted();
  }

  #fail(error: unknown): void {
    if (!this.#ended.signal.aborted) this.#caller.fail(error);
    this.end();
  }
}

/** The leader refuses nothing else with this code. */
function isEndOfAttempt(outcome: Uint8Array): boolean {
  try {
    if (isRefusal(outcome)) settle(outcome);
    return false;
  } catch (error) {
    return isFlotillaError(error, 'Aborted');
  }
}
