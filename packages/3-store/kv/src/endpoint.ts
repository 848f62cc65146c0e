export type { EndpointLimits } from './endpoint/endpoint-context.js';
export type { EndpointNode } from './endpoint/endpoint-node.js';
export type { HistoryPolicy } from './endpoint/history-compactor.js';
export { type EndpointStats, KvEndpoint, type KvEndpointOptions } from './endpoint/kv-endpoint.js';
export { type KvNode, type KvNodeOptions, startKvNode } from './endpoint/kv-node.js';
