import { resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { badArgument, check, invalidArgument, PATH, POSITIVE, record } from '@flotilla/errors/internal';
import { databaseMachine, filesCalling, releaseNameOf } from '@flotilla/machine/internal';
import { parsePath } from '@flotilla/node/internal';
import { systemRuntime } from '@flotilla/runtime/system';
import {
  checkFunctions,
  checkTenantNames,
  loadThreadSource,
  SqliteScheduler,
  tenantDefinitionOf,
} from '@flotilla/sqlite-engine/internal';
import { type DatabaseSource, PAGE_BYTES, TENANT_BYTES_DEFAULT } from '@flotilla/tenants/internal';
import type { SqlFunctions } from '../sqlite-api.js';
import type { DatabaseDefinition, DefinedDatabase, WithCheckedNames } from './tenants-api.js';

/** A tenant with some tables needs this much, and a change of a larger one could not be read from its WAL. */
const TENANT_BYTES = { least: 65_536, most: 32 * 2 ** 30 };

/**
 * Defines a machine whose instances are SQLite databases on disk, called tenants. Give the result to `replicate`, in
 * `machines`. It ignores other properties, so you can spread a module that also exports its tables.
 *
 * @throws {FlotillaError} InvalidArgument, InvalidConfig
 * @example
 * import { defineDatabase } from 'flotilla/sqlite';
 * const notes = defineDatabase({
 *   migrations: ['CREATE TABLE notes (text TEXT)'],
 *   commands: { add: (db, text: string) => db.prepare('INSERT INTO notes VALUES (?)').run(text) },
 * });
 * const member = await replicate({ machines: { notes }, listen: 'ws://127.0.0.1:7101', folder: 'data' });
 * await member.machine('notes').of('acme').add('hello');
 */
export function defineDatabase<
  Commands extends SqlFunctions,
  Queries extends SqlFunctions = Record<never, never>,
  Names extends PropertyKey = string,
  EffectNames extends PropertyKey = string,
>(
  definition: DatabaseDefinition<Commands, Queries> & WithCheckedNames<Names, EffectNames>,
): DefinedDatabase<Commands, Queries> {
  return databaseOf(definition, filesCalling(defineDatabase));
}

/** @param definedIn See `filesCalling` @throws {FlotillaError} InvalidArgument, InvalidConfig */
export function databaseOf<Commands extends SqlFunctions, Queries extends SqlFunctions>(
  definition: DatabaseDefinition<Commands, Queries>,
  definedIn: readonly string[],
): DefinedDatabase<Commands, Queries> {
  const { schemas } = record('definition', definition);
  const { migrations, commands, queries = {}, tenantBytesMax = TENANT_BYTES_DEFAULT } = definition;
  const code = { migrations, commands, queries };
  checkFunctions(code);
  checkTenantNames(code);
  checkTenantBytes(tenantBytesMax);
  // A program that counts on them would run unchecked.
  if (Object.keys(schemas ?? {}).some((name) => Object.hasOwn(commands, name) || Object.hasOwn(queries, name)))
    throw invalidArgument('schemas', 'a database has no schemas. Check the arguments at the start of each function');
  const module = urlOf(definition.module);
  // A module that is spread into the definition may export something else under this name, such as a table.
  const release = ['string', 'number'].includes(typeof definition.release)
    ? releaseNameOf(definition.release)
    : undefined;
  const source: DatabaseSource = {
    tenantBytesMax,
    release,
    module,
    async load() {
      const [checked, threadSource] = [await tenantDefinitionOf(code, parsePath), await loadThreadSource()];
      const pagesMax = Math.floor(tenantBytesMax / PAGE_BYTES);
      const settings = { ...checked, runtime: systemRuntime, module, release, threadSource, pagesMax };
      return (scratch, share) => new SqliteScheduler({ ...settings, scratch: `${scratch}/`, share });
    },
  };
  const { effects, plainData } = definition;
  return databaseMachine({ ...code, effects, plainData }, source, definedIn) as DefinedDatabase<Commands, Queries>;
}

/** @throws {FlotillaError} InvalidArgument */
export function checkTenantBytes(bytes: number): void {
  check('tenantBytesMax', bytes, POSITIVE);
  const { least, most } = TENANT_BYTES;
  if (bytes < least || bytes > most) throw badArgument('tenantBytesMax', `be from ${least} to ${most}`, bytes);
}

function urlOf(module: URL | string | undefined): string | undefined {
  if (module === undefined || module instanceof URL) return module?.href;
  check('module', module, PATH);
  return /^[a-z][a-z+.-]+:/.test(module) ? module : pathToFileURL(resolve(module)).href;
}
