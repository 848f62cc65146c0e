import { tenantName } from '@flotilla/tenants/internal';
import { addExactMath } from '../connection/exact-math.js';
import { IN_MEMORY } from '../connection/node-sqlite.js';
import { openWithNumberedParameters } from '../connection/numbered-parameters.js';
import { PlainConnection } from '../connection/plain-connection.js';
import type { TenantMigrations } from './tenant-migrations.js';

/** A new database in memory. @throws {FlotillaError} InvalidConfig */
export function migratedInMemory(migrations: TenantMigrations, key: string | undefined): PlainConnection {
  const connection = new PlainConnection(IN_MEMORY, openWithNumberedParameters(IN_MEMORY));
  connection.checksRecursion = true;
  try {
    addExactMath(connection.native);
    connection.ownScript('PRAGMA foreign_keys = ON');
    migrations.run(connection, key === undefined ? 'an empty database' : tenantName(key));
    return connection;
  } catch (error) {
    connection.close();
    throw error;
  }
}
