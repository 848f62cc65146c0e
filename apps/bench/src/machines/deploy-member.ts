// A member of a cluster with one of three deploys of a machine, as a child process of the benchmark.
import { startKvNode } from '@flotilla/kv/endpoint';
import { machinesByName, storesOfMachines } from '@flotilla/machine/internal';
import { systemRuntime as runtime } from '@flotilla/runtime/system';
import { openNodeStorage } from '@flotilla/storage-node';
import { webSocketTransport } from '@flotilla/transport-ws';
import { answerCalls } from '../processes/remote.js';
import { type Deploy, DEPLOYS } from './deployed-orders.js';

/** The calls that the benchmark makes to this process. */
export interface DeployMember {
  start(folder: string, listen: string, seeds: readonly string[], deploy: Deploy): Promise<void>;
  /** The processor time of this member so far, in µs. */
  cpuUs(): Promise<number>;
}

answerCalls<DeployMember>({
  start: async (folder, listen, seeds, deploy) => {
    const { node } = await startKvNode({
      config: { listen: [listen], seeds },
      transports: [webSocketTransport({ runtime })],
      storage: await openNodeStorage({ folder, runtime }),
      groups: storesOfMachines(machinesByName({ machine: DEPLOYS[deploy] })).groups,
    });
    await node.whenReady();
  },
  cpuUs: async () => {
    const { user, system } = process.cpuUsage();
    return user + system;
  },
});
