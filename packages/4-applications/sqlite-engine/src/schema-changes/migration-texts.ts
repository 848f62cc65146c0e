import { invalidConfig, shown } from '@flotilla/errors/internal';
import type { MigrationScript } from '@flotilla/machine/internal';
import { flawOfSql } from '../sql/exact-values.js';
import { parameterNamesOf, statementsOf } from '../sql/tokens.js';

/**
 * Refuses migrations that would not do what their text says. It is only for new ones: a migration that some tenants
 * have run must also run for the others.
 *
 * @throws {FlotillaError} InvalidConfig
 */
export function checkMigrationTexts(migrations: readonly MigrationScript[]): void {
  for (const { label, text } of migrations) {
    const flaw = flawOfSql(text);
    if (flaw !== undefined) throw invalidConfig(label, flaw);
    for (const sql of statementsOf(text)) {
      if (parameterNamesOf(sql).length === 0) continue;
      throw invalidConfig(label, `${shown(sql)} has a parameter, which would be NULL. Write the value into the SQL`);
    }
  }
}
