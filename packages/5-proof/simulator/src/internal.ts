// For the other packages of Flotilla only. These names may change in any release.
export { FAILING_RELEASE } from './deploys/releases.js';
export { ElectionCluster } from './elections/election-cluster.js';
export { THESIS_FIGURES } from './elections/election-setup.js';
export { ElectionTimes, measureElections } from './elections/election-times.js';
export { drawFaults, type DrawFaultsOptions } from './faults/draw-faults.js';
export { faultOf } from './faults/faults.js';
export { graphSummary, graphTable } from './graphs/graph-table.js';
export { type HeartbeatCost, measureHeartbeats } from './heartbeats/heartbeat-cost.js';
export { ExactlyOnce } from './invariants/session-rules.js';
export { InvariantSet } from './invariants/invariant-set.js';
export { InvariantViolation } from './invariants/invariant.js';
export {
  drawLastingFaultPlan,
  type LastingFaultPlan,
  lastingFaultPlanText,
} from './lasting-faults/lasting-fault-plan.js';
export { LastingFaultRun } from './lasting-faults/lasting-fault-run.js';
export { unrest } from './liveness/rest.js';
export { onlyActions } from './plan/draw-plan.js';
export { drawSlowLinkPlan, slowLinkPlanText } from './slow-links/slow-link-plan.js';
export { SlowLinkRun } from './slow-links/slow-link-run.js';
export { SimulationTally } from './simulation-tally.js';
export { connectKvClient, kvRevisionOf, openingPutEntries } from './subjects/kv-access.js';
export { kvSubject } from './subjects/kv-subject.js';
export { backupSubject } from './subjects/backup-subject.js';
export { bankSubject } from './subjects/bank-subject.js';
export { automaticBackupSubject, databaseSubject, splitBackupSubject } from './subjects/database-subject.js';
export { canarySubject, deploySubject, machineDeploySubject, mistakeSubject } from './subjects/deploy-subject.js';
export { asynchronousSubject, diskSubject, engineSplitSubject } from './subjects/disk-subject.js';
export { shopSubject } from './subjects/shop-subject.js';
export { tenantSplitSubject, tenantSubject } from './subjects/tenant-subject.js';
export { warehouseSubject } from './subjects/warehouse-subject.js';
export { ClientHistory, type ClientInput, type ClientOutput } from './workload/client-history.js';
export { ClientLoop, type Mix } from './workload/client-loop.js';
export { Counters } from './workload/counters.js';
export { EventOrderCheck } from './workload/event-order-check.js';
export { KeyRing } from './workload/keys.js';
export { checkLinearizable } from './workload/linearizable.js';
export { unpadded } from './workload/operation-mark.js';
export { Watcher } from './workload/watcher.js';
export { kvApplication } from './world/application.js';
export type { Calls, CallsOfAll, InvariantsOfAll, StandInsOfAll, Testable } from './machines/machine-options.js';
export type { Invariants } from './machines/user-invariants.js';
export { searchSubject } from './subjects/search-subject.js';
export { type TenantPlan, TenantRun } from './tenants/tenant-run.js';
export { TENANT_SCENES } from './tenants/tenant-scenes.js';
export { SimulatedNode } from './world/simulated-node.js';
export { SimulatedDisk } from './world/simulated-disk.js';
export { Story } from './story/story.js';
export { ObservedCluster } from './observation/observed-cluster.js';
