// JavaScript drops an argument that a function does not take. Older code would acknowledge a call of a newer release,
// and store it without its new value. So a leader first looks for an argument that only the newer code knows.
import { shown } from '@flotilla/errors/internal';
import { decodeValue } from '@flotilla/machine-format/internal';
import type { Call } from '@flotilla/protocol/internal';
import { ANY_PARAMETERS, type FunctionOutline, type Release, wordsOf } from './release.js';
import { columnsOf, type TableColumns } from './table-columns.js';

/** What only the newer version of a function takes. */
interface Additions {
  /** How many arguments the older one takes, if the newer one takes more. */
  readonly argumentsMax: number;
  /** The names of properties that only the newer function, or one of the newer migrations, has in its text. */
  readonly words: ReadonlySet<string>;
}

/** The text of a wrapper such as `(db, ...args) => run(db, ...args)` hides its parameters. Its calls show them. */
export class SeenArguments {
  /** By function with a rest parameter: the most arguments of any call that did not come from a newer release. */
  readonly #counts: Map<string, number | undefined>;

  constructor({ functions }: Release) {
    this.#counts = new Map(
      functions.flatMap(({ name, parameters }) => (parameters < ANY_PARAMETERS ? [] : [[name, undefined]])),
    );
  }

  note({ name, args }: Call): void {
    if (this.#counts.has(name))
      this.#counts.set(name, Math.max(this.#counts.get(name) ?? 0, countOf(argumentsOf(args))));
  }

  /** Infinity for a function that shows its parameters, and undefined for one that has had no call. */
  mostFor(name: string): number | undefined {
    return this.#counts.has(name) ? this.#counts.get(name) : Infinity;
  }
}

/** Tells which calls of a newer release an older one cannot run. */
export class NewerArguments {
  /** By function. One that the older release lacks has none. */
  readonly #additions = new Map<string, Additions | undefined>();
  readonly #seen: SeenArguments;
  /** The newer release has other migrations, and no column for a new argument. */
  readonly #onlyChangesSchema: boolean;

  constructor(older: Release, newer: Release, seen: SeenArguments) {
    this.#seen = seen;
    const columns = columnsOf(older);
    const added = addedColumns(columns, columnsOf(newer));
    this.#onlyChangesSchema = added.length === 0 && older.schema !== newer.schema;
    // Equal code runs a call in the same way, whatever its migrations.
    if (older.code !== undefined && older.code === newer.code) return;
    const own = new Map(older.functions.map((each) => [each.name, each]));
    for (const each of newer.functions) {
      const before = own.get(each.name);
      this.#additions.set(each.name, before && additionsOf(before, each, newColumnsFor(before, added, columns)));
    }
  }

  /** Why the older release cannot run a call; undefined if nothing speaks against it. */
  obstacleTo({ name, args }: Call): string | undefined {
    const additions = this.#additions.get(name);
    if (additions === undefined) return this.#additions.has(name) ? 'is new' : undefined;
    const values = argumentsOf(args);
    if (countOf(values) > additions.argumentsMax) return 'has a new argument';
    const seenMost = this.#seen.mostFor(name) ?? (this.#onlyChangesSchema ? Infinity : 0);
    if (countOf(values) > seenMost) return 'has a rest parameter, and more arguments than before';
    const property = propertyAmong(values, additions.words);
    return property && `has an argument with the new property ${shown(property)}`;
  }
}

function additionsOf(older: FunctionOutline, newer: FunctionOutline, newColumns: readonly string[]): Additions {
  const known = new Set(older.words);
  return {
    argumentsMax: newer.parameters > older.parameters ? older.parameters : Infinity,
    words: new Set([...newer.words, ...newColumns].filter((word) => !known.has(word))),
  };
}

type Column = readonly [table: string, column: string];

/** Older code knows no new table, so those do not count. */
function addedColumns(older: TableColumns, newer: TableColumns): Column[] {
  return [...older].flatMap(([table, known]) =>
    [...(newer.get(table) ?? [])].flatMap((column): Column[] => (known.has(column) ? [] : [[table, column]])),
  );
}

/** A function that names only another table with such a column has had that property before. */
function newColumnsFor({ words }: FunctionOutline, added: readonly Column[], older: TableColumns): string[] {
  const isOfOtherTable = ([table, column]: Column): boolean =>
    !words.includes(table) && words.some((word) => older.get(word)?.has(column));
  return added.filter((each) => !isOfOtherTable(each)).map(([, column]) => column);
}

function argumentsOf(args: Uint8Array): readonly unknown[] {
  const values = decodeValue(args);
  return Array.isArray(values) ? values : [];
}

function countOf(values: readonly unknown[]): number {
  return values.findLastIndex((value) => value !== undefined) + 1;
}

function propertyAmong(value: unknown, words: ReadonlySet<string>): string | undefined {
  if (typeof value !== 'object' || value === null || ArrayBuffer.isView(value)) return undefined;
  for (const [name, inner] of Object.entries(value)) {
    const isNew = !Array.isArray(value) && inner !== undefined && words.has(wordsOf(name).join(''));
    const found = isNew ? name : propertyAmong(inner, words);
    if (found !== undefined) return found;
  }
  return undefined;
}
