export * from '@flotilla/testing';
export { type Prng, VirtualWorld } from '@flotilla/runtime/virtual';
export {
  simulateMachine,
  type SimulateMachineOptions,
  type SimulateMachineResult,
  SimulationFailure,
} from '@flotilla/simulator';
export { MemoryNetwork } from '@flotilla/transport/memory';
