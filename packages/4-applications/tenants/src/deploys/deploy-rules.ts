// Which changes of the migrations one deploy may make. Each tenant has run another part of the earlier releases, so a
// change is refused if any such part would end with a skipped or doubled migration, or with another schema.
import { invalidConfig } from '@flotilla/errors/internal';
import {
  compareHistory,
  conflictText,
  type DeployRecord,
  type MigrationIdentity,
  type MigrationScript,
  recordedMigrationsOf,
  type Release,
  UNLESS_IT_DAMAGES,
} from '@flotilla/machine/internal';

/** Ends the errors that a developer meets by editing a migration, or by switching branches. */
export const ADVICE_FOR_DEVELOPERS =
  'On your own computer, where the data is only for development, you can instead stop the member and delete its data folder';

/**
 * Compares a release with the last deploy. One deploy may add or edit migrations, or take some back, but not both: that
 * is also what a squash and the wrong branch look like.
 *
 * @param differsInOrder Whether the migrations give another schema in this order than in their own
 * @throws {FlotillaError} InvalidConfig
 */
export function checkAgainst(
  record: DeployRecord,
  { migrations }: Release,
  differsInOrder: (order: readonly number[]) => boolean,
): void {
  const reverted = record.reverted.map(({ id }) => id);
  const history = [...record.migrations, ...record.reverted];
  const { pending, done, unknown, conflict } = compareHistory(history, migrations, reverted);
  const at = (index: number): MigrationScript => migrations[index] as MigrationScript;
  const declared = new Set(migrations.flatMap(({ reverts }) => reverts));
  const missing = unknown.filter(({ id }) => !declared.has(id) && !reverted.includes(id));
  const edit = done.map(at).find((each) => isMarked(each) && !history.some(({ id }) => id === each.id));
  const [first] = pending.map(at);
  if (missing.length > (edit === undefined ? 1 : 0) && (edit ?? first) !== undefined)
    throw conflictOf(edit ?? (first as MigrationScript), squashText(missing));
  if (conflict !== undefined) throw conflictOf(at(conflict.at), conflictText(conflict.ran));
  if (first !== undefined && missing[0] !== undefined) throw conflictOf(first, conflictText(missing[0]));
  const leftBehind = unknown.filter(({ id }) => !declared.has(id) && reverted.includes(id));
  for (const each of pending.map(at)) checkBesideReverted(each, leftBehind);
  for (const index of compareHistory(record.migrations, migrations).pending)
    if (!pending.includes(index)) checkReturn(migrations, index, record.reverted);
  const live = compareHistory(record.migrations, migrations).done;
  if (
    live.some((index) => index > (pending[0] ?? Infinity)) &&
    differsInOrder([...done.toSorted((a, b) => a - b), ...pending])
  )
    throw conflictOf(
      first as MigrationScript,
      'stands before a migration that has run already, so old tenants would run them in another order than new ones, and get another schema. Move it to the end',
    );
}

/**
 * The record without the reverted migrations that no tenant has any more, since each was restored or removed. Undefined
 * if that changes nothing, or if a member may still run them.
 *
 * @param migrationsMax The most migrations that any tenant was given
 */
export function withoutUnusedMigrations(record: DeployRecord, migrationsMax: number): DeployRecord | undefined {
  if (Object.values(record.members).some(({ release }) => release !== record.release)) return undefined;
  const reverted = record.reverted.filter(({ position = 0 }) => position < migrationsMax);
  return reverted.length === record.reverted.length ? undefined : { ...record, reverted };
}

/**
 * A tenant that has run an earlier text of a migration knows it by its name, unless a mark has the id of that text.
 * Under another name, the migration would run there again.
 *
 * @throws {FlotillaError} InvalidConfig
 */
export function checkRenames(record: DeployRecord, release: Release): void {
  const recorded = recordedMigrationsOf(record, release);
  for (const [at, migration] of release.migrations.entries()) {
    const before = recorded.get(at);
    if (before === undefined || before.name === migration.name) continue;
    const unnamed = (before.earlier ?? []).filter(
      ([id, name]) => name !== migration.name && !migration.otherIds.includes(id),
    );
    if (unnamed.length === 0) continue;
    const reason =
      'was edited earlier, and now has another name, so it would run again for the tenants that have run its earlier ' +
      `text. Give it the line "-- flotilla: edited from ${unnamed.map(([id]) => id).join(' ')}"`;
    throw conflictOf(migration, reason);
  }
}

function conflictOf({ label }: MigrationScript, reason: string): Error {
  return invalidConfig(label, `${reason}. ${ADVICE_FOR_DEVELOPERS}`);
}

function isMarked({ hasBareMark, text }: MigrationScript): boolean {
  return hasBareMark || /^[ \t]*--\s*flotilla:\s*edited\b/im.test(text);
}

function squashText(missing: readonly MigrationIdentity[]): string {
  return (
    `is new or edited, and this release lacks migrations that have run, as after a squash: ${missing.map(nameOf).join(', ')}. ` +
    'A tenant that is behind still needs each of them, so put them back. To take them back, use a deploy that changes no other migration'
  );
}

/** For a new migration. Some tenants have what the reverted ones have left. */
function checkBesideReverted(migration: MigrationScript, reverted: readonly MigrationIdentity[]): void {
  for (const ran of reverted) {
    const change = lastingChangesOf(ran).find((each) => lastingChangesOf(migration).includes(each));
    if (change !== undefined) {
      const reason =
        `repeats a change (${change}) of the migration ${nameOf(ran)}, which was taken back, and would fail for the tenants that have run it. ` +
        `If yours corrects that one, and gives the same schema, give it the line "-- flotilla: edited from ${ran.id}". It then runs only where that one has not, as on restored tenants. ` +
        `If yours copes with both kinds of tenants, give it the line "-- flotilla: reverted ${ran.id}". Or, ${UNLESS_IT_DAMAGES}, put that one back as it was, and add the rest after it`;
      throw conflictOf(migration, reason);
    }
    // The mark has found no earlier text, so the migration would also run where that one has.
    if (migration.hasBareMark && ran.tables.some((table) => migration.tables.includes(table)))
      throw conflictOf(migration, conflictText(ran));
  }
}

/** What cannot be done twice. A migration that drops or renames may well create the same again. */
function lastingChangesOf({ schemaChanges }: MigrationIdentity): readonly string[] {
  if (schemaChanges.some((change) => /^drop |^alter table \S+ rename /.test(change))) return [];
  return schemaChanges.filter((change) => /^create |^alter table \S+ add /.test(change));
}

/** A migration that comes back does not run again where it has, although a later one may have undone it there. */
function checkReturn(migrations: readonly MigrationScript[], index: number, reverted: DeployRecord['reverted']): void {
  const { id, label, tables } = migrations[index] as MigrationScript;
  const since = reverted.find((each) => each.id === id)?.position ?? index;
  const drops = (each: MigrationScript): boolean =>
    tables.some((table) => each.schemaChanges.includes(`drop table ${table}`));
  const rebuild = migrations.slice(since, index).find(drops);
  if (rebuild === undefined) return;
  const reason =
    `was taken back, and the migration ${nameOf(rebuild)} has since replaced its table. The tenants that have run it would skip it. ` +
    `To run it everywhere, give it the line "-- flotilla: reverted ${id}"`;
  throw invalidConfig(label, reason);
}

function nameOf({ name, id }: MigrationIdentity): string {
  return name || id;
}
