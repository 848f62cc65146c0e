export {
  type AnyMachine,
  type CommandContext,
  defineMachine,
  type Machine,
  type MachineDefinition,
  type StateOf,
} from './define-machine.js';
export type { Instance, InstanceOptions, Instances } from './instances.js';
export type { Member } from './member.js';
