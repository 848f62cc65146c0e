// Which writes a replica of release 0.6 runs. It searches their text in this way, and stops at any other.

/** Comments, strings and quoted names. */
const QUOTED = /--[^\n]*|\/\*[^]*?(?:\*\/|$)|'[^']*'|"[^"]*"|`[^`]*`|\[[^\]]*\]/g;
const BEFORE_STATEMENT = /^(?:[\s;]+|--[^\n]*|\/\*[^]*?(?:\*\/|$))*/;

const REFUSED: readonly RegExp[] = [
  /\b(OR\s+|CONFLICT\s+|RAISE\s*\(\s*)ROLLBACK\b/i,
  /\bINITIALLY\s+DEFERRED\b/i,
  /^CREATE\s+(TEMP(ORARY)?\b|(\w+\s+){1,5}_?temp_?\s*\.)/i,
  /\b_?(flotilla_(state|reset)|dbstat|sqlite_(dbpage|stmt|stat\d)|pragma_\w+)_?\b|\b(total_changes|sqlite_(version|source_id|offset|compileoption_\w+))\s*\(/i,
];

/** What a write changes; undefined if release 0.6 refuses it. */
export function legacyKindOf(sql: string): 'rows' | 'schema' | undefined {
  const words = wordsOf(sql.replace(BEFORE_STATEMENT, ''));
  if (REFUSED.some((pattern) => pattern.test(words))) return undefined;
  if (/^(INSERT|UPDATE|DELETE|REPLACE|WITH)\b/i.test(words)) return 'rows';
  return /^(CREATE|ALTER|DROP|REINDEX)\b/i.test(words) ? 'schema' : undefined;
}

/** SQLite also takes a string as a name, where no string may stand. */
function isName(quoted: string, next: string | undefined): boolean {
  return /^(["`[]|'flotilla_(state|reset)')/i.test(quoted) || (quoted.startsWith("'") && next === '.');
}

/** Drops comments and strings, and marks quoted names so that they do not look like keywords. */
function wordsOf(sql: string): string {
  return sql.replaceAll(QUOTED, (text, at: number) =>
    isName(text, sql[at + text.length]) ? ` _${text.slice(1, -1).replaceAll(/\W/g, '_')}_ ` : ' ',
  );
}
