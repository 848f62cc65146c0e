import { check } from '@flotilla/errors/internal';
import { jsonFormOf } from '@flotilla/machine-format/internal';
import { printable } from '@flotilla/node/internal';
import { headKeyOf, MACHINE_NAME } from '@flotilla/protocol/internal';
import type { Command } from 'commander';
import { openSource, pointJson, pointLines, type PointOptions, withPointProgress } from '../backup/backup-point.js';
import { PLACE_HELP, withPointOptions, withUndoOption } from '../backup/restore-flags.js';
import { liveHead, restoreInstance } from '../backup/restore-instance.js';
import { savedInstance } from '../backup/saved-instance.js';
import { SavedPairs } from '../backup/saved-pairs.js';
import {
  prepareUndo,
  undoCommand,
  undoJson,
  undoLines,
  type UndoOptions,
  withUndoNotice,
} from '../backup/undo-point.js';
import { clusterCommand } from '../cli/command-options.js';
import { interruption, withClient } from '../cli/connection.js';
import { NotFound } from '../errors/exit-code.js';
import { confirmed, printResult, warn } from '../output/print.js';
import { keyWords } from '../output/shell-words.js';
import { MACHINE_HELP, restoreLines } from './machine-text.js';

/** `flotilla machine restore BACKUP MACHINE [KEY]`: takes one instance of a running cluster back to a backup. */
export function machineRestoreCommand(): Command {
  return withUndoOption(
    withPointOptions(clusterCommand('restore', 'give an instance the state and the timers that it has in a backup')),
  )
    .argument('<backup>', `a file of flotilla backup, or ${PLACE_HELP}`)
    .argument('<machine>', MACHINE_HELP)
    .argument('[key]', 'the key of the instance, if it has one')
    .option('--yes', 'replace an instance that exists; without it, ask')
    .action(restore);
}

async function restore(
  location: string,
  machine: string,
  key: string | undefined,
  options: PointOptions & UndoOptions,
): Promise<void> {
  check('machine', machine, MACHINE_NAME);
  const headKey = headKeyOf(key, machine);
  const name = `the instance ${key === undefined ? 'without a key' : `"${key}"`} of "${machine}"`;
  await withClient(options, async (client) => {
    const [source, signal] = [await openSource(location, options, client), interruption()];
    const saved = await withPointProgress(source, options, async (onProgress) => {
      await using backup = await SavedPairs.open(source, { signal, onProgress });
      return await savedInstance(backup, headKey);
    });
    if (saved === undefined) throw new NotFound(`${name} is not in the backup`);
    const target = { client, headKey, signal };
    const live = await liveHead(target);
    const [replaced, { version }] = [live !== undefined, saved.head];
    if (live !== undefined && live.version > 0 && live.version !== version)
      warn(`the backup has the state in version ${version}, not ${live.version}. The running code needs that version`);
    const question = `Replace ${name} by that of ${new Date(saved.backupAtMs).toJSON()}?`;
    if (replaced && !(await confirmed(question, options))) return;
    const undo = replaced ? await prepareUndo(client, options, signal) : { point: undefined };
    if (undo === undefined) return;
    const keys = keyWords(key === undefined ? [] : [key]);
    const command = undoCommand(undo, options, (to) => ['machine', 'restore', to, machine, ...keys]);
    const report = await withUndoNotice(command, () => restoreInstance(target, saved));
    const result = { machine, key: key ?? null, replaced, restored: jsonFormOf(report) };
    const advice = `Retry or drop the timers that are set aside: see flotilla machine work ${machine} --timers`;
    printResult(options, { ...result, ...pointJson(source), ...undoJson(undo, command) }, [
      ...pointLines(source),
      printable(`${replaced ? 'replaced' : 'created'} ${name}`),
      ...restoreLines(report),
      ...(report.setAside.length > 0 ? [advice] : []),
      ...undoLines(command),
    ]);
  });
}
