import type { NodeStatus } from '@flotilla/cluster';
import type { HostStatus } from '@flotilla/node/internal/server';
import type { ClusterHealth } from '../health/cluster-health.js';

/** What `/status` answers: this node's own view, which needs no leader anywhere. */
export type ServerStatus = NodeStatus & HostStatus & { readonly health: ClusterHealth };
