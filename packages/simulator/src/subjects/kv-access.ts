import { FlotillaClient } from '@flotilla/client';
import { type Command, decodeAnswer, encodeCommand } from '@flotilla/kv/protocol';
import { SHARDED_KEYSPACE } from '@flotilla/kv/internal/protocol';
import { encodeSessionEnvelope } from '@flotilla/wire';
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

/**
 * Encodes an operation without a session, to propose directly on a node. The workload checks it like any other command.
 */
export function kvEntry(operation: Command['operation']): Uint8Array {
  return encodeSessionEnvelope({ kind: 'bare', command: encodeCommand({ keyspace: SHARDED_KEYSPACE, operation }) });
}

/** Decodes the group's revision from the result of proposing a `kvEntry`. */
export function kvRevisionOf(result: Uint8Array): number {
  return decodeAnswer(result.subarray(1)).revision;
}
