// What the packages that extend a server's endpoint need of it. These names may change in any release.

// Serving its clients in other ways: the gateway, HTTP and tabs.
export { internalsOf } from './endpoint/kv-endpoint.js';
export type { Requester } from './endpoint/pending-requests.js';
export type { ConnectionRelay, Relay, ServedWatch } from './endpoint/relay.js';
export type { SendBuffer } from './endpoint/send-buffer.js';
export { type AccessSources, EndpointAccess } from './access/endpoint-access.js';
export { RequestGate } from './access/request-gate.js';
export type { TokenGate } from './access/token-gate.js';
export { onlyReads } from './access/authorize.js';
export type { KeyedRequests } from './endpoint/request-lane.js';

// Running typed machines in its stores.
export { groupsWithCalls, groupsWithSessions } from './endpoint/kv-node.js';
export { quotaExceeded } from './quota/growth.js';
export type {
  CallHandler,
  CallRequest,
  FileHandler,
  FileUsage,
  LoggedCall,
  MachinesReport,
  QueryRequest,
  RewriteBudget,
  DeploysReport,
  TenantsReport,
} from './state-machine/call-handler.js';
export { extensibleOf, machineStatus } from './state-machine/kv-groups.js';
export type { ClockReadings } from './expiry/key-clock.js';
export { readWallClocks } from './endpoint/wall-clocks.js';
export { growthRefusal } from './quota/storage-quota.js';
export { groupNotFound, notLeader, storeFor } from './endpoint/refusals.js';

// Configuring and measuring it in a process.
export { DEFAULT_ENDPOINT_LIMITS } from './endpoint/endpoint-context.js';
export { DEFAULT_HISTORY_POLICY } from './endpoint/history-compactor.js';
export { gauge, storeMetrics } from './endpoint/store-metrics.js';
export { dataLimitBytes } from './quota/quota-bounds.js';
export {
  type MemberTenantsReport,
  type ReleaseTotals,
  type MemberDeploysReport,
  releaseTotals,
  type RolloutTotals,
  rolloutTotals,
} from './state-machine/release-totals.js';
