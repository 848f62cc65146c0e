import { createReadStream } from 'node:fs';
import { access, constants, stat } from 'node:fs/promises';
import { Readable } from 'node:stream';
import type { ImportCounts, ImportSource } from '@flotilla/client';
import { isFlotillaError } from '@flotilla/errors';
import { openError, unusable } from '@flotilla/node/internal';
import type { Command } from 'commander';
import { keyspaceCommand, type KeyspaceOptions } from '../cli/command-options.js';
import { interruption } from '../cli/connection.js';
import { ExitCode, WithExitCode } from '../errors/exit-code.js';
import { keysText } from '../output/numbers.js';
import { printResult } from '../output/print.js';
import { progressCounter } from '../output/progress.js';
import { withWriter } from './kv-lock.js';

const STDIN_PATH = /^(-|\/dev\/stdin)$/;

/** `flotilla kv import [FILE]`: writes the keys of an export, of hand-written lines, or of etcd. */
export function kvImportCommand(): Command {
  return keyspaceCommand('import', "write keys from JSON lines, or from the output of etcdctl get --prefix '' -w json")
    .argument(
      '[file]',
      'checked whole before the first write (default: standard input, which is written as it arrives)',
    )
    .addHelpText(
      'after',
      `
A line reads: {"key":"a","value":"text or any JSON","expiresAt":"2030-01-31T12:00:00Z"}
Bytes go into keyBase64 and valueBase64. Existing keys are replaced.
Keys that have expired or have a lease are skipped.
The effects of imported instances wait for flotilla machine resume-effects.`,
    )
    .action(async (path: string | undefined, options: KeyspaceOptions) => {
      const source = await sourceOf(path ?? '-');
      const counts = await withWriter(options, async (client, underLock) => {
        using counter = progressCounter(options.json !== true);
        const onProgress = (now: ImportCounts): void => counter.show(summaryText(now));
        return await client.importLines(source, { signal: interruption(), onProgress, ...underLock });
      })
        .catch((error: unknown) => {
          // The code of a bad line would say that nothing was done.
          const isPartial = isFlotillaError(error) && error.outcome === 'unknown';
          throw isPartial ? new WithExitCode(error, ExitCode.outcomeUnknown) : error;
        })
        .finally(() => {
          // A pipe that is still open would keep the process alive.
          if (source instanceof Readable) source.destroy();
        });
      printResult(options, counts, [summaryText(counts)]);
    });
}

async function sourceOf(path: string): Promise<ImportSource> {
  if (STDIN_PATH.test(path)) {
    if (!process.stdin.isTTY) return process.stdin;
    throw unusable('read', 'standard input', 'it is a terminal. Pipe lines into it, or give the name of a file');
  }
  const found = await access(path, constants.R_OK)
    .then(() => stat(path))
    .catch((error: unknown) => {
      throw openError('read', path, error);
    });
  if (found.isDirectory()) throw unusable('read', path, 'it is a folder. Give the name of a file');
  return found.isFile() ? () => createReadStream(path) : createReadStream(path);
}

function summaryText({ imported, expired, leased }: ImportCounts): string {
  return [
    `imported ${keysText(imported)}`,
    ...(expired === 0 ? [] : [`skipped ${expired} expired`]),
    ...(leased === 0 ? [] : [`skipped ${leased} with a lease`]),
  ].join(', ');
}
