// An operator may let work run on code that has no parameter for one of its arguments, or that does not know one of
// their properties. Only what the work notes of its arguments changes, so every release can read it.
import type { StoredOutboxItem } from '@flotilla/machine-format/internal';
import type { MachineCode } from '../instance/machine-code.js';

/** This member's code for an item. */
export interface CodeOfWork {
  /** The machine of the instance that has the item. */
  readonly machine: string;
  readonly machines: { codeOf(machine: string): MachineCode | undefined };
}

/** Whether an item is a timer that was set aside, and whose whole command is still missing. */
export function lacksCommand(item: StoredOutboxItem, { machine, machines }: CodeOfWork): boolean {
  return item.awaitsCode === true && machines.codeOf(machine)?.hasInAnyVersion(item.name) !== true;
}

/**
 * The item as this member's code can run it, with its `done` and `failed`. It still needs the parameters that this
 * code has, so code with even fewer must wait for another order. Nothing changes for a function that is missing.
 */
export function forced(item: StoredOutboxItem, { machine, machines }: CodeOfWork): StoredOutboxItem {
  const { name, to, args = [], argumentsTaken = 0, takenByDone = 0, takenByFailed = 0 } = item;
  const code = machines.codeOf(machine);
  const own =
    to === undefined && item.isCommand !== true
      ? (code?.declaredByEffect(name, item.version) ?? Infinity)
      : declaredByCommand(machines.codeOf(to?.machine ?? machine), name);
  const [done, failed] = [declaredByCommand(code, item.done), declaredByCommand(code, item.failed)];
  const { deploy: _deploy, senderDeploy: _senderDeploy, ...forAnyRelease } = item;
  return {
    ...forAnyRelease,
    ...(argumentsTaken > own && { argumentsTaken: own }),
    // The note of a timer is a part of its id, which must stay for `cancel`. So the timer loses the arguments.
    ...(argumentsTaken > own && item.dueAtMs !== undefined && { args: args.slice(0, own) }),
    ...(takenByDone > done && { takenByDone: done }),
    ...(takenByFailed > failed && { takenByFailed: failed }),
  };
}

function declaredByCommand(code: MachineCode | undefined, name: string | undefined): number {
  return name !== undefined && code?.hasInAnyVersion(name) === true ? code.parametersOf(name).declared : Infinity;
}
