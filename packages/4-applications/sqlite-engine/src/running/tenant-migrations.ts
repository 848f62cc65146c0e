import { invalidConfig } from '@flotilla/errors/internal';
import {
  compareHistory,
  conflictText,
  type MigrationIdentity,
  type MigrationList,
  type MigrationScript,
} from '@flotilla/machine/internal';
import { BoundedCache } from '@flotilla/runtime/internal';
import { compareTenantHistory, type MigrationChoice } from '@flotilla/tenants/internal';
import type { PlainConnection } from '../connection/plain-connection.js';
import { baselineTooHigh, runElsewhere } from '../schema-changes/foreign-histories.js';
import { brokenReferences, checkDrop, checkNoWorse } from '../schema-changes/foreign-keys.js';
import { checkHistory } from '../schema-changes/history-guard.js';
import type { Migration } from '../schema-changes/migration-files.js';
import { identityOf, listOf } from '../schema-changes/migration-identities.js';
import { actionOf, type Step, stepsOf, switchesKeysOff } from '../schema-changes/migration-steps.js';
import { CREATE_HISTORY } from '../sql/refusals.js';
import { limitRefusal } from '../sql/limited-writes.js';
import { isOn, kindOf, pragmaOf, tableOf } from '../sql/statement-kind.js';
import { isFull } from './size-limit.js';
import { dropSamples, dropTemporaryObjects } from './tenant-writes.js';

const NOTE = 'INSERT INTO flotilla_migrations SELECT coalesce(max(number) + 1, 0), ? FROM flotilla_migrations';
/** The histories of all tenants have the same few texts. So many of their characters are kept with their identities. */
const CACHED_CHARACTERS_MAX = 16_000_000;

/** Brings the database of a tenant up to date. Each has its own history. */
export class TenantMigrations {
  readonly own: MigrationList;
  readonly #files: readonly Migration[];
  /** By text. Each runs for many tenants, so it is taken apart once. */
  readonly #steps = new Map<string, readonly Step[]>();
  readonly #identities = new BoundedCache<string, MigrationIdentity>(CACHED_CHARACTERS_MAX, (text) => text.length);

  constructor(migrations: readonly Migration[]) {
    this.own = listOf(migrations);
    this.#files = migrations.filter(({ role }) => role === 'migration');
  }

  /**
   * Runs those that a database lacks, each as one transaction.
   *
   * @param subject Names the database in messages
   * @throws {FlotillaError} InvalidConfig, after which the connection must be closed; the failure of the connection
   */
  run(connection: PlainConnection, subject: string, { given = this.own, reverted }: MigrationChoice = {}): void {
    connection.ownScript(CREATE_HISTORY);
    const history = this.#historyOf(connection);
    const { pending, unknown, conflict } = compareTenantHistory(history, given.migrations, reverted);
    const at = (index: number): MigrationScript => given.migrations[index] as MigrationScript;
    if (conflict !== undefined)
      throw invalidConfig(at(conflict.at).label, `for ${subject}, it ${conflictText(conflict.ran)}`);
    for (const { label, text, schemaChanges } of pending.map(at)) {
      try {
        this.#runOne(connection, text);
      } catch (cause) {
        if (connection.failure !== undefined && !isFull(connection.failure)) throw cause;
        const reason =
          connection.failure === undefined
            ? (cause as Error).message
            : "it needs more than twice tenantBytesMax, or more than a third of the disk's free space";
        const alike = unknown.find((ran) => ran.schemaChanges.some((change) => schemaChanges.includes(change)));
        const advice =
          alike &&
          `. It has run a migration with the same change. If yours corrects that one, give it the line "-- flotilla: edited from ${alike.id}"`;
        throw invalidConfig(label, `failed for ${subject}, and was rolled back: ${reason}${advice ?? ''}`, { cause });
      }
    }
  }

  /**
   * Runs its own migrations on an empty database, until one fails. The connection must then be closed.
   *
   * @param committed Called before the first migration, and after each one that has succeeded
   */
  runUntilFailure(connection: PlainConnection, committed: () => void): void {
    connection.ownScript(CREATE_HISTORY);
    committed();
    for (const { text } of this.own.migrations) {
      try {
        this.#runOne(connection, text);
      } catch {
        // The tenant that runs this migration reports the failure, if it has one too.
        return;
      }
      committed();
    }
  }

  /** Gives a file from elsewhere a history. @throws {FlotillaError} InvalidConfig */
  adopt(connection: PlainConnection, baseline: number, { given = this.own }: MigrationChoice): void {
    const { migrations } = given;
    if (baseline > migrations.length) throw baselineTooHigh(baseline, migrations.length);
    connection.ownScript(`DROP TABLE IF EXISTS flotilla_state; ${CREATE_HISTORY}`);
    dropSamples(connection);
    const files = new Map(this.own.migrations.map(({ id }, at) => [id, this.#files[at]]));
    const elsewhere = runElsewhere(
      connection,
      migrations.map(({ id, name, text }) => files.get(id) ?? { name, text }),
    );
    const history = this.#historyOf(connection);
    for (const at of compareHistory(history, migrations).pending) {
      const isInBaseline = at >= history.length && at < baseline;
      if (isInBaseline || elsewhere[at] === true) connection.own(NOTE, (migrations[at] as MigrationScript).text);
    }
  }

  #historyOf(connection: PlainConnection): MigrationIdentity[] {
    return connection.own<{ sql: string }>('SELECT sql FROM flotilla_migrations ORDER BY number').map(({ sql }) => {
      const known = this.#identities.get(sql);
      if (known !== undefined) return known;
      const identity = identityOf(sql);
      this.#identities.set(sql, identity);
      return identity;
    });
  }

  #runOne(connection: PlainConnection, text: string): void {
    const steps = this.#steps.get(text) ?? [...stepsOf(text)].filter((step) => actionOf(step) !== 'skip');
    this.#steps.set(text, steps);
    const hasKeysOff = switchesKeysOff(text);
    const settings = steps.flatMap(({ tokens }) => (kindOf(tokens) === 'setting' ? [pragmaOf(tokens).name] : []));
    // When it is switched off, SQLite forgets the violations that it has counted.
    const broken = hasKeysOff || settings.includes('defer_foreign_keys') ? brokenReferences(connection) : undefined;
    connection.ownScript(`PRAGMA foreign_keys = ${Number(!hasKeysOff)}; BEGIN`);
    for (const step of steps) runStep(connection, step, hasKeysOff);
    if (settings.includes('writable_schema')) connection.setWritableSchema(false);
    dropTemporaryObjects(connection);
    // Through `writable_schema`, a migration can remove this table. That is its own fault, and not the disk's.
    connection.watched(() => connection.native.prepare(NOTE).run(text));
    if (broken !== undefined) checkNoWorse(brokenReferences(connection), broken);
    connection.watched(() => connection.native.exec('COMMIT'));
    connection.ownScript(
      ['foreign_keys = ON', ...settings.map((name) => `${name} = OFF`)].map((each) => `PRAGMA ${each};`).join(''),
    );
  }
}

function runStep(connection: PlainConnection, { sql, tokens }: Step, hasKeysOff: boolean): void {
  const kind = kindOf(tokens);
  connection.hasUndoneWrites ||= tokens[0] === 'rollback';
  const dropped = tokens[0] === 'drop' && !hasKeysOff ? tableOf(tokens) : undefined;
  if (dropped !== undefined) checkDrop(connection, sql, dropped);
  if (kind !== 'read') checkHistory({ sql, kind, tokens }, { tables: [] });
  const { name, argument = '' } = pragmaOf(tokens);
  if (kind === 'setting' && name === 'writable_schema') return connection.setWritableSchema(isOn(argument));
  try {
    connection.watched(() => connection.native.exec(sql));
  } catch (error) {
    throw limitRefusal(sql, error) ?? error;
  }
}
