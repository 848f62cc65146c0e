// Which columns the migrations of a newer release add, as far as their text tells. Names are as in `wordsOf`.
import { type MigrationList, wordOf } from './release.js';

type TableColumns = ReadonlyMap<string, ReadonlySet<string>>;

const NAME = /* @__PURE__ */ (() => String.raw`(?:main\.)?("[^"]+"|\`[^\`]+\`|\[[^\]]+\]|[^\s(]+)`)();
const CREATE = /* @__PURE__ */ (() =>
  new RegExp(String.raw`^CREATE\s+TABLE\s+(?:IF\s+NOT\s+EXISTS\s+)?${NAME}\s*\(([^]*)\)`, 'i'))();
const ADD = /* @__PURE__ */ (() =>
  new RegExp(String.raw`^ALTER\s+TABLE\s+${NAME}\s+(?:ADD(?:\s+COLUMN)?|RENAME\s.+?\sTO)\s+${NAME}`, 'i'))();
const RENAME = /* @__PURE__ */ (() => new RegExp(String.raw`^ALTER\s+TABLE\s+${NAME}\s+RENAME\s+TO\s+${NAME}`, 'i'))();
const FIRST_NAME = /* @__PURE__ */ (() =>
  new RegExp(String.raw`^\s*(?!(?:CONSTRAINT|PRIMARY|UNIQUE|CHECK|FOREIGN)\b)${NAME}`, 'i'))();

/**
 * Returns the function that gives the added columns which a function may fill without a change of its text, as with
 * Drizzle's `values(payment)`. It takes the words of that function.
 */
export function addedColumns(older: MigrationList, newer: MigrationList): (words: readonly string[]) => string[] {
  const [before, after] = [columnsOf(older), columnsOf(newer)];
  // Older code knows no new table, so those do not count.
  const added = [...before].flatMap(([table, known]) =>
    [...(after.get(table) ?? [])].flatMap((column) => (known.has(column) ? [] : [{ table, column }])),
  );
  return (words) =>
    added.flatMap(({ table, column }) => {
      // A function that names only another table with such a column has stored that property before.
      const isOfOtherTable = !words.includes(table) && words.some((word) => before.get(word)?.has(column));
      return isOfOtherTable ? [] : [column];
    });
}

function columnsOf({ migrations }: MigrationList): TableColumns {
  const tables = new Map<string, Set<string>>();
  const sql = migrations.map(({ text }) => text).join('\n;');
  for (const each of sql.replaceAll(/'[^']*'|--[^\n]*|\/\*[^]*?\*\//g, ' ').split(';')) {
    const [created, renamed, added] = [CREATE, RENAME, ADD].map((pattern) => pattern.exec(each.trim()));
    if (created) tables.set(wordOf(created[1]), new Set(columnsIn(created[2] ?? '')));
    // Drizzle and Prisma add some columns by putting a new table in the old one's place.
    else if (renamed) tables.set(wordOf(renamed[2]), tables.get(wordOf(renamed[1])) ?? new Set());
    else if (added) tables.get(wordOf(added[1]))?.add(wordOf(added[2]));
  }
  return tables;
}

function columnsIn(definitions: string): string[] {
  const flat = definitions.replaceAll(/\([^()]*\)/g, '');
  if (flat !== definitions) return columnsIn(flat);
  return flat.split(',').flatMap((each) => wordOf(FIRST_NAME.exec(each)?.[1]) || []);
}
