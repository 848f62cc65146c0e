import { isOwnName } from '../sql/refusals.js';
import { quoted } from '../sql/tokens.js';
import type { PlainConnection } from './plain-connection.js';

/** The temporary tables, views and triggers of the program, as SQL that would drop them. */
export function temporaryObjects(connection: PlainConnection): string[] {
  const objects = connection.own<{ type: string; name: string }>(
    `SELECT type, name FROM temp.sqlite_schema WHERE type != 'index' AND name NOT GLOB 'sqlite_*'
     AND name NOT GLOB 'flotilla_digest *'`,
  );
  return objects
    .filter(({ name }) => !isOwnName(name))
    .map(({ type, name }) => `DROP ${type} IF EXISTS temp.${quoted(name)}`);
}
