export * from '@flotilla/testing';
export { VirtualWorld } from '@flotilla/runtime/virtual';
export { MemoryNetwork } from '@flotilla/transport/memory';
