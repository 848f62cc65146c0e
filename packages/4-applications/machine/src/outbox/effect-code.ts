import { utf8Decode } from '@flotilla/bytes/internal';
import { type ClusterNode, reportEvent } from '@flotilla/cluster/internal';
import { shown } from '@flotilla/errors/internal';
import { copyOf, type StoredOutboxItem } from '@flotilla/machine-format/internal';
import { type Backoff, backoffMs, onAbort, withDeadline } from '@flotilla/runtime/internal';
import { NO_KEY } from '@flotilla/protocol/internal';
import type { EffectContext } from '../contexts.js';
import { isDatabase } from '../databases/database.js';
import { versionsOf } from '../define-machine.js';
import type { AnyMachine, Effects } from '../machine-types.js';
import { failureOf, fieldOf, stackOf } from '../instance/failure.js';
import type { InstanceAddress } from '../instance/instance-address.js';
import { missingParameter } from '../instance/parameters.js';
import type { MachinesByName } from '../named-machines.js';
import type { InOwnContext } from '../replica/job-queues.js';
import type { RunMeter } from '../replica/run-meter.js';
import type { Tracing } from '../replica/tracing.js';
import { type AttemptEnd, attemptOf } from './effect-item.js';
import { needsResult, resultError, type StoredResult, storedResultOf, resultForDone } from './effect-result.js';
import { effectAmong } from './effect-version.js';
import type { FailurePrinter } from './failure-printer.js';
import { type Methods, OwnInstance, type OwnInstanceParts } from './own-instance.js';
import type { StoredItem } from './proposed-outbox.js';

/** The pauses between attempts. Each is shortened at random by up to a quarter. */
const PAUSES: Backoff = { firstMs: 1_000, maxMs: 60_000 };
/** A tenant's trouble may last for days, and each attempt may call a service that costs money. */
const PAUSES_FOR_TENANT: Backoff = { firstMs: 1_000, maxMs: 600_000 };
/** The longest pause that an error can name (ms). */
const RETRY_AFTER_MS_MAX = 86_400_000;
const NO_RESULT: StoredResult = { isLost: false, result: undefined, bytes: 0, isCopy: false };

export type Effect = (this: EffectContext & { readonly instance: Methods }, ...args: readonly unknown[]) => unknown;

interface CodeParts extends OwnInstanceParts {
  readonly node: ClusterNode;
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

  /** The function for an effect that a version has ordered, or else what the code lacks. */
  find(machine: string, item: StoredOutboxItem, version: number): Effect | string {
    const { name } = item;
    const newest = this.#parts.machines.get(machine);
    const found = newest && effectAmong(versionsOf(newest), name, version);
    if (found === undefined)
      return `the leading member has no effect ${shown(name)}${item.version ? ` of version ${item.version}` : ''}`;
    return (
      missingParameter(`the effect ${shown(name)}`, found.parameters, item.argumentsTaken) ??
      ((Object.hasOwn(this.#standIns, name) ? this.#standIns[name] : found.run) as Effect)
    );
  }

  /** Makes one attempt, which the signal cuts off. */
  async attempt(
    effect: Effect,
    address: InstanceAddress,
    { suffix, item }: StoredItem,
    signal: AbortSignal,
  ): Promise<AttemptEnd> {
    const { runtime, machines, meter, tracing, inOwnContext } = this.#parts;
    const { id, args = [], timeoutMs = 0, version, runner = '' } = item;
    const attempt = attemptOf(item);
    const ended = new AbortController();
    const unwatch = onAbort(signal, () => ended.abort(signal.reason));
    let own: OwnInstance | undefined;
    const ownInstance = (): OwnInstance =>
      (own ??= new OwnInstance(this.#parts, {
        machine: machines.get(address.machine) as AnyMachine,
        headKey: utf8Decode(address.key),
        name: { suffix, runner, number: attempt },
        timeoutMs,
        fail: (error) => ended.abort(error),
      }));
    let isOver = false;
    const span = tracing.start('effect', address, item, { 'flotilla.id': id, 'flotilla.attempt': attempt });
    const run = async (cutOff: AbortSignal): Promise<unknown> => {
      const context = {
        id,
        key: address.userKey ?? NO_KEY,
        attempt,
        argumentsVersion: version,
        signal: cutOff,
        get instance() {
          if (isOver) void ownInstance().close();
          return ownInstance().methods;
        },
      };
      try {
        return await inOwnContext(() => span.run(() => effect.call(context, ...copyOf(args))));
      } finally {
        isOver = true;
        if (own !== undefined) await own.close();
      }
    };
    const expired = (): Error =>
      Object.assign(new Error(`the effect took more than ${timeoutMs} ms`), { name: 'TimeoutError' });
    const begun = runtime.now();
    let stored = NO_RESULT;
    try {
      const returned = await withDeadline(runtime, { ms: timeoutMs, signal: ended.signal, expired }, run);
      if (item.done !== undefined) stored = storedResultOf(returned, args);
      const machine = machines.get(address.machine) as AnyMachine;
      stored = resultForDone(stored, machine, item);
      if (stored.isLost && needsResult(machine, item)) throw resultError(stored);
    } catch (thrown) {
      if (signal.aborted || own?.isCutOffBy(thrown) === true) {
        if (!signal.aborted && own?.hasReached === false) this.#reportCutOff(address, item, thrown);
        span.abort();
        return { kind: signal.aborted ? 'stopped' : 'cutOff' };
      }
      span.fail(thrown);
      meter.ran(address.machine, 'effect', begun, false);
      const isInTrouble = own?.hasMetTrouble === true && isDatabase(machines.get(address.machine));
      return this.#threw(address, item, thrown, isInTrouble);
    } finally {
      isOver = true;
      own?.end();
      unwatch();
      span.end();
    }
    meter.ran(address.machine, 'effect', begun, true);
    return this.#returned(address, item, stored, { trace: span.trace, hasWritten: own?.hasWritten === true });
  }

  #returned(
    address: InstanceAddress,
    item: StoredOutboxItem,
    stored: StoredResult,
    { trace, hasWritten }: { readonly trace: string | undefined; readonly hasWritten: boolean },
  ): AttemptEnd {
    const { node } = this.#parts;
    const [result, resultLost] = stored.isLost ? [undefined, true] : [stored.result, false];
    const subject = `${address.machine} ${item.name} ${resultLost}`;
    if ((stored.isLost || stored.isCopy) && !this.#reported.has(subject)) {
      const reason = stored.isLost
        ? `done runs without it, since it ${stored.reason}`
        : 'it is not plain data, so done gets a copy of the data in it';
      reportEvent(node, { name: 'effect.result_changed', ...eventFieldsOf(address, item), reason });
      this.#reported.add(subject);
    }
    return hasWritten || resultLost
      ? { kind: 'returnedWithDetails', result, trace, resultLost, hasWritten }
      : { kind: 'returned', result, trace };
  }

  #threw(address: InstanceAddress, item: StoredOutboxItem, thrown: unknown, isInTrouble: boolean): AttemptEnd {
    const error = failureOf(thrown);
    const stack = stackOf(thrown);
    const failures = item.failures + 1 - (item.retriedAfter ?? 0);
    const final = fieldOf(thrown, 'retry') === false || (!isInTrouble && failures >= (item.attempts ?? 0));
    const fields = { ...eventFieldsOf(address, item), attempt: attemptOf(item), final, error: stack };
    reportEvent(this.#parts.node, { name: 'effect.failed', ...fields });
    // A final failure that no command hears of is printed when it is recorded.
    if (!final || item.failed !== undefined)
      this.#parts.printer?.failed(address, item.name, stack, final ? 'told' : 'retried');
    const timedOut = error.name === 'TimeoutError' || fieldOf(thrown, 'outcome') === 'unknown';
    if (isInTrouble && !final)
      return { kind: 'waitsForTenant', error, timedOut, pauseMs: backoffMs(PAUSES_FOR_TENANT, item.failures + 1) };
    return {
      kind: 'threw',
      error,
      stack,
      timedOut,
      pauseMs: final ? undefined : Math.ceil(this.#pauseMs(thrown, failures)),
    };
  }

  /** An effect whose first call is refused may have had other work, such as a last mail. */
  #reportCutOff(address: InstanceAddress, item: StoredOutboxItem, thrown: unknown): void {
    const fields = { ...eventFieldsOf(address, item), attempt: attemptOf(item), final: true, error: stackOf(thrown) };
    reportEvent(this.#parts.node, { name: 'effect.failed', ...fields });
    this.#parts.printer?.failed(address, item.name, fields.error, 'cutOff');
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
