import { inspect } from 'node:util';
import { type InstanceReport, NO_KEY } from '@flotilla/client';
import { jsonFormOf } from '@flotilla/machine-format/internal';
import { printable } from '@flotilla/node/internal';
import type { Command } from 'commander';
import { clusterCommand, commandGroup, type ConnectionOptions } from '../cli/command-options.js';
import { withClient } from '../cli/connection.js';
import { NotFound } from '../errors/exit-code.js';
import { json, line } from '../output/print.js';
import { listingCommands } from './machine-listing.js';
import { machineRestoreCommand } from './machine-restore.js';
import { callText, itemText, MACHINE_HELP, WHOLE } from './machine-text.js';
import { workCommands } from './machine-work.js';
import { migrateAll } from './migrate-all.js';
import { resumeEffectsCommand } from './resume-effects.js';

/** `flotilla machine`: the instances of typed machines. It needs none of their code. */
export function machineCommand(): Command {
  return commandGroup(
    'machine',
    'inspect, search, migrate and restore typed machines, and retry or drop their timers, effects and messages',
    [
      ...listingCommands(),
      showCommand(),
      migrateCommand(),
      machineRestoreCommand(),
      ...workCommands(),
      resumeEffectsCommand(),
    ],
  );
}

function showCommand(): Command {
  return clusterCommand(
    'show',
    'print the state of an instance, and its timers, effects and messages that wait or failed',
  )
    .argument('<machine>', MACHINE_HELP)
    .argument('[key]', 'the key of the instance, if it has one')
    .action(async (machine: string, key: string | undefined, options: ConnectionOptions) => {
      const report = await withClient(options, (client) => client.machine(machine).show(key ?? NO_KEY));
      if (report === undefined) {
        const which = key === undefined ? 'without a key' : `"${key}"`;
        throw new NotFound(`the machine "${machine}" has no instance ${which}; see flotilla machine list`);
      }
      if (options.json === true) json(jsonFormOf({ machine, key, ...report }));
      else printReport(report);
    });
}

function migrateCommand(): Command {
  return clusterCommand('migrate', 'store all instances in the newest version, so that earlier ones can leave the code')
    .argument('<machine>', MACHINE_HELP)
    .action((machine: string, options: ConnectionOptions) =>
      withClient(options, (client) => migrateAll(client.machine(machine), 'instances', options)),
    );
}

function printReport(report: InstanceReport<object>): void {
  const { state, version, changedAtMs, timerCount, timers, failedTimers, outbox, outboxFailures } = report;
  line(
    `version ${version}, changed at ${new Date(changedAtMs).toJSON()}, ${timerCount} ${timerCount === 1 ? 'timer' : 'timers'}`,
  );
  // That of a tenant is always empty, which would look as if its rows were gone.
  if (inspect(state) === '{}') line('no state in memory');
  else for (const text of inspect(state, WHOLE).split('\n')) line(text);
  for (const timer of timers)
    line(
      `${timer.atMs === 0 ? 'at once' : new Date(timer.atMs).toJSON()}  timer ${printable(timer.id)}: ${callText(timer)}`,
    );
  if (timerCount > timers.length) line(`and ${timerCount - timers.length} later timers`);
  for (const { failedAtMs, error, ...timer } of failedTimers) {
    line(
      `${new Date(failedAtMs).toJSON()}  timer ${printable(timer.id)}: ${callText(timer)} failed: ${printable(`${error.name}: ${error.message}`)}`,
    );
  }
  for (const item of outbox) line(itemText(item, item.parked === true ? 'parked' : 'waiting'));
  for (const item of outboxFailures) line(itemText(item, 'failed'));
}
