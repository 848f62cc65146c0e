// The name of a typed machine is part of the key of each instance. Under another name it would start empty.
import { invalidConfig, shown } from '@flotilla/errors/internal';
import { DEFAULT_MACHINE, DIRECTORY_KEYSPACE, RECORD_PREFIXES } from '@flotilla/protocol/internal';
import type { DeployedMachine } from './deploy-member.js';
import type { DeployRecord } from './deploy-record.js';
import type { Examiner } from './release-check.js';

/** Refuses the first deploy of a typed machine if the program lacks a similar machine that has instances. */
export function renameCheck({ machine, definition, node, signal }: DeployedMachine): Examiner {
  const commands = Object.keys(definition.commands);
  const prefix = RECORD_PREFIXES.typed.deploys;
  const isAlike = ({ commands: others = [], members }: DeployRecord): boolean => {
    const shared = others.filter((name) => commands.includes(name)).length;
    // Members may run different machines for good. A member that has never run the other must match it exactly.
    return node.nodeId in members
      ? 2 * shared > Math.min(commands.length, others.length)
      : shared === Math.max(commands.length, others.length);
  };
  return {
    recorded: { commands },
    async examine({ client, record, machines }) {
      if (record !== undefined) return;
      const hasInstances = async (name: string): Promise<boolean> =>
        (await client.machine(name).list({ limit: 1, signal }).page()).items.length > 0;
      for await (const pair of client.scan({ prefix }, { keyspace: DIRECTORY_KEYSPACE, signal })) {
        const name = pair.keyText().slice(prefix.length);
        // `MachineTable` guards the name `default`.
        if (machines.includes(name) || name === DEFAULT_MACHINE || !isAlike(pair.json())) continue;
        if (!(await hasInstances(name)) || (await hasInstances(machine))) continue;
        const reason =
          `the machine ${shown(machine)} is new, and has commands of ${shown(name)}, which this program lacks. Instances ` +
          `do not move to a new name, so it would start empty. To keep them, name it ${shown(name)} again. If it is ` +
          'meant to start empty, deploy both machines once, or first remove the old instances';
        throw invalidConfig('machines', reason);
      }
    },
  };
}
