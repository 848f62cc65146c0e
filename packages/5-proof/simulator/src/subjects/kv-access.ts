import { FlotillaClient } from '@flotilla/client';
import {
  type Command,
  decodeAnswer,
  encodeCommand,
  type PutOperation,
  SHARDED_KEYSPACE,
} from '@flotilla/protocol/internal';
import { vshardOfKey } from '@flotilla/routing';
import { ANY_VSHARD, CLIENT_ID_BYTES, encodeSessionEnvelope } from '@flotilla/wire/internal';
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

/** A put as the first command of a session that it opens, and the entry that ends that session. */
export function openingPutEntries(put: PutOperation, generation: number): Record<'put' | 'end', Uint8Array> {
  const clientId = new Uint8Array(CLIENT_ID_BYTES).fill(1);
  const command = encodeCommand({ keyspace: SHARDED_KEYSPACE, operation: put });
  const session = { clientId, sequence: 1, acknowledged: 0, opens: { generation, ttlMs: 60_000 } };
  return {
    put: encodeSessionEnvelope({ kind: 'command', ...session, vshard: vshardOfKey(put.key), command }),
    end: encodeSessionEnvelope({ kind: 'expire', sessions: [{ clientId, vshard: ANY_VSHARD, sequence: 1 }] }),
  };
}

/** Decodes the group's revision from the result of proposing a `kvEntry`. */
export function kvRevisionOf(result: Uint8Array): number {
  return decodeAnswer(result.subarray(1)).revision;
}
