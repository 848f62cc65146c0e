// A member with tenants. It takes the arguments and the settings of `flotilla serve`, and ends as that does.
import { readFileSync } from 'node:fs';
import type { FlotillaError } from '@flotilla/errors';
import { replicateSqlite } from '@flotilla/sqlite';
import { commands, migrations, queries } from './tenant-code.js';

/** The settings that `replicateSqlite` needs, or names in another way. */
interface Settings {
  readonly listen: readonly string[];
  readonly numGroups: number;
  readonly dataFolder: string;
  readonly compactionEntries: number;
  readonly compactionBytes: number;
  readonly joinRetryMaxBackoffMs: number;
}

const { dataFolder, compactionEntries, compactionBytes, joinRetryMaxBackoffMs, ...others } = JSON.parse(
  readFileSync(process.argv.at(-1) ?? '', 'utf8'),
) as Settings;

function exitWith({ message }: FlotillaError): never {
  process.stderr.write(`flotilla: ${message}\n`);
  process.exit(1);
}

const starting = replicateSqlite({
  ...others,
  migrations,
  commands,
  queries,
  module: new URL('tenant-code.js', import.meta.url),
  folder: dataFolder,
  compaction: { entries: compactionEntries, bytes: compactionBytes },
  joinRetry: { maxBackoffMs: joinRetryMaxBackoffMs },
  // `onFailed` reports that event, unless `group.stopped` does.
  log: (line) => {
    if (!line.includes('"server.failed"')) process.stderr.write(`${line}\n`);
  },
  onFailed: (error) => {
    if (error.code !== 'GroupStopped') exitWith(error);
  },
}).catch(exitWith);
// The process must then end by itself.
process.once('SIGTERM', () => void starting.then((member) => member.stop()).catch(exitWith));
