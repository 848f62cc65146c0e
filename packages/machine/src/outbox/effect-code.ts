import type { ClusterNode } from '@flotilla/cluster';
import { reportEvent } from '@flotilla/cluster/internal';
import { copyOf, type StoredOutboxItem } from '@flotilla/machine-format/internal';
import { type Runtime, withDeadline } from '@flotilla/runtime';
import { type Backoff, backoffMs } from '@flotilla/runtime/internal';
import type { EffectContext } from '../contexts.js';
import { type Effects, versionsOf } from '../define-machine.js';
import { failureOf, fieldOf, stackOf } from '../instance/failure.js';
import type { InstanceAddress } from '../instance/instance-address.js';
import type { MachinesByName } from '../named-machines.js';
import type { InOwnContext } from '../replica/job-queues.js';
import type { RunMeter } from '../replica/run-meter.js';
import type { Tracing } from '../replica/tracing.js';
import { type AttemptEnd, attemptOf } from './effect-item.js';
import { storedResultOf } from './effect-result.js';
import type { FailurePrinter } from './failure-printer.js';

/** The pauses between attempts. Each is shortened at random by up to a quarter. */
const PAUSES: Backoff = { firstMs: 1_000, maxMs: 60_000 };
/** The longest pause that an error can name (ms). */
const RETRY_AFTER_MS_MAX = 86_400_000;

export type Effect = (this: EffectContext, ...args: readonly unknown[]) => unknown;

interface CodeParts {
  readonly node: ClusterNode;
  readonly runtime: Runtime;
  readonly machines: MachinesByName;
  readonly meter: RunMeter;
  readonly tracing: Tracing;
  readonly inOwnContext: InOwnContext;
  /** Undefined if the member has a log, which gets failures as events. */
  readonly printer: FailurePrinter | undefined;
}

/** The user's effects in this process. It calls them, and tells what came of it. */
export class EffectCode {
  readonly #parts: CodeParts;
  readonly #standIns: Effects;
  /**
   * The changes of results that have been reported, by machine and effect. A library returns its classes every time.
   */
  readonly #reported = new Set<string>();

  /** @param standIns Run in place of the effects with their names */
  constructor(parts: CodeParts, standIns: Effects = {}) {
    this.#parts = parts;
    this.#standIns = standIns;
  }

  /**
   * The effect of a version, or of the nearest one that still has it. Undefined for a version that is newer than this
   * code, which would misread its arguments.
   */
  find(machine: string, name: string, version: number): Effect | undefined {
    const newest = this.#parts.machines.get(machine);
    if (newest === undefined || newest.version < version) return undefined;
    const having = versionsOf(newest).filter(({ effects = {} }) => Object.hasOwn(effects, name));
    const nearest = having.find((each) => each.version >= version) ?? having.at(-1);
    return nearest && ((Object.hasOwn(this.#standIns, name) ? this.#standIns : nearest.effects)?.[name] as Effect);
  }

  /** Makes one attempt, which the signal cuts off. */
  async attempt(
    effect: Effect,
    address: InstanceAddress,
    item: StoredOutboxItem,
    signal: AbortSignal,
  ): Promise<AttemptEnd> {
    const { runtime, meter, tracing, inOwnContext } = this.#parts;
    const { id, args = [], timeoutMs = 0, version } = item;
    const context = { id, key: address.userKey, attempt: attemptOf(item), argumentsVersion: version };
    const expired = (): Error =>
      Object.assign(new Error(`the effect took more than ${timeoutMs} ms`), { name: 'TimeoutError' });
    const span = tracing.start('effect', address, item, { 'flotilla.id': id, 'flotilla.attempt': context.attempt });
    const begun = runtime.now();
    let returned: unknown;
    try {
      returned = await withDeadline(runtime, { ms: timeoutMs, signal, expired }, async (own) =>
        inOwnContext(() => span.run(() => effect.call({ ...context, signal: own }, ...copyOf(args)))),
      );
    } catch (thrown) {
      if (signal.aborted) {
        span.abort();
        return { kind: 'stopped' };
      }
      span.fail(thrown);
      meter.ran(address.machine, 'effect', begun, false);
      return this.#threw(address, item, thrown);
    } finally {
      span.end();
    }
    meter.ran(address.machine, 'effect', begun, true);
    return { kind: 'returned', result: this.#resultFor(address, item, returned), trace: span.trace };
  }

  #resultFor(address: InstanceAddress, item: StoredOutboxItem, returned: unknown): unknown {
    if (item.done === undefined) return undefined;
    const { result, change: reason } = storedResultOf(returned);
    if (reason === undefined) return result;
    const subject = `${address.machine} ${item.name}`;
    if (result === undefined || !this.#reported.has(subject)) {
      reportEvent(this.#parts.node, { name: 'effect.result_changed', ...eventFieldsOf(address, item), reason });
    }
    this.#reported.add(subject);
    return result;
  }

  #threw(address: InstanceAddress, item: StoredOutboxItem, thrown: unknown): AttemptEnd {
    const error = failureOf(thrown);
    const stack = stackOf(thrown);
    const failures = item.failures + 1 - (item.retriedAfter ?? 0);
    const final = fieldOf(thrown, 'retry') === false || failures >= (item.attempts ?? 0);
    const fields = { ...eventFieldsOf(address, item), attempt: attemptOf(item), final, error: stack };
    reportEvent(this.#parts.node, { name: 'effect.failed', ...fields });
    // A final failure that no command hears of is printed when it is recorded.
    if (!final || item.failed !== undefined) this.#parts.printer?.failed(address, item.name, stack, final);
    const timedOut = error.name === 'TimeoutError' || fieldOf(thrown, 'outcome') === 'unknown';
    return {
      kind: 'threw',
      error,
      stack,
      timedOut,
      pauseMs: final ? undefined : Math.ceil(this.#pauseMs(thrown, failures)),
    };
  }

  #pauseMs(thrown: unknown, failures: number): number {
    const named = fieldOf(thrown, 'retryAfterMs');
    // A missing Retry-After header gives NaN or 0, and must not use up the attempts at once.
    if (typeof named === 'number' && named > 0) return Math.min(named, RETRY_AFTER_MS_MAX);
    return backoffMs(PAUSES, failures) * (1 - this.#parts.runtime.random() / 4);
  }
}

/** Names an effect in an event. */
export function eventFieldsOf(
  { machine, userKey: key = '' }: InstanceAddress,
  { name: effect, id }: StoredOutboxItem,
): Readonly<Record<'machine' | 'key' | 'effect' | 'id', string>> {
  return { machine, key, effect, id };
}
