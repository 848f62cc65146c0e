import type { ClusterNode, MetricSample } from '@flotilla/cluster';
import type { KvGroups } from '@flotilla/kv';
import type { MachinesReport } from '@flotilla/kv/internal/endpoint';
import type { Steps } from '@flotilla/machine-format/internal';
import type { Runtime } from '@flotilla/runtime';
import type { Leadership } from '../leader/leadership.js';
import { type Overdue, overdueTimers } from '../timers/overdue-timers.js';
import type { TimerKeeper } from '../timers/timer-keeper.js';
import type { CheckedClock } from './checked-clock.js';
import { InstanceCount } from './instance-count.js';
import type { JobQueues } from './job-queues.js';
import type { KeyWalks } from './key-walks.js';
import type { MemberCode } from './member-code.js';
import type { RunMeter } from './run-meter.js';
import { StoreIndexes } from './store-indexes.js';

/** The pause between two counts of overdue timers: at least this long (ms), and this many times as long as a count. */
const PAUSE_MS = 2_000;
const PAUSE_FACTOR = 20;

interface MonitorParts {
  readonly node: ClusterNode;
  readonly groups: KvGroups;
  readonly runtime: Runtime;
  readonly jobs: JobQueues;
  readonly walks: KeyWalks;
  readonly clock: CheckedClock;
  readonly meter: RunMeter;
  readonly members: MemberCode;
  readonly leadership: Leadership;
  readonly timers: TimerKeeper;
}

/**
 * What operators see of this member's machines: metrics, and the report from which the cluster's health follows.
 * Instances and timers count on the leader of their group, so the sum over all members counts each once.
 */
export class MachineMonitor {
  readonly #parts: MonitorParts;
  readonly #counts: StoreIndexes<InstanceCount>;
  #overdue: Overdue = [];
  #nextCountAt = 0;

  /** @param machines The names of this member's machines */
  constructor(parts: MonitorParts, machines: readonly string[]) {
    this.#parts = parts;
    this.#counts = new StoreIndexes(parts, (store) => new InstanceCount(store));
    const { metrics } = parts.node;
    parts.meter.register(metrics);
    metrics.register('gauge', 'flotilla_machine_instances', 'Instances in the groups that this member leads.', () =>
      sums(machines, this.ledCounts()),
    );
    metrics.register(
      'gauge',
      'flotilla_machine_overdue_timers',
      'Timers that are over 10 s late, in the groups that this member leads.',
      () =>
        sums(
          machines,
          this.#overdue.map(({ machine, timers }) => [machine, timers]),
        ),
    );
  }

  /** The instances of a machine, for each group that this member leads. */
  ledCounts(): (readonly [machine: string, count: number])[] {
    return [...this.#counts].flatMap(([group, { byMachine }]) =>
      this.#parts.leadership.leads(group) ? [...byMachine] : [],
    );
  }

  instancesIn(group: number, machine: string): number {
    return this.#counts.of(group)?.byMachine.get(machine) ?? 0;
  }

  /** Call it periodically. */
  tick(): void {
    const { runtime, jobs } = this.#parts;
    this.#counts.refresh();
    if (runtime.now() < this.#nextCountAt) return;
    this.#nextCountAt = Infinity;
    jobs.add('overdue', this.#countOverdue(), () => (this.#nextCountAt = runtime.now() + PAUSE_MS));
  }

  stop(): void {
    this.#counts.stop();
  }

  report(): MachinesReport {
    const { node, members } = this.#parts;
    // A page that is a member runs no machine.
    const servers = [...node.topology().nodes.values()].filter(({ voter }) => voter).map(({ id }) => id);
    return { overdue: this.#overdue, differences: members.differences(servers) };
  }

  *#countOverdue(): Steps {
    const { runtime, clock, timers } = this.#parts;
    const begun = runtime.now();
    this.#overdue = yield* overdueTimers(timers.ledIndexes(), clock.nowMs());
    this.#nextCountAt = runtime.now() + Math.max(PAUSE_MS, PAUSE_FACTOR * (runtime.now() - begun));
  }
}

/** A sample for each machine of this member, and for any other that has a count. */
function sums(machines: readonly string[], counts: readonly (readonly [string, number])[]): MetricSample[] {
  const totals = new Map(machines.map((machine) => [machine, 0]));
  for (const [machine, count] of counts) totals.set(machine, (totals.get(machine) ?? 0) + count);
  return Array.from(totals, ([machine, value]) => ({ labels: { machine }, value }));
}
