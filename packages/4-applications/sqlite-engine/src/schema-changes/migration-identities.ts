// Derives from the text of a migration what `compareHistory` knows it by.
import { createHash } from 'node:crypto';
import { crc32c, utf8Encode } from '@flotilla/bytes/internal';
import type { MigrationIdentity, MigrationList, MigrationScript } from '@flotilla/machine/internal';
import { kindOf, tableOf } from '../sql/statement-kind.js';
import { nameOf, tokensOf } from '../sql/tokens.js';
import type { Migration } from './migration-files.js';
import { stepsOf } from './migration-steps.js';
import { upPartOf } from './up-part.js';

const MARK = /^[ \t]*--\s*flotilla:\s*(edited|reverted)\b(.*)$/gim;
const ID = /\b[0-9a-f]{12}\b/g;
/** Begins each row that this release writes into a history, with the name as JSON. */
const HEADER = /^-- flotilla: ran (".*")\n/;
/** These do not tell two changes of the schema apart. */
const FILLERS: ReadonlySet<string> = new Set(['if', 'not', 'exists', 'unique', 'column', 'main', '.']);

/** The migrations of a program that run. */
export function listOf(all: readonly Migration[]): MigrationList {
  const toRun = all.filter(({ role }) => role === 'migration');
  // The history of an imported file may also have the files that undo a migration.
  const undone = all.filter(({ role }) => role === 'undo').map(({ sql }) => idOf(sql));
  const ids = undone.length === 0 ? [] : toRun.map(({ sql }) => idOf(sql));
  // A migration that named itself as reverted would run once more.
  const declarerOf = (id: string): number => ids.findIndex((other) => other !== id);
  const migrations = toRun.map(({ label, name = '', text: whole, sql }, at): MigrationScript => {
    const marks = Array.from(whole.matchAll(MARK), ([line]) => `${line.trim()}\n`).filter(
      (line) => !sql.includes(line.trim()),
    );
    const text = `-- flotilla: ran ${JSON.stringify(name)}\n${marks.join('')}${sql}`;
    const { lacksHeader: _lacksHeader, otherIds, reverts, ...identity } = identityOf(text);
    const withDownPart = whole === sql ? [] : [idOf(whole)];
    return {
      ...identity,
      label,
      text,
      otherIds: [...otherIds, ...withDownPart],
      reverts: [...reverts, ...undone.filter((id) => declarerOf(id) === at)],
    };
  });
  return { migrations, schema: crc32c(utf8Encode(JSON.stringify(toRun.map(({ sql }) => sql)))) || 1 };
}

/** For the text in a history. */
export function identityOf(text: string): MigrationIdentity {
  const [, name] = HEADER.exec(text) ?? [];
  const marks = Array.from(text.matchAll(MARK), ([, kind = '', rest = '']) => ({
    isEdit: kind.toLowerCase() === 'edited',
    ids: rest.match(ID) ?? [],
  }));
  // A row without a header may have the "down" part too.
  const sql = name === undefined ? upPartOf(text).sql : text;
  const steps = Array.from(stepsOf(sql), ({ tokens }) => tokens);
  return {
    id: idOf(sql),
    otherIds: [...marks.flatMap(({ isEdit, ids }) => (isEdit ? ids : [])), ...(sql === text ? [] : [idOf(text)])],
    name: name === undefined ? '' : (JSON.parse(name) as string),
    hasBareMark: marks.some(({ isEdit, ids }) => isEdit && ids.length === 0),
    reverts: marks.flatMap(({ isEdit, ids }) => (isEdit ? [] : ids)),
    schemaChanges: [...new Set(steps.filter((tokens) => kindOf(tokens) === 'schema').map(startOf))],
    tables: [...new Set(steps.flatMap((tokens) => tableOf(tokens) ?? []))],
    lacksHeader: name === undefined,
  };
}

/** Formatters and checkouts change comments, indentation and line ends. */
function idOf(sql: string): string {
  const words = tokensOf(sql)
    .join(' ')
    .replaceAll(/\s+/g, ' ')
    .replace(/( ;)+$/, '');
  return createHash('sha256').update(words).digest('hex').slice(0, 12);
}

/** Such as `create index by_name`, or `alter table guests add phone`. */
function startOf(tokens: readonly string[]): string {
  const words = tokens.slice(0, 12).filter((token) => !FILLERS.has(token));
  return words
    .slice(0, words[0] === 'alter' ? 5 : words[1] === 'virtual' ? 4 : 3)
    .map(nameOf)
    .join(' ');
}
