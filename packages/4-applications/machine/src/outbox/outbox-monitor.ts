import type { MetricsRegistry } from '@flotilla/cluster';
import { shown } from '@flotilla/errors/internal';
import type { MachinesReport } from '@flotilla/kv/internal/endpoint';
import { type CopyKind, hasCopies } from '@flotilla/kv/internal';
import { intactOutboxItem, type OutboxItem } from '@flotilla/machine-format/internal';
import type { Runtime } from '@flotilla/runtime';
import type { InstanceAddress } from '../instance/instance-address.js';
import { pausedItemsOf, type WorkQueue } from './outbox-index.js';
import type { OutboxKeeper } from './outbox-keeper.js';

declare const console: { error(...parts: unknown[]): void };

/** An election or a single failed attempt holds an item up for less (ms). */
const STUCK_MS = 10_000;
/** A burst is worked off sooner (ms). */
const QUEUED_MS = 60_000;

const KINDS = ['effect', 'message'] as const;

type Report = NonNullable<MachinesReport['outbox']>;

/** What operators see of effects and messages. They count on the leader of their group. */
export class OutboxMonitor {
  readonly #keeper: OutboxKeeper;
  readonly #runtime: Runtime;
  /** By kind and machine. */
  readonly #failures = new Map<string, number>();

  constructor(keeper: OutboxKeeper, runtime: Runtime, metrics: MetricsRegistry, machines: readonly string[]) {
    this.#keeper = keeper;
    this.#runtime = runtime;
    const series = machines.flatMap((machine) => KINDS.map((kind) => ({ machine, kind })));
    metrics.register(
      'gauge',
      'flotilla_machine_outbox_items',
      'Effects and messages that have not ended, in the groups that this member leads.',
      () => {
        const pools = keeper.ledPools();
        return series.map((labels) => {
          const own = pools.filter(({ machine, kind }) => machine === labels.machine && kind === labels.kind);
          return { labels, value: own.reduce((sum, { size }) => sum + size, 0) };
        });
      },
    );
    metrics.register(
      'counter',
      'flotilla_machine_outbox_failures_total',
      'Effects that have failed for good, and messages that were refused.',
      () => series.map((labels) => ({ labels, value: this.#failures.get(`${labels.kind} ${labels.machine}`) ?? 0 })),
    );
  }

  /** An item has failed for good. */
  failed({ machine }: InstanceAddress, item: OutboxItem): void {
    const series = `${kindOf(item)} ${machine}`;
    this.#failures.set(series, (this.#failures.get(series) ?? 0) + 1);
  }

  report(): Report {
    const waiting = Array.from(
      Map.groupBy(this.#stuckQueues(), ([{ machine }]) => machine),
      ([machine, queues]): Report[number] => ({
        machine,
        state: 'stuck',
        items: queues.reduce((sum, [{ keys }]) => sum + keys.size, 0),
        reason: queues[0]?.[1] ?? '',
        ...(queues.some(([{ isParked }]) => isParked) && {
          parked: queues.filter(([{ isParked }]) => isParked).length,
        }),
      }),
    );
    return [...waiting, ...this.#failedWork()];
  }

  /** A program without effects has nothing to resume, unless some wait for code that has them. */
  pauseReport(): Pick<MachinesReport, 'pausedEffects'> {
    const keeper = this.#keeper;
    const has = (kind: CopyKind): boolean => keeper.ledIndexes().some(({ store }) => hasCopies(store, kind));
    const items = keeper.ledPools().reduce((sum, pool) => sum + pausedItemsOf(pool), 0);
    const isRestored = has('restore');
    const isPaused = items > 0 || (keeper.hasEffects && (isRestored || has('import')));
    return isPaused ? { pausedEffects: { isRestored, items } } : {};
  }

  /** For each machine that has any. The reason names one item. */
  #failedWork(): Report {
    const all = this.#keeper
      .ledWithFailedWork()
      .flatMap(({ store, failed }) => Array.from(failed, ([machine, keys]) => ({ store, machine, keys })));
    return Array.from(
      Map.groupBy(all, ({ machine }) => machine),
      ([machine, parts]): Report[number] => {
        const [key = ''] = parts[0]?.keys ?? [];
        const item = intactOutboxItem(parts[0]?.store.latest(key)?.value);
        const kind = item?.dueAtMs !== undefined ? 'timer' : item?.isCommand ? 'command' : item && kindOf(item);
        const reason = item && `the ${kind} ${shown(item.name)}${item.awaitsCode ? ', whose code is missing' : ''}`;
        const items = parts.reduce((sum, { keys }) => sum + keys.size, 0);
        return { machine, state: 'failed', items, reason: reason ?? 'a damaged item' };
      },
    );
  }

  /** Each with its reason. The parked ones come last. */
  #stuckQueues(): ReadonlyMap<WorkQueue, string> {
    const now = this.#runtime.now();
    const isWork = ({ kind }: Pick<WorkQueue, 'kind'>): boolean => kind === 'effect' || kind === 'message';
    const pools = this.#keeper.ledPools().filter(isWork);
    const stuck = new Map<WorkQueue, string>();
    for (const [queue, { since, reason }] of this.#keeper.troubles) {
      if (isWork(queue) && since <= now - STUCK_MS) stuck.set(queue, reason);
    }
    for (const { ready, awaitingSlot } of pools) {
      for (const queue of [...awaitingSlot, ...ready]) {
        if (queue.readyAt <= now - QUEUED_MS && !stuck.has(queue))
          stuck.set(queue, 'work has queued for over a minute');
      }
    }
    for (const { parked } of pools) for (const queue of parked) stuck.set(queue, 'an effect is parked');
    return stuck;
  }
}

function kindOf({ to }: { readonly to?: object }): (typeof KINDS)[number] {
  return to === undefined ? 'effect' : 'message';
}

export function printFailure(
  { machine, userKey }: InstanceAddress,
  { name, to, error }: OutboxItem,
  stack?: string,
): void {
  // The first argument is a format, so the key must not be in it.
  const what = `${shown(name)} of ${shown(userKey)} of ${shown(machine)}:`;
  console.error(
    `flotilla: ${to === undefined ? 'an effect has failed' : 'a message was refused'}:`,
    what,
    stack ?? error,
  );
}
