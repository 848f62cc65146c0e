export type { CommandContext, EffectContext, EffectOptions, QueryContext, Receiver } from './contexts.js';
export { defineMachine } from './define-machine.js';
export type {
  AnyMachine,
  ArgumentSchemas,
  Indexes,
  Machine,
  MachineDefinition,
  StandIns,
  StateOf,
} from './machine-types.js';
export type {
  CommandOptions,
  FailedTimer,
  Failure,
  IndexPart,
  IndexValue,
  Instance,
  InstanceOptions,
  InstanceReport,
  Instances,
  Listed,
  Listing,
  ListInstancesOptions,
  ListWorkOptions,
  MigrateAllOptions,
  MigrationProgress,
  OpenTelemetry,
  OutboxItem,
  Page,
  RetryWorkOptions,
  Search,
  PageOptions,
  ScheduledCommand,
  SearchOptions,
  WorkItem,
} from '@flotilla/client';
export type { Member, MemberOfMachines } from './member.js';
export type { Machines } from './named-machines.js';
export type { PlainData } from './plain-data.js';
export type { TimerFailure } from './timers/timer-failure.js';
export type {
  CopyFromOptions,
  CopyToOptions,
  PendingMigration,
  RestoreReport,
  TenantCopies,
} from './databases/tenant-copies.js';
export { type InstanceKey, NO_KEY } from '@flotilla/protocol';
