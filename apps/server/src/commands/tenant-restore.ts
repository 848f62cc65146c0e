import { randomBytes } from 'node:crypto';
import { resolve } from 'node:path';
import type { FlotillaClient } from '@flotilla/client';
import { aborted } from '@flotilla/errors/internal';
import { type ChosenPoint, TenantBackup } from '@flotilla/node/internal/server';
import { databaseOf, notInBackup, publicKeyOf, recordsPrefixOf, tenantName } from '@flotilla/tenants/internal';
import type { Command } from 'commander';
import { byPointText, openSource, pointJson, pointLines, type PointOptions, timeText } from '../backup/backup-point.js';
import { PLACE_HELP, withPointOptions, withUndoOption } from '../backup/restore-flags.js';
import { loadHistoryReader } from '../backup/history-reader.js';
import { migratedLines, warnOfMigrations } from '../backup/migration-warning.js';
import { marksOfRuns, RestoreJournal, type RestoreRun, type UnfinishedRestore } from '../backup/restore-journal.js';
import { planRestore, type RestorePlan, type RestoreSource } from '../backup/restore-plan.js';
import { restoreTenants } from '../backup/restore-tenants.js';
import { temporaryFolderFor } from '../backup/temporary-folder.js';
import { continuedSelection, selectionOf, type SelectionOptions } from '../backup/tenant-selection.js';
import { prepareUndo, undoCommand, undoJson, undoLines, type UndoOptions } from '../backup/undo-point.js';
import { interruption } from '../cli/connection.js';
import { listOf, wholeNumber } from '../cli/flag-values.js';
import { ExitCode, exitCodeOf, NotFound } from '../errors/exit-code.js';
import { tenantsText } from '../output/numbers.js';
import { confirmed, errorLine, printResult, warn } from '../output/print.js';
import { progressCounter } from '../output/progress.js';
import { subcommand, type TenantOptions, withTenants } from './tenant-options.js';

/** A line for people names at most so many tenants. */
const NAMED_MAX = 5;

interface RestoreOptions extends TenantOptions, PointOptions, SelectionOptions, UndoOptions {
  readonly onlyExisting?: boolean;
  readonly restart?: boolean;
}

/** What has become of the tenants of a plan. */
interface Outcome {
  restored: number;
  readonly failed: { readonly key: string | null; readonly code: string; readonly message: string }[];
  readonly warnings: string[];
}

/** `flotilla tenant restore`: takes many tenants back to one backup. */
export function tenantRestoreCommand(): Command {
  return withUndoOption(
    withPointOptions(subcommand('restore', 'take a list of tenants, some groups or a whole database back to a backup'))
      .argument('<backup>', `a file of flotilla backup, or ${PLACE_HELP}`)
      .argument('[keys...]', 'the keys of the tenants')
      .option('--keys-from <file>', 'a file with one key in each line, such as the output of tenant list')
      .option('--group <id...>', 'the tenants of these groups, such as those of a canary', listOf(wholeNumber(1)))
      .option('--all', 'all tenants of the database')
      .option('--restored-by <id>', 'the tenants that one run of this command has replaced, to undo it')
      .option('--only-existing', 'do not bring back tenants that were removed since the backup')
      .option('--restart', 'begin anew, instead of continuing the same restore after an interruption')
      .option('--yes', 'do it; without it, show the plan and ask'),
  ).action((location: string, keys: readonly string[], options: RestoreOptions) =>
    withTenants(options, (client, database) => restore(client, database, { location, keys }, options)),
  );
}

async function restore(
  client: FlotillaClient,
  database: string,
  { location, keys }: { readonly location: string; readonly keys: readonly string[] },
  options: RestoreOptions,
): Promise<void> {
  const typed = await selectionOf(client, database, keys, options);
  const journal = new RestoreJournal(client, database, typed.identity);
  const last = options.restart === true ? undefined : await journal.unfinished();
  const request = JSON.stringify([location, options.at, options.cluster]);
  const from = await sourceFor(location, options, client, last?.request === request ? last : undefined);
  const signal = interruption();
  using folder = temporaryFolderFor(from);
  const scratch = folder.path();
  const backup = new TenantBackup(from, { signal });
  const contents = await backup.contents([recordsPrefixOf(database)]);
  const { clusterId: cluster, time: timeMs } = contents.head;
  const continued = last?.cluster === cluster && last.timeMs === timeMs ? last : undefined;
  const selection = continuedSelection(typed, continued);
  const source = { client, database, backup, contents, scratch, signal, historyInFile: await loadHistoryReader() };
  const earlierRuns = continued?.runs ?? [];
  const marks = await marksOfRuns(
    client,
    database,
    earlierRuns.map(({ id }) => id),
  );
  const plan = await planRestore(source, selection, { onlyExisting: options.onlyExisting === true, marks });
  if (keys.length > 0 && plan.notInBackup[0] !== undefined) throw notInBackup(backup.name, plan.notInBackup[0]);
  if (plan.keys.length + plan.restoredBefore === 0)
    throw new NotFound(`${backup.name} has none of these tenants; see flotilla backup extract`);

  const say = (text: string): void => {
    if (options.json !== true) errorLine(text);
  };
  for (const text of planLines(plan, continued)) say(`flotilla: ${text}`);
  warnOfMigrations(plan.migrations);
  const question = `Restore ${tenantsText(plan.keys.length)} of ${database}${byPointText(from) || ` as of ${timeText(timeMs)}`}?`;
  if (!(await confirmed(question, options))) return;
  // The tenants that are left have been written since the point of an earlier run.
  const undo = plan.keys.length === 0 ? { point: undefined } : await prepareUndo(client, options, signal);
  if (undo === undefined) return;
  const run = { id: randomBytes(6).toString('hex'), undo };
  const commandOf = (each: RestoreRun): string | undefined =>
    undoCommand(each.undo, options, (to) => [
      'tenant',
      'restore',
      to,
      '--database',
      database,
      '--restored-by',
      each.id,
    ]);
  const again = new Set(plan.again);
  const earlierCommands = earlierRuns
    .filter(({ id }) =>
      [...contents.tenants.keys()].some(
        (key) => databaseOf(key) === database && marks.get(key)?.run === id && !again.has(key),
      ),
    )
    .flatMap((each) => commandOf(each) ?? []);
  await journal.begin({ request, cluster, timeMs, vshards: selection.vshards, runs: [...earlierRuns, run] });
  const outcome: Outcome = { restored: 0, failed: [], warnings: [] };
  const linesToUndo = (): string[] => [
    ...undoLines(outcome.restored === 0 ? undefined : commandOf(run)),
    ...earlierCommands.map((command) => `To undo an earlier run of it: ${command}`),
  ];
  try {
    await carryOut(source, plan, outcome, options, (key, migrations) =>
      journal.noteRestored(key, { run: run.id, migrations }),
    );
    if (outcome.restored === plan.keys.length) await journal.end();
    else if (signal.aborted) throw aborted('the restore was interrupted', { outcome: 'definite' });
  } catch (error) {
    say(`flotilla: ${progressText(plan, outcome)}. Run the same command again to go on`);
    for (const text of linesToUndo()) say(text);
    throw error;
  }
  const { restoredBefore, migrations } = plan;
  const notInTheBackup = plan.notInBackup.map((key) => publicKeyOf(key));
  printResult(
    options,
    {
      database,
      backupAtMs: timeMs,
      ...outcome,
      restoredBefore,
      notInBackup: notInTheBackup,
      migrations,
      ...pointJson(from),
      ...undoJson(undo, commandOf(run)),
      earlierUndoCommands: earlierCommands,
    },
    [
      ...pointLines(from),
      `${progressText(plan, outcome)}, as of ${timeText(timeMs)}`,
      ...(outcome.failed.length === 0 ? [] : ['Once the cause is mended, the same command restores the others']),
      ...migratedLines(outcome.restored === 0 ? [] : migrations),
      ...linesToUndo(),
    ],
  );
}

/** @param same The unfinished restore that was typed in the same way, whose point is taken */
async function sourceFor(
  location: string,
  options: RestoreOptions,
  client: FlotillaClient,
  same: UnfinishedRestore | undefined,
): Promise<string | ChosenPoint> {
  const source = await openSource(location, options, client);
  if (typeof source === 'string') return resolve(source);
  if (same === undefined || source.facts.timeMs === same.timeMs) return source;
  return await openSource(location, { ...options, at: timeText(same.timeMs), cluster: same.cluster }, client);
}

async function carryOut(
  source: RestoreSource,
  plan: RestorePlan,
  outcome: Outcome,
  { json }: RestoreOptions,
  noteRestored: (key: string, migrations: readonly string[]) => Promise<void>,
): Promise<void> {
  using counter = progressCounter(json !== true);
  const tell = (text: string): void => {
    counter.clear();
    if (json !== true) warn(text);
  };
  await restoreTenants(source, plan, {
    async restored(key, { warning, migrations }) {
      outcome.restored++;
      if (warning !== undefined) {
        outcome.warnings.push(warning);
        tell(warning);
      }
      counter.show(progressText(plan, outcome));
      await noteRestored(
        key,
        migrations.map(({ id }) => id),
      );
    },
    failed(key, error) {
      outcome.failed.push({ key: publicKeyOf(key), code: error.code, message: error.message });
      tell(`${tenantName(key)} ${error.outcome === 'unknown' ? 'may not be' : 'was not'} restored: ${error.message}`);
      const code = exitCodeOf(error);
      // The code for wrong usage would say that nothing was done.
      process.exitCode = code === ExitCode.usage ? ExitCode.failure : code;
    },
  });
}

function progressText({ keys, restoredBefore }: RestorePlan, { restored }: Outcome): string {
  return `restored ${restoredBefore + restored} of ${tenantsText(restoredBefore + keys.length)}`;
}

function planLines(
  { keys, created, again, notInBackup: absent, restoredBefore }: RestorePlan,
  continued: UnfinishedRestore | undefined,
): string[] {
  const lines = [`${tenantsText(keys.length)} will be as in the backup, without any later change: ${namesOf(keys)}`];
  if (continued !== undefined) {
    const before = `it has restored ${tenantsText(restoredBefore)}, which stay as they are now`;
    lines.unshift(`continuing the restore to ${timeText(continued.timeMs)}: ${before}. --restart begins anew`);
  }
  if (again.length > 0)
    lines.push(`restored once more, since a migration ran on them that the cluster no longer has: ${namesOf(again)}`);
  if (created.size > 0)
    lines.push(
      `the cluster no longer has ${created.size} of them; --only-existing leaves these out: ${namesOf([...created])}`,
    );
  if (absent.length > 0) lines.push(`not in the backup, and left as they are: ${namesOf(absent)}`);
  return lines;
}

function namesOf(keys: readonly string[]): string {
  const named = keys.slice(0, NAMED_MAX).map((key) => publicKeyOf(key) ?? '(no key)');
  return `${named.join(', ') || 'none'}${keys.length > NAMED_MAX ? ` and ${keys.length - NAMED_MAX} more` : ''}`;
}
