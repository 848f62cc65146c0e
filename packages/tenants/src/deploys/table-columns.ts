// The columns that a list of migrations gives each table, as far as its text tells. Names are as in `wordsOf`.
import { type MigrationList, wordsOf } from './release.js';

export type TableColumns = ReadonlyMap<string, ReadonlySet<string>>;

const NAME = String.raw`(?:main\.)?("[^"]+"|\`[^\`]+\`|\[[^\]]+\]|[^\s(]+)`;
const CREATE = new RegExp(String.raw`^CREATE\s+TABLE\s+(?:IF\s+NOT\s+EXISTS\s+)?${NAME}\s*\(([^]*)\)`, 'i');
const ADD = new RegExp(String.raw`^ALTER\s+TABLE\s+${NAME}\s+(?:ADD(?:\s+COLUMN)?|RENAME\s.+?\sTO)\s+${NAME}`, 'i');
const RENAME = new RegExp(String.raw`^ALTER\s+TABLE\s+${NAME}\s+RENAME\s+TO\s+${NAME}`, 'i');
const FIRST_NAME = new RegExp(String.raw`^\s*(?!(?:CONSTRAINT|PRIMARY|UNIQUE|CHECK|FOREIGN)\b)${NAME}`, 'i');

export function columnsOf({ migrations }: MigrationList): TableColumns {
  const tables = new Map<string, Set<string>>();
  const sql = migrations.map(({ text }) => text).join('\n;');
  for (const each of sql.replaceAll(/'[^']*'|--[^\n]*|\/\*[^]*?\*\//g, ' ').split(';')) {
    const [created, renamed, added] = [CREATE, RENAME, ADD].map((pattern) => pattern.exec(each.trim()));
    if (created) tables.set(nameOf(created[1]), new Set(columnsIn(created[2] ?? '')));
    // Drizzle and Prisma add some columns by putting a new table in the old one's place.
    else if (renamed) tables.set(nameOf(renamed[2]), tables.get(nameOf(renamed[1])) ?? new Set());
    else if (added) tables.get(nameOf(added[1]))?.add(nameOf(added[2]));
  }
  return tables;
}

function columnsIn(definitions: string): string[] {
  const flat = definitions.replaceAll(/\([^()]*\)/g, '');
  if (flat !== definitions) return columnsIn(flat);
  return flat.split(',').flatMap((each) => nameOf(FIRST_NAME.exec(each)?.[1]) || []);
}

function nameOf(quoted: string = ''): string {
  return wordsOf(quoted).join('');
}
