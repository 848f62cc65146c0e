import type { DroppedBackups } from '@flotilla/backups/internal';
import type { MetricFamily, NodeStatus, ReadinessCheck } from '@flotilla/cluster';
import type { MachinesReport } from '@flotilla/kv/internal/endpoint';
import { backupStanding } from '../health/backup-problems.js';
import { type ClusterHealth, failures } from '../health/cluster-health.js';
import { SEVERITIES } from '../health/problem-kinds.js';
import type { HostStatus } from '../server/open-node.js';

/** A server's own view, which needs no leader. */
export type OwnReport = NodeStatus &
  HostStatus & { readonly machines?: MachinesReport; readonly droppedBackups?: DroppedBackups };

/** The body of `/status`: the permitted fields of that view, and the health that follows from them. */
export type ServerStatus = OwnReport & { readonly health: ClusterHealth };

/** The check of `/readyz`. It never fails: a server must not be taken out of service for the failure of another. */
export function healthCheck(health: ClusterHealth): ReadinessCheck {
  const detail = failures(health).join('; ') || 'healthy, as far as this server sees';
  return { name: 'cluster', ok: true, warning: health.state !== 'healthy', detail };
}

export function backupMetric(status: ServerStatus): MetricFamily {
  const standing = backupStanding([{ ...status }]);
  return {
    name: 'flotilla_backup_age_seconds',
    help: 'The age of the last good point of the automatic backups. Before the first point, the uptime of this server.',
    type: 'gauge',
    samples: standing === undefined ? [] : [{ labels: {}, value: standing.ageMs / 1_000 }],
  };
}

export function healthMetric({ problems }: ClusterHealth): MetricFamily {
  return {
    name: 'flotilla_cluster_problems',
    help: 'Problems of the cluster that this server sees, as "flotilla status" lists them.',
    type: 'gauge',
    samples: Object.entries(SEVERITIES).map(([kind, severity]) => ({
      labels: { kind, severity },
      value: problems.filter((problem) => problem.kind === kind).length,
    })),
  };
}
