import { nameOf } from './tokens.js';

/**
 * What a statement does. It reads, changes rows, changes the schema or what is loaded with it, handles a savepoint,
 * begins or ends a transaction, changes a setting of the connection, or maintains the file.
 */
export type StatementKind = 'read' | 'rows' | 'schema' | 'savepoint' | 'transaction' | 'setting' | 'file';

const KIND_BY_KEYWORD: ReadonlyMap<string | undefined, StatementKind> = new Map([
  ...['insert', 'replace', 'update', 'delete'].map((word) => [word, 'rows'] as const),
  ...['create', 'alter', 'drop', 'reindex', 'analyze'].map((word) => [word, 'schema'] as const),
  ...['savepoint', 'release'].map((word) => [word, 'savepoint'] as const),
  ...['begin', 'commit', 'end'].map((word) => [word, 'transaction'] as const),
  ...['attach', 'detach', 'vacuum'].map((word) => [word, 'file'] as const),
]);

/** The pragmas that only read, although they take an argument (sqlite.org/pragma.html). */
const SCHEMA_PRAGMAS: ReadonlySet<string> = new Set([
  'foreign_key_check',
  'foreign_key_list',
  'index_info',
  'index_list',
  'index_xinfo',
  'integrity_check',
  'quick_check',
  'table_info',
  'table_list',
  'table_xinfo',
]);
/** Those that act, although they need no argument. */
const ACTING_PRAGMAS: ReadonlySet<string> = new Set(['incremental_vacuum', 'optimize', 'wal_checkpoint']);
/** Those whose value is a part of the database. */
const STORED_PRAGMAS: ReadonlySet<string> = new Set(['application_id', 'user_version']);

/** A statement that SQLite does not know counts as a read, so that SQLite reports it. */
export function kindOf(tokens: readonly string[]): StatementKind {
  const [first] = tokens;
  if (first === 'pragma') return kindOfPragma(pragmaOf(tokens));
  // A pragma takes effect when it is compiled, also for EXPLAIN.
  if (first === 'explain') return tokens.slice(1, 4).includes('pragma') ? 'file' : 'read';
  if (first === 'rollback') return tokens.includes('to') ? 'savepoint' : 'transaction';
  const kind = KIND_BY_KEYWORD.get(first === 'with' ? keywordAfterWith(tokens) : first) ?? 'read';
  // SQLite reads the planner's statistics with the schema.
  return kind === 'rows' && /^sqlite_(stat\d|schema|master)$/.test(tableOf(tokens) ?? '') ? 'schema' : kind;
}

interface Pragma {
  readonly name: string;
  readonly argument: string | undefined;
}

export function pragmaOf(tokens: readonly string[]): Pragma {
  const [name, sign, argument] = tokens.slice(tokens[2] === '.' ? 3 : 1);
  return { name: nameOf(name), argument: sign === '=' || sign === '(' ? nameOf(argument) : undefined };
}

/** Whether the argument of a pragma means "on". */
export function isOn(argument: string): boolean {
  return ['on', 'yes', 'true'].includes(argument) || Number.parseInt(argument) > 0;
}

function kindOfPragma({ name, argument }: Pragma): StatementKind {
  if (ACTING_PRAGMAS.has(name)) return 'file';
  if (argument === undefined || SCHEMA_PRAGMAS.has(name)) return 'read';
  return STORED_PRAGMAS.has(name) ? 'schema' : 'setting';
}

function keywordAfterWith(tokens: readonly string[]): string | undefined {
  let depth = 0;
  for (const [at, token] of tokens.entries()) {
    if (depth === 0 && tokens[at - 1] === ')' && token !== 'as' && token !== ',') return token;
    if (token === '(') depth++;
    else if (token === ')') depth--;
  }
  return undefined;
}

/** The words before the name of the table that a statement creates, changes or drops. */
const BEFORE_TABLE =
  /^(create (temp(orary)? |virtual )?table( if not exists)?|alter table|drop table( if exists)?|(insert( or \w+)?|replace) into|update( or \w+)?|delete from) /;

/** The name of that table, in lower case; undefined for any other statement. */
export function tableOf(tokens: readonly string[]): string | undefined {
  return splitAtTable(tokens)?.table;
}

/** The name of that table, and the tokens after it. */
export function splitAtTable(tokens: readonly string[]): { table: string; rest: readonly string[] } | undefined {
  const words = BEFORE_TABLE.exec(tokens.slice(0, 7).join(' '))?.[1]?.split(' ').length;
  if (words === undefined) return undefined;
  const at = tokens[words + 1] === '.' ? words + 2 : words;
  return { table: nameOf(tokens[at]), rest: tokens.slice(at + 1) };
}
