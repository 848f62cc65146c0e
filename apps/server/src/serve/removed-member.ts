import { rename } from 'node:fs/promises';
import type { Logger } from '@flotilla/node/internal';
import type { OpenNode, ServerConfig } from '@flotilla/node/internal/server';
import { METADATA_GROUP } from '@flotilla/routing';
import { systemRuntime } from '@flotilla/runtime/system';
import { storageError } from '@flotilla/storage-node/internal';

/**
 * Resolves if the node was removed before this start. Never resolves if it was removed since: a supervisor would start
 * the process again, and it would undo the removal by joining.
 */
export function afterRemoval({ node, acceptedBy }: OpenNode, logger: Logger): Promise<'rejoin'> {
  // Removed nodes that start together accept each other, but are never a quorum of group 0.
  const voters = node.routing().groups.get(METADATA_GROUP)?.voters ?? [];
  const accepting = voters.filter((id) => id === node.nodeId || acceptedBy.has(id));
  if (accepting.length <= voters.length / 2) return Promise.resolve('rejoin');
  logger.warn('member.removed', { note: 'waiting to be stopped; the next start joins as a new member' });
  return new Promise(() => undefined);
}

/**
 * Renames the data folder of a removed member, which must be closed.
 *
 * @returns the configuration with which the server joins as a new member
 * @throws {FlotillaError} StorageFailed, for example if the folder is a mount point
 */
export async function archiveDataFolder(config: ServerConfig, logger: Logger): Promise<ServerConfig> {
  const { dataFolder, node } = config;
  const keptIn = `${dataFolder}.removed-${systemRuntime.wallClock()}`;
  await rename(dataFolder, keptIn).catch((error: unknown) => {
    throw storageError('rename', dataFolder, error);
  });
  logger.warn('member.rejoining', {
    keptIn,
    note: 'the data folder is that of a removed member; joining as a new one',
  });
  return { ...config, node: { ...node, existingCluster: true, forceBootstrap: false } };
}
