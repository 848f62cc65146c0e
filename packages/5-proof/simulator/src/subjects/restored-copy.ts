import type { FlotillaClient } from '@flotilla/client';
import { restoreCluster } from '@flotilla/cluster/internal';
import { type Gateway, startGateway } from '@flotilla/gateway';
import type { KvGroups } from '@flotilla/kv';
import { startKvNode } from '@flotilla/kv/endpoint';
import { revisionFloor } from '@flotilla/kv/internal';
import { backupParts, inspectBackup, restoredGroups } from '@flotilla/kv/internal/backup';
import type { Runtime } from '@flotilla/runtime';
import type { MachineFolders } from '@flotilla/storage';
import { restoredTenants } from '@flotilla/tenants/internal';
import { MemoryDisk } from '@flotilla/testing/internal';
import { MemoryNetwork } from '@flotilla/transport/memory';

interface CopyParts {
  readonly runtime: Runtime;
  readonly groups: KvGroups;
  /** For groups that keep files. */
  readonly machineFolders?: MachineFolders;
  /** Gets the server's own client. */
  readonly started?: (client: Gateway['client']) => void;
}

/** Restores a backup into a server on a network of its own, which no fault reaches, and lets `read` use it. */
export async function withRestoredCopy<T>(
  backup: readonly Uint8Array[],
  { runtime, groups, machineFolders, started }: CopyParts,
  read: (client: FlotillaClient) => Promise<T>,
): Promise<T> {
  async function* chunks(): AsyncGenerator<Uint8Array, void, undefined> {
    yield* backup;
  }
  const nowMs = runtime.wallClock();
  const content = await inspectBackup(backupParts(chunks(), 'backup'), nowMs);
  const storage = { ...(await new MemoryDisk(runtime).open()), ...(machineFolders && { machineFolders }) };
  const floor = revisionFloor(nowMs);
  await restoreCluster({
    storage,
    runtime,
    replicationFactor: 1,
    vshards: content.head.vshards,
    keyspaces: content.head.keyspaces,
    groups: restoredGroups(backupParts(chunks(), 'backup'), {
      content,
      nowMs,
      floor,
      votersOf: () => [1],
      ...(content.head.hasTenants === true && { around: restoredTenants }),
    }),
  });
  const transports = [new MemoryNetwork({ runtime }).transport('copy', { runtime })];
  const server = await startKvNode({ config: { listen: ['mem://copy:1'] }, storage, transports, runtime, groups });
  const gateway = startGateway({ ...server, runtime, transports });
  started?.((call) => gateway.client(call));
  try {
    return await read(await gateway.client());
  } finally {
    await gateway.stop();
    await server.stop();
  }
}
