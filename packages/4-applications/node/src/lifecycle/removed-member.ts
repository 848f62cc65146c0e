import { rename } from 'node:fs/promises';
import type { ClusterNode } from '@flotilla/cluster';
import { METADATA_GROUP } from '@flotilla/routing';
import { delay } from '@flotilla/runtime';
import { systemRuntime } from '@flotilla/runtime/system';
import { storageError } from '@flotilla/storage-node/internal';
import type { Logger } from '../log/logger.js';
import type { OpenNode } from '../server/open-node.js';
import type { ServerConfig } from '../server/server-config.js';

const POLL_MS = 50;

/** Whether the node failed because it was removed, and not because of a wiped or copied disk. */
export function isRemoved({ lifecycle }: ClusterNode): boolean {
  return lifecycle.phase === 'failed' && lifecycle.wasRemoved === true;
}

/**
 * Resolves when the node has failed, or knows that it is still a member: it has heard from the leader of group 0, or a
 * quorum of that group has accepted it. A node without a replica of group 0 can learn it only in the second way.
 */
export async function whenClusterAnswers(open: OpenNode): Promise<void> {
  const { node } = open;
  const hasLeader = (): boolean =>
    node.groupStatuses().some(({ group, leader }) => group === METADATA_GROUP && leader !== undefined);
  while (node.lifecycle.phase !== 'failed' && !hasLeader() && !isAcceptedByQuorum(open))
    await delay(systemRuntime, POLL_MS);
}

/** Only such a node may join as a new member. One that was removed while it ran would undo its removal. */
export function wasRemovedBeforeStart(open: OpenNode): boolean {
  return isRemoved(open.node) && !isAcceptedByQuorum(open);
}

/** Removed nodes that start together accept each other, but are never a quorum of group 0. */
function isAcceptedByQuorum({ node, acceptedBy }: OpenNode): boolean {
  const voters = node.routing().groups.get(METADATA_GROUP)?.voters ?? [];
  const accepting = voters.filter((id) => id === node.nodeId || acceptedBy.has(id));
  return accepting.length > voters.length / 2;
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
