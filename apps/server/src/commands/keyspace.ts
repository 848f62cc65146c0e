import type { Command } from 'commander';
import { clusterCommand, commandGroup, type ConnectionOptions, givenTimeout } from '../cli/command-options.js';
import { interruption, withClient } from '../cli/connection.js';
import { keyspaceName } from '../cli/keyspace-values.js';
import { NotFound } from '../errors/exit-code.js';
import { confirmed, json, line, printResult } from '../output/print.js';
import { printTable } from '../output/table.js';

interface DropOptions extends ConnectionOptions {
  readonly yes?: boolean;
}

/** `flotilla keyspace`: named keyspaces. The first write with `--keyspace NAME` creates one. */
export function keyspaceGroupCommand(): Command {
  return commandGroup('keyspace', 'list, isolate and drop named keyspaces', [
    listCommand(),
    isolateCommand(),
    dropCommand(),
  ]).addHelpText('after', '\nThe first write creates a keyspace: flotilla kv put --keyspace orders order/1 open');
}

function listCommand(): Command {
  return clusterCommand('list', 'list named keyspaces, with their group and number of keys').action(
    async (options: ConnectionOptions) => {
      const keyspaces = await withClient(options, (client) => client.keyspaces.list());
      const rows = keyspaces.map(({ name, group, keyCount }) => [{ text: name }, group, keyCount]);
      if (options.json === true) json({ keyspaces });
      else if (rows.length === 0) line('no named keyspaces; the first write with --keyspace NAME creates one');
      else printTable(['NAME', 'GROUP', 'KEYS'], rows);
    },
  );
}

function isolateCommand(): Command {
  return clusterCommand('isolate', 'give a named keyspace a group of its own; waits until that serves')
    .argument('<name>', 'as keyspace list shows it', keyspaceName)
    .action(async (name: string, options: ConnectionOptions, command: Command) => {
      const group = await withClient(options, async (client) => {
        const { revisions } = await client.keyspace(name).range('any', { keysOnly: true });
        if (revisions.length === 0) throw new NotFound(`the keyspace "${name}" does not exist`);
        return client.keyspaces.isolate(name, givenTimeout(command));
      });
      printResult(options, { name, group }, [`"${name}" has group ${group} to itself`]);
    });
}

function dropCommand(): Command {
  return clusterCommand('drop', 'delete a named keyspace with all its keys; ends its watches and locks')
    .argument('<name>', 'as keyspace list shows it', keyspaceName)
    .option('--yes', 'do not ask')
    .action(async (name: string, options: DropOptions) => {
      await withClient(options, async (client) => {
        const missing = new NotFound(`the keyspace "${name}" does not exist`);
        const { count, revisions } = await client.keyspace(name).range({ prefix: '' }, { countOnly: true });
        if (revisions.length === 0) throw missing;
        const keys = `${count} ${count === 1 ? 'key' : 'keys'}`;
        if (!(await confirmed(`Drop the keyspace "${name}" with its ${keys}?`, options))) {
          if (options.json === true) json({ name, dropped: false, keyCount: count });
          return;
        }
        if (!(await client.keyspaces.drop(name, { signal: interruption() }))) throw missing;
        printResult(options, { name, dropped: true, keyCount: count }, [`dropped "${name}" with its ${keys}`]);
      });
    });
}
