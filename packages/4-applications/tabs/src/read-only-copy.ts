import { toHex } from '@flotilla/bytes/internal';
import type { BasicCalls } from '@flotilla/client/internal';
import type { AnyMachine } from '@flotilla/machine';
import type { Runtime } from '@flotilla/runtime';
import { whilePageRuns } from './page-lifecycle.js';
import type { StoredData } from './stored-data.js';
import { connectToReplicas, REPLICAS } from './tab-channels.js';
import { runReplica } from './tab-replica.js';

/**
 * Reads what is stored when the browser has no room left. Replicas must write even to start and to elect a leader, so
 * this tab runs three of its own whose writes are discarded. Their channel is private: no command may reach them.
 */
export function openReadOnlyCopy(
  data: StoredData,
  machine: AnyMachine,
  runtime: Runtime,
  closed: AbortSignal,
): Promise<BasicCalls> {
  const network = { channel: `flotilla/${toHex(runtime.randomBytes(16))}`, runtime };
  return new Promise((resolve, reject) => {
    whilePageRuns((running) => {
      let failures = 0;
      for (const replica of REPLICAS) {
        const options = { machine, network, replica, database: data.databaseOf(replica), discardsWrites: true };
        runReplica(options, running).catch((error: unknown) => {
          if (++failures > REPLICAS.length / 2) reject(error);
        });
      }
    }, closed);
    connectToReplicas(network, closed).then(resolve, reject);
  });
}
