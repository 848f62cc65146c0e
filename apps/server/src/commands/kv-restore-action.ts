// The work of `flotilla kv restore`. It needs the readers of backups, which the other kv commands must not load.
import { printable } from '@flotilla/node/internal';
import { openSource, pointJson, pointLines, type PointOptions, withPointProgress } from '../backup/backup-point.js';
import { checkScope, type KeyCounts, type KeyPlan, planKeys, restoreKeys, savedKeys } from '../backup/restore-keys.js';
import { SavedPairs } from '../backup/saved-pairs.js';
import {
  prepareUndo,
  undoCommand,
  undoJson,
  undoLines,
  type UndoOptions,
  withUndoNotice,
} from '../backup/undo-point.js';
import { interruption, withKeyspace } from '../cli/connection.js';
import { ExitCode, NotFound } from '../errors/exit-code.js';
import { keysText } from '../output/numbers.js';
import { confirmed, errorLine, printResult, warn } from '../output/print.js';
import { progressCounter } from '../output/progress.js';
import { bytesArgument, type KvOptions } from './kv-options.js';

export interface RestoreOptions extends KvOptions, PointOptions, UndoOptions {
  readonly prefix: string;
  readonly onlyMissing?: boolean;
}

export async function restore(location: string, options: RestoreOptions): Promise<void> {
  const { keyspace, onlyMissing = false } = options;
  const scope = { keyspace, prefix: Uint8Array.from(Buffer.from(bytesArgument(options.prefix, options))) };
  checkScope(scope);
  const which = `with the prefix "${options.prefix}"${keyspace === 0 ? '' : ` in the keyspace "${keyspace}"`}`;
  await withKeyspace(options, async (store, client) => {
    const [source, signal] = [await openSource(location, options, client), interruption()];
    const { pairs, backupAtMs } = await withPointProgress(source, options, async (onProgress) => {
      await using backup = await SavedPairs.open(source, { signal, onProgress });
      return await savedKeys(backup, scope);
    });
    const plan = await planKeys(store, scope, pairs, { onlyMissing, signal });
    const { changes, unchanged, skipped } = plan;
    if (pairs.size === 0 && changes.length === 0) throw new NotFound(`the backup has no keys ${which}`);
    if (pairs.size === 0) warn(printable(`the backup has no keys ${which}, so the restore deletes them all`));
    const asOf = `the keys ${which} as of ${new Date(backupAtMs).toJSON()}`;
    if (changes.length > 0) {
      const text = printable(`To get ${asOf}, this will ${countsText(plan.counts, ['create', 'replace', 'delete'])}.`);
      if (options.json !== true) errorLine(text);
      if (!(await confirmed('Restore them?', options))) return;
    }
    const undo = changes.length === 0 ? { point: undefined } : await prepareUndo(client, options, signal);
    if (undo === undefined) return;
    const command = undoCommand(undo, options, (to) => ['kv', 'restore', to, ...scopeWords(options)]);
    const counts = await withUndoNotice(command, async () => {
      using counter = progressCounter(options.json !== true);
      const onProgress = (done: number): void => counter.show(`${done} of ${keysText(changes.length)} written`);
      return await restoreKeys(store, plan, { signal, onProgress });
    });
    printResult(
      options,
      { ...counts, unchanged, skipped, backupAtMs, ...pointJson(source), ...undoJson(undo, command) },
      [
        ...pointLines(source),
        `${countsText(counts, ['created', 'replaced', 'deleted'])}; ${keysText(unchanged)} stayed the same`,
        ...skippedLines(skipped),
        ...undoLines(command),
      ],
    );
    if (counts.conflicts === 0) return;
    const at = typeof source === 'string' ? '' : ` with --at ${new Date(source.facts.timeMs).toJSON()}`;
    warn(
      `${keysText(counts.conflicts)} changed meanwhile, and stayed so. Repeat the command${at} to restore those too`,
    );
    process.exitCode = ExitCode.refused;
  });
}

/** With `=`, a value may begin with a dash. */
function scopeWords({ prefix, keyspace, base64 }: RestoreOptions): string[] {
  return [
    `--prefix=${prefix}`,
    ...(keyspace === 0 ? [] : [`--keyspace=${keyspace}`]),
    ...(base64 === true ? ['--base64'] : []),
  ];
}

function countsText(counts: KeyCounts, [create, replace, remove]: readonly [string, string, string]): string {
  return `${create} ${keysText(counts.created)}, ${replace} ${counts.replaced} and ${remove} ${counts.deleted}`;
}

function skippedLines({ leased, reserved, expired }: KeyPlan['skipped']): string[] {
  return [
    ...(leased === 0 ? [] : [`skipped ${keysText(leased)} with a lease`]),
    ...(reserved === 0 ? [] : [`skipped ${keysText(reserved)} of machines, databases, locks or elections`]),
    ...(expired === 0 ? [] : [`skipped ${keysText(expired)} whose date in the backup has passed`]),
  ];
}
