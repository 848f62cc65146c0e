// JavaScript drops an argument that a function does not take. Older code would acknowledge a call of a newer release,
// and store it without its new value. So a leader first looks for an argument that only the newer code knows.
import { shown } from '@flotilla/errors/internal';
import { decodeValue } from '@flotilla/machine-format/internal';
import type { Call } from '@flotilla/protocol/internal';
import { type FunctionOutline, type Release, wordsOf } from './release.js';

/** What only the newer version of a function takes. */
interface Additions {
  /** How many arguments the older one takes, if the newer one takes more. */
  readonly argumentsMax: number;
  /** The names of properties that only the newer function, or one of the newer migrations, has in its text. */
  readonly words: ReadonlySet<string>;
}

/** Tells which calls of a newer release an older one cannot run. */
export class NewerArguments {
  /** By function. One that the older release lacks has none. */
  readonly #additions = new Map<string, Additions | undefined>();

  constructor(older: Release, newer: Release) {
    const [known, ofMigrations] = [new Set(wordsOfMigrations(older)), wordsOfMigrations(newer)];
    const newInSchema = ofMigrations.filter((word) => !known.has(word));
    const own = new Map(older.functions.map((each) => [each.name, each]));
    for (const each of newer.functions) {
      const before = own.get(each.name);
      this.#additions.set(each.name, before && additionsOf(before, each, newInSchema));
    }
  }

  /** Why the older release cannot run a call; undefined if nothing speaks against it. */
  obstacleTo({ name, args }: Call): string | undefined {
    const additions = this.#additions.get(name);
    if (additions === undefined) return this.#additions.has(name) ? 'is new' : undefined;
    if (additions.argumentsMax === Infinity && additions.words.size === 0) return undefined;
    const values = decodeValue(args);
    if (!Array.isArray(values)) return undefined;
    if (values.findLastIndex((value) => value !== undefined) >= additions.argumentsMax) return 'has a new argument';
    const property = propertyAmong(values, additions.words);
    return property && `has an argument with the new property ${shown(property)}`;
  }
}

function additionsOf(older: FunctionOutline, newer: FunctionOutline, newInSchema: readonly string[]): Additions {
  const known = new Set(older.words);
  return {
    argumentsMax: newer.parameters > older.parameters ? older.parameters : Infinity,
    words: new Set([...newer.words, ...newInSchema].filter((word) => !known.has(word))),
  };
}

function wordsOfMigrations({ migrations }: Release): string[] {
  return wordsOf(migrations.map(({ text }) => text.replaceAll(/--[^\n]*/g, '')).join('\n'));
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
