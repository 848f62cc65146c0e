export { type Delay, exponentialDelay, heavyTailedDelay, type RandomSource, uniformDelay } from './memory/delay.js';
export type { InjectedFaults, NetworkEffect } from './memory/injected-faults.js';
export type { LinkLoss } from './memory/link.js';
export { MemoryNetwork, type MemoryNetworkOptions, type MemoryTransportOptions } from './memory/memory-network.js';
export type { MessageSocket, MessageSocketEvents } from './multiplex/message-socket.js';
export type { MemoryTransport } from './memory/memory-transport.js';
