// For the command `flotilla` only. These names may change in any release.
export { clusterHealth, type ClusterHealth, failures, problemText } from './health/cluster-health.js';
export {
  currentNodes,
  idAndName,
  idOf,
  latestReport,
  nodeNames,
  reportsOf,
  votersWithoutAddress,
  withLiveness,
  withoutRemoved,
} from './health/known-nodes.js';
export { releaseOf } from './health/node-problems.js';
export { groupList, numberRanges, type Problem, timeText } from './health/problem.js';
export type { ProblemKind } from './health/problem-kinds.js';
export { type TrailingReplica, trailingReplicas, trailsBy } from './health/trailing-replicas.js';
export { endangeredGroups, groupsLeftWithoutRelease } from './health/stop-check.js';
export { type BackupStanding, backupStanding } from './health/backup-problems.js';
export { blockedGroupProblems, typedMachineTotals } from './health/rollout-problems.js';
export { databaseTotals, type TenantTotals, tenantTotals } from './health/tenant-problems.js';
export { splitStepText, splitsUnderWay, type SplitUnderWay } from './health/splits-under-way.js';
