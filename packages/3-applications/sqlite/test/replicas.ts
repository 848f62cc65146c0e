// Replicas on real files, without a network. A test hands them their entries.
import { decode } from '@flotilla/bytes/internal';
import { temporaryFolder } from '@flotilla/fleet';
import { migrationOf, runFunction } from '@flotilla/sqlite-engine/internal';
import { onTestFinished } from 'vitest';
import { type Trial, tryCommands } from '../src/deprecated-single-database/commands/try-commands.js';
import { Migrator } from '../src/deprecated-single-database/migrations/migrator.js';
import { encodeEntry, RESULT } from '../src/deprecated-single-database/replica/entry.js';
import { SqliteMachine } from '../src/deprecated-single-database/replica/sqlite-machine.js';
import type { OtherRuntimes } from '../src/deprecated-single-database/runtimes/other-runtimes.js';
import { type Runtimes, tryRegistration } from '../src/deprecated-single-database/runtimes/registered-runtimes.js';
import type { Database } from '../src/sqlite-api.js';

export type Run<T = unknown> = (db: Database) => T;

interface ReplicaOptions {
  readonly member?: number;
  readonly startFrom?: string;
  /** Leaves it in the format of release 0.6. */
  readonly isLegacy?: boolean;
  readonly onDamage?: () => void;
  readonly onCheckpointDue?: () => void;
}

const ignore = (): void => undefined;

export async function openReplica(schema?: string, options: ReplicaOptions = {}) {
  const { member = 1, startFrom, onCheckpointDue = ignore, onDamage = ignore } = options;
  const folder = await temporaryFolder();
  const checkSource = () => Promise.resolve();
  const machine = new SqliteMachine({ startFrom, onEntry: ignore, onCheckpointDue, checkSource, onDamage });
  await machine.open({ folder: folder.path });
  onTestFinished(async () => {
    await machine.close();
    await folder[Symbol.asyncDispose]();
  });
  const replica = () => machine.file.replica;
  const entryOf = ({ change }: Pick<Trial<unknown>, 'change'>) => {
    const { origin, version: base, deviation } = replica();
    replica().unlockSchema();
    return encodeEntry({ origin, base, deviation, member, patienceMs: 0, change });
  };
  const propose = (run: Run, others?: OtherRuntimes) => {
    const trial = tryCommands(replica().database, [{ run }], others);
    return { data: entryOf(trial), result: [...trial.result.values()][0]! };
  };
  const apply = (data: Uint8Array) => decode(RESULT, machine.apply([{ index: 1, term: 1, data }])[0]!).isApplied;
  const command = <T>(run: Run<T>): T => {
    const { data, result } = propose(run);
    apply(data);
    if (result.status === 'rejected') throw result.reason;
    return result.value as T;
  };
  /** Returns the entries. */
  const migrate = (migrations: Migrator | readonly string[]): Uint8Array[] => {
    const migrator =
      migrations instanceof Migrator
        ? migrations
        : new Migrator(
            migrations.map((sql, at) => migrationOf(`migrations[${at}]`, sql)),
            0,
          );
    const entries: Uint8Array[] = [];
    while (!migrator.isDone(replica())) {
      const trial = migrator.tryNext(replica());
      if (trial.result !== undefined) throw trial.result;
      entries.push(entryOf(trial));
      apply(entries.at(-1)!);
    }
    return entries;
  };
  const query = <T>(run: Run<T>): T => runFunction(replica().database, run);
  const upgrade = () => entryOf({ change: { kind: 'upgrade' } });
  if (options.isLegacy !== true) apply(upgrade());
  if (schema !== undefined) command((db) => db.exec(schema));
  return {
    machine,
    propose,
    apply,
    command,
    migrate,
    query,
    upgrade,
    /** Returns the entry that notes the SQLite of these members. */
    register: (runtimes: Runtimes) => entryOf(tryRegistration(replica().database, runtimes)),
    exec: (sql: string) => command((db) => db.exec(sql)),
    rows: (sql = 'SELECT * FROM t') => query((db) => db.prepare(sql).all()),
    /** Changes the database behind the back of the log. */
    edit: (sql: string) => replica().database.connection.ownScript(sql),
    /** As after a crash. Resolves to the record of the last checkpoint. */
    async reopen() {
      await machine.close();
      return await machine.open({ folder: folder.path });
    },
  };
}

export type TestReplica = Awaited<ReturnType<typeof openReplica>>;
