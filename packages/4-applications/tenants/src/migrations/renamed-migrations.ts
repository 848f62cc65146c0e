import { compareHistory, type Comparison, type MigrationIdentity, verdictOn } from '@flotilla/machine/internal';

/**
 * `compareHistory` for the history of a tenant. Flotilla 0.9 let a team rename a migration that was marked as edited,
 * and did not note its earlier text. So a marked migration may be an edit of a row whose name no migration has any
 * more.
 */
export function compareTenantHistory(
  history: readonly MigrationIdentity[],
  list: readonly MigrationIdentity[],
  reverted: readonly string[] = [],
): Comparison {
  return compareHistory(history, list, reverted, (ran, migration, context) => {
    const mayBeRenamed =
      (migration.hasBareMark || ran.hasBareMark) &&
      !context.wasReverted &&
      ran.name !== '' &&
      !list.some(({ name }) => name === ran.name) &&
      (ran.tables.some((table) => migration.tables.includes(table)) ||
        ran.schemaChanges.some((change) => migration.schemaChanges.includes(change)));
    const verdict = verdictOn(ran, migration, context);
    if (verdict !== 'other' || !mayBeRenamed) return verdict;
    return context.isInItsPlace ? 'edit' : 'unclear';
  });
}
