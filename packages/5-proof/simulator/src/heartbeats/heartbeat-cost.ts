import { VirtualWorld } from '@flotilla/runtime/virtual';
import { unrest } from '../liveness/rest.js';
import { Story } from '../story/story.js';
import { kvApplication } from '../world/application.js';
import { SimulatedCluster } from '../world/simulated-cluster.js';

/** The total traffic of an idle cluster. Bytes do not include the headers of WebSocket, TLS and TCP. */
export interface HeartbeatCost {
  readonly connections: number;
  readonly messagesPerSecond: number;
  readonly bytesPerSecond: number;
}

const FOUNDERS = 3;
const STEP_MS = 1_000;
/** The cluster is idle once no log has grown for this long. */
const QUIET_MS = 5_000;
const SETTLE_MS = 300_000;
/** One interval of the rebalancer, so that its requests are included once. */
const MEASURED_MS = 30_000;

/** Grows a cluster with the default timing to `nodes` servers, waits until it is idle, and counts all that is sent. */
export async function measureHeartbeats(nodes: number, seed: number): Promise<HeartbeatCost> {
  const world = new VirtualWorld({ seed });
  const crashes: Error[] = [];
  const cluster = new SimulatedCluster({
    world,
    seed,
    nodes: Math.min(nodes, FOUNDERS),
    config: { numGroups: 8 },
    segmentBytes: 65_536,
    latency: 1,
    diskLatencyMs: undefined,
    clock: () => ({}),
    application: kvApplication,
    observer: { observe: () => undefined },
    story: new Story({ now: () => world.now(), kept: false }),
    onCrash: (error) => crashes.push(error),
  });
  const advance = async (ms: number): Promise<void> => {
    await world.advance(ms);
    if (crashes[0] !== undefined) throw crashes[0];
  };
  while (cluster.nodes.size < nodes) cluster.addComputer();
  cluster.background('start', cluster.start());
  try {
    await untilIdle(cluster, advance);
    const [messages, bytes] = [total(cluster, 'messagesSent'), total(cluster, 'bytesSent')];
    await advance(MEASURED_MS);
    return {
      connections: total(cluster, 'connectionsOpen') / 2,
      messagesPerSecond: ((total(cluster, 'messagesSent') - messages) * 1_000) / MEASURED_MS,
      bytesPerSecond: ((total(cluster, 'bytesSent') - bytes) * 1_000) / MEASURED_MS,
    };
  } finally {
    for (const node of cluster.nodes.values()) node.kill();
  }
}

async function untilIdle(cluster: SimulatedCluster, advance: (ms: number) => Promise<void>): Promise<void> {
  const computers = [...cluster.nodes.values()];
  const logs = (): string =>
    computers
      .map(({ running }) =>
        running
          ?.groupStatuses()
          .map(({ lastIndex }) => lastIndex)
          .join(),
      )
      .join();
  for (let quietMs = 0; quietMs < QUIET_MS;) {
    const before = logs();
    await advance(STEP_MS);
    const why = unrest(cluster, computers) ?? (logs() === before ? undefined : 'logs still grow');
    if (why !== undefined && cluster.world.now() > SETTLE_MS) throw new Error(`the cluster is not idle: ${why}`);
    quietMs = why === undefined ? quietMs + STEP_MS : 0;
  }
}

function total(
  { names, network }: SimulatedCluster,
  counter: 'messagesSent' | 'bytesSent' | 'connectionsOpen',
): number {
  return names.flatMap((name) => network.transportsOf(name)).reduce((sum, { metrics }) => sum + metrics[counter], 0);
}
