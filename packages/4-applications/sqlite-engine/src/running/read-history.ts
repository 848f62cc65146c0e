import { excerptOf, type RunMigration } from '@flotilla/tenants/internal';
import type { Database } from '../database-api.js';
import { identityOf } from '../schema-changes/migration-identities.js';

/** See `historyOfTenant`. */
export function readHistory(db: Database): RunMigration[] {
  const numbers = db.prepare<{ number: number }>('SELECT number FROM flotilla_migrations ORDER BY number').all();
  // Together, the texts may exceed the limit for the rows of one statement.
  const read = db.prepare<{ sql: string }>('SELECT sql FROM flotilla_migrations WHERE number = ?');
  return numbers.map(({ number }) => {
    const text = read.get(number)?.sql ?? '';
    const { id, name } = identityOf(text);
    return { id, name, sql: excerptOf(text) };
  });
}
