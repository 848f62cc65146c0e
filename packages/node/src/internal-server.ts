// For `flotilla serve` and `replicate` only. These names may change in any release.
export type { ServerStatus } from './http/host-status.js';
export { startEmbedded } from './serve.js';
export { GIVEN_HEAP_VARIABLE } from './server/data-memory.js';
export { isRemoved, type OpenNode, type ProgramParts } from './server/open-node.js';
export { type ServerConfig, validateConfig } from './server/server-config.js';
export { type StartedNode, startNode } from './server/start-node.js';
export { readServerIdentity } from './server/tls.js';
