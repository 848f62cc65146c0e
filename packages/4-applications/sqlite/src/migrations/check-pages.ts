import { hasExternalContent, type PlainConnection, UNREADABLE_INDEX } from '@flotilla/sqlite-engine/internal';

const PAGES_HEADING = '*** in database main ***';
/** A migration leaves such pages if it takes a table out of the schema by hand. */
const UNUSED_PAGE = /^Page \d+:? (?:is )?never used$/;
const OF_INDEX = /^wrong # of entries in index|^In RTree /;

/**
 * Reads all pages of a database. Returns the first flaw that a program can cause, such as a full-text index that is out
 * of step with its content. All members have such a flaw, so refusing it would lock the data in.
 *
 * @throws {FlotillaError} StorageCorrupt
 */
export function checkPages(connection: PlainConnection): string | undefined {
  connection.ownScript('PRAGMA ignore_check_constraints = ON');
  const findings = connection
    .own<{ quick_check: string }>('PRAGMA quick_check(10000)')
    .map((row) => row.quick_check)
    .filter((finding) => finding !== 'ok');
  const external = connection
    .own<{ name: string; sql: string }>("SELECT name, sql FROM sqlite_schema WHERE type = 'table'")
    .filter(({ sql }) => hasExternalContent(sql));
  const damageIn = (finding: string): string[] => {
    const [heading, ...lines] = finding.split('\n');
    if (heading === PAGES_HEADING) return lines.filter((line) => !UNUSED_PAGE.test(line));
    const isExternal = external.some(({ name }) => finding.includes(`"${name}"`) || finding.endsWith(` main.${name}`));
    return OF_INDEX.test(finding) || (UNREADABLE_INDEX.test(finding) && !isExternal) ? [finding] : [];
  };
  const [damage] = findings.flatMap(damageIn);
  if (damage !== undefined) throw connection.damage(damage);
  return findings[0];
}
