export {
  type AnyMachine,
  type ArgumentSchemas,
  type CommandContext,
  defineMachine,
  type Machine,
  type MachineDefinition,
  type QueryContext,
  type StateOf,
} from './define-machine.js';
export type {
  FailedTimer,
  Instance,
  InstanceOptions,
  InstanceReport,
  Instances,
  ListInstancesOptions,
  ScheduledCommand,
} from '@flotilla/client';
export type { Member, MemberOfMachines } from './member.js';
export type { Machines } from './named-machines.js';
export type { TimerFailure } from './timers/timer-failure.js';
