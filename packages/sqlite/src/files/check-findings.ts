import { hasExternalContent, UNREADABLE_INDEX } from '../connection/node-sqlite.js';

/** The rows of `PRAGMA quick_check`, and the tables of that database. */
export interface QuickCheck {
  readonly findings: readonly string[];
  readonly tables: readonly { readonly name: string; readonly sql: string }[];
}

const PAGES_HEADING = '*** in database main ***';
/** A migration leaves such pages if it takes a table out of the schema by hand. */
const UNUSED_PAGE = /^Page \d+:? (?:is )?never used$/;
const OF_INDEX = /^wrong # of entries in index|^In RTree /;

/**
 * The first finding that shows damage. What a program can cause is left out, such as a NULL in the wrong place, or a
 * full-text index that is out of step with its external content. That is the same on all replicas.
 */
export function damageAmong({ findings, tables }: QuickCheck): string | undefined {
  const external = tables.filter(({ sql }) => hasExternalContent(sql));
  const linesOf = (finding: string): string[] => {
    if (finding.startsWith(PAGES_HEADING))
      return finding
        .split('\n')
        .slice(1)
        .filter((line) => !UNUSED_PAGE.test(line));
    const isOfOwnContent =
      UNREADABLE_INDEX.test(finding) && !external.some(({ name }) => finding.includes(`"${name}"`));
    return OF_INDEX.test(finding) || isOfOwnContent ? [finding] : [];
  };
  return findings.flatMap(linesOf)[0];
}
