import type { ClusterNode } from '@flotilla/cluster';
import type { AnyMachine } from '@flotilla/machine';
import { delay, type Runtime } from '@flotilla/runtime';
import { VirtualWorld } from '@flotilla/runtime/virtual';
import { LocalCluster, type LocalClusterOptions } from '../src/index.js';

interface Scene<M extends AnyMachine> {
  readonly cluster: LocalCluster<M>;
  /** The error of each replica that has stopped, by node. */
  readonly stopped: Map<string, string>;
  readonly runtime: Runtime;
  readonly wait: (ms: number) => Promise<void>;
  /** What the first node knows to be wrong with its machines. */
  readonly report: () => Promise<unknown>;
  /** Makes a node the leader of the one group. */
  readonly lead: (name: string) => Promise<void>;
}

/** Runs a cluster with a machine and one group, in virtual time. */
export function withCluster<M extends AnyMachine>(
  machine: M,
  steps: (scene: Scene<M>) => Promise<void>,
  options: Pick<
    LocalClusterOptions<NoInfer<M>>,
    'nodes' | 'config' | 'machines' | 'onTimerFailed' | 'effects' | 'onEvent'
  > = {},
  deadlineMs: number = 600_000,
): Promise<void> {
  const world = new VirtualWorld({ seed: 1 });
  const runtime = world.createRuntime();
  const stopped = new Map<string, string>();
  const run = async (): Promise<void> => {
    await using cluster = await LocalCluster.start({
      machine,
      runtime,
      config: { numGroups: 1 },
      onEvent: (node, event) => {
        if (event.name === 'group.stopped') stopped.set(node, event.error);
      },
      ...options,
    });
    const lead = async (name: string): Promise<void> => {
      await cluster.settled();
      await cluster.until('a known leader', () => cluster.node(name).leaderHint(1) !== undefined);
      await cluster.node(name).transfer(1, cluster.node(name).nodeId);
    };
    const report = async (): Promise<unknown> =>
      (await cluster.client.admin.nodeStatus(cluster.node('n1').status().addresses[0]!))['machines'];
    await steps({ cluster, stopped, lead, report, runtime, wait: (ms) => delay(runtime, ms) });
  };
  return world.settle(run(), { deadlineMs });
}

/** The first state that a follower sees. */
export async function firstOf<T>(states: AsyncIterable<T>): Promise<T> {
  for await (const state of states) return state;
  throw new Error('no state came');
}

export async function allOf<T>(items: AsyncIterable<T>): Promise<T[]> {
  const all = [];
  for await (const item of items) all.push(item);
  return all;
}

/** The values of a metric, by the values of their labels. */
export function samplesOf({ metrics }: Pick<ClusterNode, 'metrics'>, name: string): Record<string, number> {
  const samples = [...metrics].find((family) => family.name === name)?.samples ?? [];
  return Object.fromEntries(samples.map(({ labels, value }) => [Object.values(labels).join(' '), value]));
}
