import { systemRuntime } from '@flotilla/runtime/system';
import { runFunction } from '@flotilla/sqlite-engine/internal';
import type { OpenDatabase } from '../connection/open-database.js';
import { LegacyLog } from '../legacy/legacy-log.js';
import type { Change } from '../replica/entry.js';
import { FullTextChanges } from '../runtimes/full-text-changes.js';
import { type OtherRuntimes, SAME_RUNTIMES } from '../runtimes/other-runtimes.js';
import type { Database } from '../../sqlite-api.js';
import { type CommandLog, DigestLog } from './command-log.js';
import { WriteRecorder } from './write-recorder.js';

/** A batch takes no further command after this time or size, since each replica applies it in one step. */
const BATCH_MS = 10;
const BATCH_BYTES = 1_048_576;

/** A change that was computed and undone, and what its callers get if it is applied. */
export interface Trial<Result> {
  readonly change: Change;
  readonly result: Result;
}

interface Runnable {
  readonly run: (db: Database) => unknown;
  /** Lets it note that a migration has run. */
  readonly isMigration?: boolean;
}

/** Of the commands that have run, in order. */
export type Results<Call> = ReadonlyMap<Call, PromiseSettledResult<unknown>>;

/** The trial of some commands. */
export interface Batch<Call> extends Trial<Results<Call>> {
  /** Those that have written, in the order of the commands of the change. */
  readonly writers: readonly Call[];
}

/**
 * Runs the first commands of a queue, each on the result of the one before, and then undoes them all.
 *
 * @throws {FlotillaError} StorageFailed, which is never the result of a command
 */
export function tryCommands<Call extends Runnable>(
  database: OpenDatabase,
  calls: Iterable<Call>,
  others: OtherRuntimes = SAME_RUNTIMES,
): Batch<Call> {
  if (database.writer.hasDigests) {
    const { commands, ...batch } = tryBatch(database, calls, others, () => new DigestLog(others.needFloatTexts));
    return { change: { kind: 'commands', commands }, ...batch };
  }
  const { commands, ...batch } = tryBatch(database, calls, others, () => new LegacyLog());
  return { change: { kind: 'legacy', commands }, ...batch };
}

function tryBatch<Call extends Runnable, Recorded>(
  database: OpenDatabase,
  calls: Iterable<Call>,
  others: OtherRuntimes,
  newLog: () => CommandLog<Recorded>,
): Omit<Batch<Call>, 'change'> & { readonly commands: Recorded[] } {
  const { writer } = database;
  const result = new Map<Call, PromiseSettledResult<unknown>>();
  const writers: Call[] = [];
  const commands: Recorded[] = [];
  const endsAt = systemRuntime.now() + BATCH_MS;
  let bytes = 0;
  writer.asTrial(() => {
    for (const call of calls) {
      const log = newLog();
      try {
        const recorder = new WriteRecorder(database, log, { isMigration: call.isMigration === true, others });
        const value = writer.asCommand(() => {
          using fullText = others.needFloatTexts ? new FullTextChanges(database.connection) : undefined;
          const returned = runFunction(database, call.run, recorder);
          if (fullText?.areReadable === true) log.fullTextDigest = fullText.digest();
          return returned;
        });
        result.set(call, { status: 'fulfilled', value });
        const { recorded } = log;
        if (recorded !== undefined) {
          commands.push(recorded);
          writers.push(call);
        }
        bytes += log.bytes;
      } catch (reason) {
        result.set(call, { status: 'rejected', reason });
      }
      if (bytes >= BATCH_BYTES || systemRuntime.now() >= endsAt) break;
    }
  });
  return { commands, result, writers };
}
