// A key-value server on a simulated disk, as a child process of the benchmark.
import type { ClusterNodeConfig } from '@flotilla/cluster';
import { startKvNode } from '@flotilla/kv/endpoint';
import { systemRuntime as runtime } from '@flotilla/runtime/system';
import { openStorage } from '@flotilla/storage';
import { nodeFiles } from '@flotilla/storage-node';
import { webSocketTransport } from '@flotilla/transport-ws';
import { answerCalls } from '../processes/remote.js';
import { type DiskModel, SlowDisk } from './slow-disk.js';

/** The calls that the benchmark makes to this process. */
export interface GrowthServer {
  start(folder: string, config: ClusterNodeConfig): Promise<void>;
  useDisk(model: DiskModel | null): void;
  bytesReceived(): number;
}

const disk = new SlowDisk(runtime);
const transport = webSocketTransport({ runtime });

answerCalls<GrowthServer>({
  start: async (folder, config) => {
    const files = disk.holding(nodeFiles(folder));
    await files.makeFolder('.');
    await startKvNode({ config, transports: [transport], storage: await openStorage({ files, runtime }), runtime });
  },
  useDisk: (model) => {
    disk.model = model ?? undefined;
  },
  bytesReceived: () => transport.metrics.bytesReceived,
});
