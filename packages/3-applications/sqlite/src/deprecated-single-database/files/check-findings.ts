import { hasExternalContent, isIndexError, UNREADABLE_INDEX } from '@flotilla/sqlite-engine/internal';

/** The rows of `PRAGMA quick_check`, and the tables of that database. */
export interface QuickCheck {
  readonly findings: readonly string[];
  readonly tables: readonly { readonly name: string; readonly sql: string }[];
  /** Of the virtual tables that could not be opened or read. */
  readonly errors: readonly { readonly table: string; readonly errcode: number; readonly message: string }[];
}

const PAGES_HEADING = '*** in database main ***';
/** A migration leaves such pages if it takes a table out of the schema by hand. */
const UNUSED_PAGE = /^Page \d+:? (?:is )?never used$/;
const OF_INDEX = /^wrong # of entries in index|^In RTree /;
const MISMATCH = /^malformed inverted index|^fts5: checksum mismatch/;

/**
 * The first finding that shows damage. What a program can cause is left out, such as a NULL in the wrong place, or a
 * full-text index that is out of step with its external content. That is the same on all replicas.
 */
export function damageAmong(check: QuickCheck): string | undefined {
  const linesOf = (finding: string): string[] => {
    if (finding.startsWith(PAGES_HEADING))
      return finding
        .split('\n')
        .slice(1)
        .filter((line) => !UNUSED_PAGE.test(line));
    const isUnreadable = UNREADABLE_INDEX.test(finding) && isOfOwnContent(finding, check);
    return OF_INDEX.test(finding) || isUnreadable ? [finding] : [];
  };
  const unreadable = check.errors
    .filter(({ errcode, message }) => isIndexError(errcode, message))
    .map(({ table, message }) => `the table ${table} cannot be read (${message})`);
  return [...check.findings.flatMap(linesOf), ...unreadable][0];
}

/**
 * The first finding of a full-text index that does not match its own content. That is no proof of damage: it also
 * arises when another SQLite gives a stored float other digits, and so other words.
 */
export function mismatchAmong(check: QuickCheck): string | undefined {
  return check.findings.find((finding) => MISMATCH.test(finding) && isOfOwnContent(finding, check));
}

function isOfOwnContent(finding: string, { tables }: QuickCheck): boolean {
  const isNamed = (name: string): boolean => finding.includes(`"${name}"`) || finding.endsWith(` main.${name}`);
  return !tables.some(({ name, sql }) => hasExternalContent(sql) && isNamed(name));
}
