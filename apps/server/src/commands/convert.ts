import { printable } from '@flotilla/node/internal';
import { Command } from 'commander';
import { interruption } from '../cli/connection.js';
import { byteSize } from '../output/numbers.js';
import { printResult, warn } from '../output/print.js';

interface ConvertOptions {
  readonly to: string;
  readonly withoutMajority?: true;
  readonly json?: true;
}

/** `flotilla convert`: the single database of releases 0.6 to 0.11 as a file that a tenant imports. */
export function convertCommand(): Command {
  return new Command('convert')
    .description('write a stopped single SQLite database to a file that a tenant can import; it changes no source')
    .argument('<folder...>', 'the data folders of a majority of its members, or one file that its copyTo wrote')
    .requiredOption('--to <file>', 'the SQLite file to write; it must not exist')
    .option('--without-majority', 'accept fewer folders if the others are lost; acknowledged commands may be missing')
    .option('--json', 'print JSON')
    .action(async (sources: readonly string[], options: ConvertOptions) => {
      // The engine of SQLite is large, and the help loads all commands.
      const { convertSingleDatabase } = await import('@flotilla/sqlite/internal');
      const { to: file, withoutMajority = false } = options;
      const result = await convertSingleDatabase(sources, { to: file, withoutMajority, signal: interruption() });
      if (options.json !== true) for (const warning of result.warnings) warn(printable(warning));
      printResult(options, { file, ...result }, [`${file}: ${byteSize(result.bytes)}, from ${result.source}`]);
    });
}
