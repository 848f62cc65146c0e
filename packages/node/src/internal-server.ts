// For `flotilla serve` only. These names may change in any release.
export { GIVEN_HEAP_VARIABLE, memoryCheck, type MemoryStatus } from './server/data-memory.js';
export { type HostStatus, openNode, type OpenNode } from './server/open-node.js';
export { checkAddress } from './server/preconditions.js';
export { type ServerConfig, validateConfig } from './server/server-config.js';
export { readServerIdentity } from './server/tls.js';
