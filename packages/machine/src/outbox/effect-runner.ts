import { shown } from '@flotilla/errors/internal';
import {
  checkSize,
  copyOf,
  decodeOutboxItem,
  decodeValue,
  encodeValue,
  keyWithSuffix,
  type OutboxItem,
} from '@flotilla/machine-format/internal';
import { type Runtime, withDeadline } from '@flotilla/runtime';
import { type Backoff, backoffMs } from '@flotilla/runtime/internal';
import { type EffectContext, type Effects, versionsOf } from '../define-machine.js';
import type { MachinesByName } from '../named-machines.js';
import type { RunMeter } from '../replica/run-meter.js';
import { failureOf } from '../timers/timer-trace.js';
import type { Pause, Turn } from './outbox-keeper.js';
import { ITEM_BYTES_MAX } from './outgoing.js';
import type { Recorder } from './recorder.js';

/** The pauses between attempts. Each is shortened at random by up to a quarter. */
const PAUSES: Backoff = { firstMs: 1_000, maxMs: 60_000 };

type Effect = (this: EffectContext, ...args: readonly unknown[]) => unknown;

interface RunnerParts {
  readonly runtime: Runtime;
  readonly meter: RunMeter;
  readonly recorder: Recorder;
}

/** Makes one attempt of an effect, and records what came of it. */
export class EffectRunner {
  readonly #parts: RunnerParts;
  /** By machine. An effect that a new version has dropped still runs from the earlier one. */
  readonly #effects: ReadonlyMap<string, ReadonlyMap<string, unknown>>;

  /** @param standIns Run in place of the effects with their names */
  constructor(parts: RunnerParts, machines: MachinesByName, standIns: Effects = {}) {
    this.#parts = parts;
    this.#effects = new Map(
      Array.from(machines, ([name, machine]) => {
        const own = versionsOf(machine).flatMap(({ effects = {} }) => Object.entries(effects));
        return [name, new Map(own.map(([each, run]) => [each, Object.hasOwn(standIns, each) ? standIns[each] : run]))];
      }),
    );
  }

  async run(turn: Turn): Promise<Pause | undefined> {
    const { runtime, meter, recorder } = this.#parts;
    const { store, address, lane, signal } = turn;
    const suffix = lane.prefix;
    const item = decodeOutboxItem(store.latest(keyWithSuffix(address.stored, suffix))?.value as Uint8Array);
    const effect = this.#effects.get(address.machine)?.get(item.name) as Effect | undefined;
    if (effect === undefined) return { reason: `the leading member has no effect ${shown(item.name)}` };
    const begun = runtime.now();
    let result: unknown;
    let hasReturned = false;
    try {
      result = await this.#attempt(effect, item, turn);
      hasReturned = true;
      result = item.done === undefined ? undefined : storable(result);
    } catch (thrown) {
      // The next leader repeats the attempt, and it does not count.
      if (signal.aborted) return undefined;
      meter.ran(address.machine, 'effect', begun, false);
      // An effect whose result cannot be stored has done its work, and would only do it again.
      return this.#failed(turn, item, thrown, hasReturned || forbidsRetry(thrown));
    }
    meter.ran(address.machine, 'effect', begun, true);
    await recorder.end(turn, [{ suffix, item, result }]);
    return undefined;
  }

  #attempt(effect: Effect, { id, args = [], failures, timeoutMs = 0 }: OutboxItem, turn: Turn): Promise<unknown> {
    const expired = (): Error =>
      Object.assign(new Error(`the effect took more than ${timeoutMs} ms`), { name: 'TimeoutError' });
    return withDeadline(this.#parts.runtime, { ms: timeoutMs, signal: turn.signal, expired }, async (signal) =>
      effect.call({ id, key: turn.address.userKey, attempt: failures + 1, signal }, ...copyOf(args)),
    );
  }

  async #failed(turn: Turn, item: OutboxItem, thrown: unknown, isFinal: boolean): Promise<Pause | undefined> {
    const { runtime, recorder } = this.#parts;
    const [suffix, error, failures] = [turn.lane.prefix, failureOf(thrown), item.failures + 1];
    if (isFinal || failures >= (item.attempts ?? 0)) {
      await recorder.end(turn, [{ suffix, item, error }]);
      return undefined;
    }
    await recorder.retry(turn, { suffix, item: { ...item, failures, error } });
    const ms = backoffMs(PAUSES, failures) * (1 - runtime.random() / 4);
    return { reason: `the effect ${shown(item.name)} fails`, ms };
  }
}

/** A copy, which the effect cannot change any more. @throws {FlotillaError} InvalidArgument, LimitExceeded */
function storable(result: unknown): unknown {
  const bytes = encodeValue(result, 'result');
  checkSize('the result of an effect', bytes.length, ITEM_BYTES_MAX);
  return decodeValue(bytes);
}

function forbidsRetry(thrown: unknown): boolean {
  return typeof thrown === 'object' && thrown !== null && 'retry' in thrown && thrown.retry === false;
}
