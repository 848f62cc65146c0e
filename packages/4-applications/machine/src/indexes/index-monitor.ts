import type { MetricSample } from '@flotilla/cluster';
import type { MachinesReport } from '@flotilla/kv/internal/endpoint';
import { IndexBuilds } from './index-builds.js';
import type { IndexKeeper, KeeperParts } from './index-keeper.js';
import { vshardsByGroup } from './instance-walks.js';

type BuildReport = NonNullable<MachinesReport['indexes']>[number];

interface MonitorParts extends KeeperParts {
  readonly keeper: IndexKeeper;
  readonly instancesIn: (group: number, machine: string) => number;
}

/** What operators see of the builds of indexes. Each member counts the groups that it leads, so all add up. */
export class IndexMonitor {
  readonly #parts: MonitorParts;

  constructor(parts: MonitorParts) {
    this.#parts = parts;
    const samples = (field: 'vshardsLeft' | 'instancesLeft') => (): MetricSample[] =>
      this.report().map(({ machine, index, [field]: value }) => ({ labels: { machine, index }, value }));
    const { metrics } = parts.node;
    metrics.register(
      'gauge',
      'flotilla_machine_index_unbuilt_vshards',
      'vShards that this member leads in which a version of an index cannot be searched yet.',
      samples('vshardsLeft'),
    );
    metrics.register(
      'gauge',
      'flotilla_machine_index_unbuilt_instances',
      'Instances in those vShards that the build has not reached, roughly.',
      samples('instancesLeft'),
    );
  }

  /** One item for each index that a live member has. */
  report(): BuildReport[] {
    const { machines, indexVersions } = this.#parts;
    return machines.names.flatMap((machine) => {
      const { locations } = indexVersions.of(machine).plan;
      return [...new Set(locations.map(({ index }) => index))].map((index) => this.#reportOf(machine, index));
    });
  }

  #reportOf(machine: string, index: string): BuildReport {
    const { node, groups, leadership, indexVersions, keeper, instancesIn } = this.#parts;
    const locations = indexVersions.of(machine).plan.locations.filter((each) => each.index === index);
    const byVersion = [...Map.groupBy(locations, ({ indexVersion }) => indexVersion).values()];
    const total = { machine, index, vshardsLeft: 0, instances: 0, instancesLeft: 0, obstacle: null as string | null };
    for (const [group, vshards] of vshardsByGroup(node.routing())) {
      const store = leadership.leads(group) ? groups.machine(group)?.store : undefined;
      if (store === undefined) continue;
      const builds = new IndexBuilds(store, machine);
      const left = vshards.filter((vshard) =>
        byVersion.some((own) => !own.some((location) => builds.isRight(location, vshard))),
      );
      const { builder, obstacles } = keeper.progressOf(store, machine);
      const instances = instancesIn(group, machine);
      total.instances += instances;
      if (left.length === 0) continue;
      total.vshardsLeft += left.length;
      total.instancesLeft += Math.max(
        0,
        Math.ceil((instances * left.length) / vshards.length) - (builder?.visited ?? 0),
      );
      total.obstacle ??= locations.map(({ name }) => obstacles.get(name)).find((each) => each?.lasts)?.reason ?? null;
    }
    return total;
  }
}
