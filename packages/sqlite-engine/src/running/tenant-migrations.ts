import { crc32c, utf8Encode } from '@flotilla/bytes';
import { isFlotillaError } from '@flotilla/errors';
import { invalidConfig } from '@flotilla/errors/internal';
import { checkHistory } from '../migrations/history-guard.js';
import type { PlainConnection } from '../connection/plain-connection.js';
import { brokenReferences, checkDrop, checkNoWorse } from '../migrations/foreign-keys.js';
import type { Migration } from '../migrations/migration-files.js';
import {
  baselineTooHigh,
  countRunElsewhere,
  type EditRule,
  MigrationHistory,
} from '../migrations/migration-history.js';
import { actionOf, type Step, stepsOf, switchesKeysOff } from '../migrations/migration-steps.js';
import { CREATE_HISTORY, NOTE_MIGRATION } from '../sql/refusals.js';
import { isOn, kindOf, pragmaOf, tableOf } from '../sql/statement-kind.js';
import { isFull } from './size-limit.js';
import { dropSamples, dropTemporaryObjects } from './tenant-writes.js';

const EDIT_MARK = /^\s*--\s*flotilla:\s*edited\b/im;

/**
 * A migration that has failed for some tenants can only be mended by an edit, although it has run for the others. The
 * mark in a stored text is for the members that still have the earlier one.
 */
const MARKED_EDITS: EditRule = {
  allows: ({ text }, stored) => EDIT_MARK.test(text) || EDIT_MARK.test(stored),
  advice:
    'Put its text back, and add a new one. If you have edited it for the tenants where it failed, add the line "-- flotilla: edited"',
};

/** Brings the database of a tenant up to date. Each has its own history. */
export class TenantMigrations {
  /** The number of migrations, and a checksum of their text. It is never 0, which stands for a file not yet seen. */
  readonly code: { readonly migrations: number; readonly schema: number };
  readonly #all: readonly Migration[];
  readonly #toRun: readonly Migration[];
  /** Each runs for many tenants, so it is taken apart once. */
  readonly #steps = new Map<Migration, readonly Step[]>();

  constructor(migrations: readonly Migration[]) {
    this.#all = migrations;
    this.#toRun = migrations.filter(({ role }) => role === 'migration');
    const schema = crc32c(utf8Encode(JSON.stringify(this.#toRun.map(({ sql }) => sql)))) || 1;
    this.code = { migrations: this.#toRun.length, schema };
  }

  /**
   * Runs those that a database lacks, each as one transaction.
   *
   * @param subject Names the database in messages
   * @throws {FlotillaError} InvalidConfig, after which the connection must be closed; the failure of the connection
   */
  run(connection: PlainConnection, subject: string): void {
    let label = 'migrations';
    try {
      connection.ownScript(CREATE_HISTORY);
      const { number, migrations } = new MigrationHistory(this.#all, MARKED_EDITS).pendingIn(connection);
      for (const [at, migration] of migrations.filter(({ role }) => role === 'migration').entries()) {
        ({ label } = migration);
        this.#runOne(connection, number + at, migration);
      }
    } catch (cause) {
      if (connection.failure !== undefined && !isFull(connection.failure)) throw cause;
      const reason =
        connection.failure === undefined
          ? (cause as Error).message
          : 'it needs more room than the disk or twice tenantBytesMax';
      if (isFlotillaError(cause, 'InvalidConfig'))
        throw invalidConfig(cause.details.key, `for ${subject}, it ${cause.details.reason}`);
      throw invalidConfig(label, `failed for ${subject}, and was rolled back: ${reason}`, { cause });
    }
  }

  /** Gives a file from elsewhere a history. @throws {FlotillaError} InvalidConfig */
  adopt(connection: PlainConnection, baseline: number): void {
    if (baseline > this.#toRun.length) throw baselineTooHigh(baseline, this.#toRun.length);
    connection.ownScript(`DROP TABLE IF EXISTS flotilla_state; ${CREATE_HISTORY}`);
    dropSamples(connection);
    const noted = Number(
      connection.own<{ count: bigint }>('SELECT count(*) AS count FROM flotilla_migrations')[0]?.count,
    );
    const count = Math.max(baseline, countRunElsewhere(connection, this.#toRun));
    for (const [at, { sql }] of this.#toRun.slice(noted, count).entries())
      connection.own(NOTE_MIGRATION, BigInt(noted + at), sql);
  }

  #runOne(connection: PlainConnection, number: number, migration: Migration): void {
    const steps = this.#steps.get(migration) ?? [...stepsOf(migration.sql)].filter((step) => actionOf(step) !== 'skip');
    this.#steps.set(migration, steps);
    const hasKeysOff = switchesKeysOff(migration.sql);
    const settings = steps.flatMap(({ tokens }) => (kindOf(tokens) === 'setting' ? [pragmaOf(tokens).name] : []));
    // When it is switched off, SQLite forgets the violations that it has counted.
    const broken = hasKeysOff || settings.includes('defer_foreign_keys') ? brokenReferences(connection) : undefined;
    connection.ownScript(`PRAGMA foreign_keys = ${Number(!hasKeysOff)}; BEGIN`);
    for (const step of steps) runStep(connection, step, hasKeysOff);
    if (settings.includes('writable_schema')) connection.setWritableSchema(false);
    dropTemporaryObjects(connection);
    connection.own(NOTE_MIGRATION, BigInt(number), migration.sql);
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
  if (kind === 'setting' && name === 'writable_schema') connection.setWritableSchema(isOn(argument));
  else connection.watched(() => connection.native.exec(sql));
}
