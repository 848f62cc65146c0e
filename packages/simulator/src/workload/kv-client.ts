import { FlotillaClient } from '@flotilla/client';
import type { SimulatedCluster } from '../world/simulated-cluster.js';

/** Connects a key-value client that is not part of the workload. `host` is its name on the cluster's network. */
export function connectKvClient(
  { world, network }: SimulatedCluster,
  host: string,
  endpoints: readonly string[],
): Promise<FlotillaClient> {
  const runtime = world.createRuntime();
  return FlotillaClient.connect({ endpoints, transports: [network.transport(host, { runtime })], runtime });
}
