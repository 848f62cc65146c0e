export {
  type AnyMachine,
  type ArgumentSchemas,
  type CommandContext,
  defineMachine,
  type EffectContext,
  type EffectOptions,
  type Machine,
  type MachineDefinition,
  type QueryContext,
  type Receiver,
  type StandIns,
  type StateOf,
} from './define-machine.js';
export type {
  FailedTimer,
  Failure,
  Instance,
  InstanceOptions,
  InstanceReport,
  Instances,
  ListInstancesOptions,
  ListWorkOptions,
  OpenTelemetry,
  OutboxItem,
  ScheduledCommand,
  WorkItem,
} from '@flotilla/client';
export type { Member, MemberOfMachines } from './member.js';
export type { Machines } from './named-machines.js';
export type { TimerFailure } from './timers/timer-failure.js';
