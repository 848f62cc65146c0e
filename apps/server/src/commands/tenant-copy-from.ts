import { resolve } from 'node:path';
import { callerPartsOf } from '@flotilla/client/internal/machine';
import { isFlotillaError } from '@flotilla/errors';
import type { PendingMigration } from '@flotilla/machine';
import { jsonFormOf } from '@flotilla/machine-format/internal';
import { printable } from '@flotilla/node/internal';
import { copyFileToTenant } from '@flotilla/node/internal/server';
import { checkTenantKey, factsOfTenant, tenantName } from '@flotilla/tenants/internal';
import type { Command } from 'commander';
import {
  byPointText,
  openSource,
  pointJson,
  pointLines,
  type PointOptions,
  withPointProgress,
} from '../backup/backup-point.js';
import { PLACE_HELP, withPointOptions, withUndoOption } from '../backup/restore-flags.js';
import { loadHistoryReader } from '../backup/history-reader.js';
import { migratedLines, warnOfMigrations } from '../backup/migration-warning.js';
import { temporaryFolderFor } from '../backup/temporary-folder.js';
import { prepareUndo, type Undo, undoCommand, undoJson, undoLines, type UndoOptions } from '../backup/undo-point.js';
import { interruption } from '../cli/connection.js';
import { wholeNumber } from '../cli/flag-values.js';
import { confirmed, errorLine, printResult, warn } from '../output/print.js';
import { keyWords } from '../output/shell-words.js';
import { restoreLines } from './machine-text.js';
import { KEY_HELP, subcommand, type TenantOptions, withTenants } from './tenant-options.js';

interface CopyFromOptions extends TenantOptions, PointOptions, UndoOptions {
  readonly baseline: number;
  readonly sourceKey?: string;
}

/** `flotilla tenant copy-from`: creates or replaces one tenant. */
export function copyFromCommand(): Command {
  const command = subcommand('copy-from', 'create a tenant from a SQLite file or a backup, or replace it in one step');
  return withUndoOption(
    withPointOptions(command)
      .argument('<file>', `a database that no program has open, a file of flotilla backup, or ${PLACE_HELP}`)
      .argument('[key]', KEY_HELP)
      .option(
        '--baseline <n>',
        'how many of the first migrations it has, if no tool has noted that in it',
        wholeNumber(0),
        0,
      )
      .option('--source-key <key>', 'the tenant to take from a backup, if it has another key there')
      .option('--yes', 'replace a tenant that exists; without it, ask'),
  ).action(copyFrom);
}

function copyFrom(file: string, given: string | undefined, options: CopyFromOptions): Promise<void> {
  return withTenants(options, async (client, database, totals) => {
    const [key, signal] = [checkTenantKey(given, database), interruption()];
    const source = await openSource(file, options, client);
    const from = typeof source === 'string' ? resolve(source) : source;
    const commandFor = (undo: Undo): string | undefined =>
      undoCommand(undo, options, (to) => [
        'tenant',
        'copy-from',
        to,
        '--database',
        database,
        ...keyWords(given === undefined ? [] : [given]),
      ]);
    let migrations: readonly PendingMigration[] = [];
    let [replaced, undo]: [boolean, Undo] = [false, { point: undefined }];
    const mayReplace = async (pending: readonly PendingMigration[]): Promise<boolean> => {
      warnOfMigrations((migrations = pending));
      replaced = (await factsOfTenant(client, key)) !== undefined;
      if (!replaced) return true;
      if (!(await confirmed(`Replace ${tenantName(key)}${byPointText(from)}?`, options))) return false;
      const prepared = await prepareUndo(client, options, signal);
      undo = prepared ?? undo;
      return prepared !== undefined;
    };
    const { baseline, sourceKey } = options;
    using folder = temporaryFolderFor(from);
    const how = { from, baseline, sourceKey, scratch: folder.path, historyInFile: await loadHistoryReader() };
    const copied = await withPointProgress(from, options, (onProgress, clearProgress) =>
      copyFileToTenant(
        callerPartsOf(client),
        key,
        {
          ...how,
          onProgress,
          // `mayReplace` takes it, since the operator may go on without one.
          pointTaker: undefined,
          setsTimers: totals?.setsTimers === true,
          mayReplace(pending) {
            clearProgress();
            return mayReplace(pending);
          },
        },
        { signal },
      ),
    ).catch((error: unknown) => {
      if (isFlotillaError(error) && error.outcome === 'unknown' && options.json !== true)
        for (const text of undoLines(commandFor(undo))) errorLine(text);
      throw error;
    });
    if (copied === undefined) return;
    const { bytes, warning, report } = copied;
    if (warning !== undefined) warn(printable(warning));
    printResult(
      options,
      {
        file,
        key: given ?? null,
        bytes,
        replaced,
        warning,
        ...(migrations.length > 0 && { migrations }),
        ...(report && { restored: jsonFormOf(report) }),
        ...pointJson(from),
        ...undoJson(undo, commandFor(undo)),
      },
      [
        ...pointLines(from),
        `${replaced ? 'replaced' : 'created'} ${tenantName(key)}`,
        ...(report === undefined ? [] : restoreLines(report)),
        ...migratedLines(migrations),
        ...undoLines(commandFor(undo)),
      ],
    );
  });
}
