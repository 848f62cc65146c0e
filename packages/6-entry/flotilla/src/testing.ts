/**
 * Whole clusters inside a test, and a simulator that runs your machine under faults.
 *
 * @module
 */
export * from '@flotilla/testing';
export { type Prng, VirtualWorld } from '@flotilla/runtime/virtual';
export {
  simulateMachine,
  type SimulateMachineOptions,
  type SimulateMachineResult,
  type SimulateMachinesOptions,
  SimulationFailure,
} from '@flotilla/simulator';
export { MemoryNetwork } from '@flotilla/transport/memory';
export type {
  PauseOptions,
  VirtualRuntime,
  VirtualRuntimeOptions,
  VirtualWorldOptions,
} from '@flotilla/runtime/virtual';
export type {
  Calls,
  CallsOfAll,
  Invariants,
  InvariantsOfAll,
  StandInsOfAll,
  Testable,
} from '@flotilla/simulator/internal';
export type { ByteMachineFactory } from '@flotilla/testing/internal';
export type { ListenOptions } from '@flotilla/transport/internal';
export type {
  Delay,
  InjectedFaults,
  LinkLoss,
  MemoryNetworkOptions,
  MemoryTransport,
  MemoryTransportOptions,
  MessageSocket,
  MessageSocketEvents,
  NetworkEffect,
  RandomSource,
} from '@flotilla/transport/memory';
export type { ChannelEvents, DialOptions, MessageChannel, MessageChannels } from '@flotilla/transport/multiplex';
