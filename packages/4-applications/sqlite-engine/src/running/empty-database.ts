import { isFlotillaError } from '@flotilla/errors';
import type { MigrationScript } from '@flotilla/machine/internal';
import { type MigrationChoice, tenantName } from '@flotilla/tenants/internal';
import { IN_MEMORY, openNative } from '../connection/node-sqlite.js';
import { TenantConnection } from '../connection/tenant-connection.js';
import type { TenantMigrations } from './tenant-migrations.js';

/** A new database in memory. @throws {FlotillaError} InvalidConfig */
export function migratedInMemory(
  migrations: TenantMigrations,
  key: string | undefined,
  choice?: MigrationChoice,
): TenantConnection {
  const connection = new TenantConnection(IN_MEMORY, openNative(IN_MEMORY));
  try {
    connection.ownScript('PRAGMA foreign_keys = ON');
    migrations.run(connection, key === undefined ? 'an empty database' : tenantName(key), choice);
    connection.readSchema();
    return connection;
  } catch (error) {
    connection.close();
    throw error;
  }
}

/** The order of a table's columns counts, since `INSERT … SELECT *` relies on it. */
const SCHEMA = `SELECT type, name, iif(type = 'table', NULL, sql) FROM sqlite_schema
  UNION SELECT t.name, c.name, json_array(c.cid, c.type, c."notnull", c.dflt_value, c.pk)
    FROM sqlite_schema t, pragma_table_xinfo(t.name) c WHERE t.type = 'table' ORDER BY 1, 2`;

/** See `TenantCode`. */
export function differsInOrder(migrations: TenantMigrations, order: readonly number[]): boolean {
  const { own } = migrations;
  const schemaAfter = (list: readonly MigrationScript[]): string => {
    const connection = migratedInMemory(migrations, undefined, { given: { ...own, migrations: list } });
    try {
      return JSON.stringify(connection.own(SCHEMA));
    } finally {
      connection.close();
    }
  };
  try {
    return schemaAfter(order.map((at) => own.migrations[at] as MigrationScript)) !== schemaAfter(own.migrations);
  } catch (error) {
    if (isFlotillaError(error, 'InvalidConfig')) return true;
    throw error;
  }
}
