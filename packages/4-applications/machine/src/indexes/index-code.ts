import { utf8Encode } from '@flotilla/bytes/internal';
import { checkSize, limitExceeded } from '@flotilla/errors/internal';
import { asUser, kindOf } from '@flotilla/machine-format/internal';
import { encodeParts, VALUE_END } from '@flotilla/protocol/internal';
import type { AnyMachine } from '../machine-types.js';
import { checksumOf, signatureOf } from './text-signature.js';

/** The encoded value of one entry. With the longest key of an instance, it fits into a key of the store. */
const VALUE_BYTES_MAX = 768;
/** The entries of one instance in all indexes. With the largest change of a state, they fit into one request. */
const ENTRIES_MAX = 1_000;
export const LIST_BYTES_MAX: number = 64 * 1_024;
/** What an entry takes in the store beside its line, roughly. */
const ENTRY_BYTES = 120;
const LINE_FEED = 0x0a;

/** An index in the code of a machine. */
export interface CodedIndex {
  readonly name: string;
  /** See `signatureOf`. */
  readonly signature: string;
  /** The version that follows from its declared revision, if it has one. */
  readonly declared: string | undefined;
}

/** What the indexes give for one state, by their names. Each index is in one of the two maps. */
export interface IndexValues {
  /** The encoded values of the entries, sorted. */
  readonly values: ReadonlyMap<string, readonly string[]>;
  /** What the function threw, or why no index can hold its result. */
  readonly failures: ReadonlyMap<string, unknown>;
  /** The errors for those in `values` with which the state passes the limits of all indexes together. */
  readonly excesses: ReadonlyMap<string, unknown>;
  /** What the entries take in the store, roughly. */
  readonly bytes: number;
}

interface Index extends CodedIndex {
  readonly valueOf: (state: never) => unknown;
}

export const NO_VALUES: IndexValues = { values: new Map(), failures: new Map(), excesses: new Map(), bytes: 0 };

/**
 * Stands for the failure of an index whose entries depend on a generated value that its instance has not stored yet.
 */
export const NOT_STORED_YET: Error = new Error('the index reads a generated value that is not stored yet');

function differingIndexes(one: IndexValues, other: IndexValues): string[] {
  const names = [...one.values.keys(), ...one.failures.keys()];
  return names.filter((name) => one.values.get(name)?.join('\n') !== other.values.get(name)?.join('\n'));
}

/** What two evaluations for one stored state agree on. */
export function commonValuesOf(one: IndexValues, other: IndexValues): IndexValues {
  const open = differingIndexes(one, other);
  return {
    values: new Map([...one.values].filter(([name]) => !open.includes(name))),
    failures: new Map([...one.failures, ...open.map((name) => [name, NOT_STORED_YET] as const)]),
    excesses: one.excesses,
    bytes: one.bytes,
  };
}

/** The indexes of one version of a machine. */
export class IndexCode {
  /** In the order of their names. */
  readonly all: readonly CodedIndex[];
  readonly #indexes: readonly Index[];

  constructor({ indexes = {}, indexRevisions = {}, version }: AnyMachine) {
    const declaredOf = (name: string): string | undefined =>
      Object.hasOwn(indexRevisions, name) && indexRevisions[name] !== undefined
        ? `r${checksumOf(`${name} ${indexRevisions[name]}`).slice(1)}`
        : undefined;
    this.all = this.#indexes = Object.entries(indexes)
      .sort(([one], [other]) => (one < other ? -1 : 1))
      .map(([name, valueOf]) => ({
        name,
        valueOf,
        signature: signatureOf(name, version, valueOf),
        declared: declaredOf(name),
      }));
  }

  /** Never throws. An index that fails holds up no other. */
  valuesOf(state: unknown): IndexValues {
    if (this.#indexes.length === 0) return NO_VALUES;
    const values = new Map<string, readonly string[]>();
    let failures: Map<string, unknown> | undefined;
    let excesses: Map<string, unknown> | undefined;
    let [entries, listBytes] = [0, -1];
    for (const index of this.#indexes) {
      try {
        const own = encodedValuesOf(index, state);
        const bytes = own.reduce((sum, value) => sum + index.name.length + 2 + bytesOfText(value), 0);
        checkListSize(bytes - 1);
        values.set(index.name, own);
        [entries, listBytes] = [entries + own.length, listBytes + bytes];
        checkCount(entries);
        checkListSize(listBytes);
      } catch (error) {
        (values.has(index.name) ? (excesses ??= new Map()) : (failures ??= new Map())).set(index.name, error);
      }
    }
    return {
      values,
      failures: failures ?? NO_VALUES.failures,
      excesses: excesses ?? NO_VALUES.excesses,
      bytes: 2 * (listBytes + 1) + entries * ENTRY_BYTES,
    };
  }

  /** All indexes fail for one reason, such as a state that cannot be migrated. */
  failedWith(error: unknown): IndexValues {
    return { ...NO_VALUES, failures: new Map(this.#indexes.map(({ name }) => [name, error])) };
  }
}

/** What the entries of a list take in the store, roughly. */
export function bytesOfEntries(list: Uint8Array): number {
  let lines = list.length === 0 ? 0 : 1;
  for (let at = 0; (at = list.indexOf(LINE_FEED, at) + 1) > 0;) lines++;
  return 2 * list.length + lines * ENTRY_BYTES;
}

export function bytesOfText(text: string): number {
  return /^[ -~]*$/.test(text) ? text.length : utf8Encode(text).length;
}

function encodedValuesOf({ name, valueOf }: Index, state: unknown): string[] {
  const value = asUser(() => valueOf(state as never));
  if (value === undefined) return [];
  if (kindOf(value) !== 'set') return [encoded(name, value)];
  checkCount((value as Set<unknown>).size);
  // Two arrays may be equal. The order makes the list the same for the same values.
  return [...new Set(Array.from(value as Set<unknown>, (each) => encoded(name, each)))].sort();
}

function encoded(name: string, value: unknown): string {
  const subject = `a value of the index ${name}`;
  const parts = encodeParts(subject, value, VALUE_BYTES_MAX);
  if (3 * parts.length > VALUE_BYTES_MAX) checkSize(subject, utf8Encode(parts).length, VALUE_BYTES_MAX);
  return parts + VALUE_END;
}

function checkCount(entries: number): void {
  if (entries <= ENTRIES_MAX) return;
  const message = `an instance can have ${ENTRIES_MAX} index entries; nothing was changed`;
  throw limitExceeded('index entries of one instance', ENTRIES_MAX, entries, message);
}

function checkListSize(bytes: number): void {
  checkSize('the index entries of one instance', bytes, LIST_BYTES_MAX);
}
