import { violated } from '../invariants/invariant.js';
import { type Entry, type Release, REVERTED } from './releases.js';

/** A command, and what its caller knows of it. */
export interface SentEntry extends Entry {
  readonly key: string;
  outcome: 'stored' | 'definite' | 'unknown';
}

/** Runs a query on the file of a tenant. */
export type Select = <Row>(sql: string) => Row[];

/**
 * A tenant must have run each migration of a release, none twice, and none that only a bad release has.
 *
 * @param ran The names in its table `runs`
 * @param deployed The good releases so far
 * @throws {InvariantViolation}
 */
export function checkRuns(key: string, ran: readonly string[], release: Release, deployed: readonly Release[]): void {
  const foreign = ran.find((name) => !deployed.some(({ migrations }) => migrations.includes(name)));
  if (foreign !== undefined) violated('bad-release-stops', `${key} has run "${foreign}", a migration of a bad release`);
  if (new Set(ran).size < ran.length || !release.migrations.every((name) => ran.includes(name)))
    violated('each-migration-once', `${key} has run [${ran.join()}], and needs [${release.migrations.join()}]`);
}

/** Each acknowledged command must be there once, with all its arguments. @throws {InvariantViolation} */
export function checkEntries(key: string, select: Select, sent: readonly SentEntry[]): void {
  const rows = Map.groupBy(select<Entry>('SELECT * FROM entries'), ({ id }) => id);
  for (const { id, outcome, ...given } of sent) {
    const stored = rows.get(id) ?? [];
    if (outcome === 'unknown' ? stored.length > 1 : stored.length !== Number(outcome === 'stored'))
      violated('exactly-once', `command ${id} of ${key} has the outcome ${outcome}, and ${stored.length} rows`);
    const lost = (['phone', 'color'] as const).find((name) =>
      stored.some((row) => (row[name] ?? undefined) !== given[name]),
    );
    if (lost !== undefined) violated('no-argument-lost', `command ${id} of ${key} is stored without its ${lost}`);
  }
}

/** Without what a reverted migration has left. */
export function schemaOf(select: Select): string {
  const rows = select<{ sql: string }>(`SELECT sql FROM sqlite_schema WHERE name != '${REVERTED}' ORDER BY name`);
  return rows.map(({ sql }) => sql).join('; ');
}
