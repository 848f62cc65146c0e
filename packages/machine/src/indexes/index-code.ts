import { crc32c, utf8Encode } from '@flotilla/bytes';
import { limitExceeded } from '@flotilla/errors/internal';
import { asUser, checkSize, kindOf } from '@flotilla/machine-format/internal';
import { encodeParts, VALUE_END } from '@flotilla/protocol/internal';
import type { AnyMachine } from '../define-machine.js';

/** The encoded value of one entry. With the longest key of an instance, it fits into a key of the store. */
const VALUE_BYTES_MAX = 768;
/** The entries of one instance in all indexes. With the largest change of a state, they fit into one request. */
const ENTRIES_MAX = 1_000;
const LIST_BYTES_MAX = 64 * 1_024;
/** What an entry takes in the store beside its line, roughly. */
const ENTRY_BYTES = 120;
const LINE_FEED = 0x0a;

/** An index, with a digest of its code in eight hexadecimal digits. */
export interface SignedIndex {
  readonly name: string;
  readonly signature: string;
}

/** The entries of one state. */
export interface Indexed {
  /** See `ENTRIES_SUFFIX`. */
  readonly list: Uint8Array;
  /** The signatures of the indexes for which the list is right, one after the other. */
  readonly signatures: string;
  /** What the functions of the other indexes threw, by name. */
  readonly failures?: ReadonlyMap<string, unknown>;
}

interface Index extends SignedIndex {
  readonly valueOf: (state: never) => unknown;
}

export const NOT_INDEXED: Indexed = { list: new Uint8Array(0), signatures: '' };

/** The indexes of one version of a machine. */
export class IndexCode {
  /** In the order of their names. */
  readonly all: readonly SignedIndex[];
  readonly signatures: string;
  readonly #indexes: readonly Index[];

  constructor({ indexes = {}, version }: AnyMachine) {
    this.#indexes = Object.entries(indexes)
      .sort(([one], [other]) => (one < other ? -1 : 1))
      .map(([name, valueOf]) => ({ name, valueOf, signature: signatureOf(name, version, valueOf) }));
    this.all = this.#indexes.map(({ name, signature }) => ({ name, signature }));
    this.signatures = signaturesOf(this.all);
  }

  /** Throws what a function throws, and InvalidArgument or LimitExceeded for values that no index can hold. */
  entriesOf(state: unknown): Indexed {
    if (this.#indexes.length === 0) return NOT_INDEXED;
    const lines: string[] = [];
    for (const index of this.#indexes) lines.push(...linesOf(index, state));
    return { list: listOf(lines), signatures: this.signatures };
  }

  /** Like `entriesOf`, but an index that fails is left out, so that it holds up no other. */
  entriesDespiteFailures(state: unknown): Indexed {
    const failures = new Map<string, unknown>();
    let lines: string[] = [];
    let { list } = NOT_INDEXED;
    for (const index of this.#indexes) {
      try {
        const more = [...lines, ...linesOf(index, state)];
        [lines, list] = [more, listOf(more)];
      } catch (error) {
        failures.set(index.name, error);
      }
    }
    return { list, signatures: signaturesOf(this.all.filter(({ name }) => !failures.has(name))), failures };
  }
}

export function signaturesOf(indexes: readonly SignedIndex[]): string {
  return indexes.map(({ signature }) => signature).join('');
}

/** What the entries of a list take in the store, roughly. */
export function bytesOfEntries(list: Uint8Array): number {
  let lines = list.length === 0 ? 0 : 1;
  for (let at = 0; (at = list.indexOf(LINE_FEED, at) + 1) > 0;) lines++;
  return 2 * list.length + lines * ENTRY_BYTES;
}

function linesOf({ name, valueOf }: Index, state: unknown): string[] {
  const value = asUser(() => valueOf(state as never));
  if (value === undefined) return [];
  if (kindOf(value) !== 'set') return [lineOf(name, value)];
  checkCount((value as Set<unknown>).size);
  // Two arrays may be equal. The order makes the list the same for the same values.
  return [...new Set(Array.from(value as Set<unknown>, (each) => lineOf(name, each)))].sort();
}

function lineOf(name: string, value: unknown): string {
  const subject = `a value of the index ${name}`;
  const parts = encodeParts(subject, value);
  if (3 * parts.length > VALUE_BYTES_MAX) checkSize(subject, utf8Encode(parts).length, VALUE_BYTES_MAX);
  return `${name}/${parts}${VALUE_END}`;
}

function listOf(lines: readonly string[]): Uint8Array {
  checkCount(lines.length);
  const list = utf8Encode(lines.join('\n'));
  checkSize('the index entries of one instance', list.length, LIST_BYTES_MAX);
  return list;
}

function checkCount(entries: number): void {
  if (entries <= ENTRIES_MAX) return;
  const message = `an instance can have ${ENTRIES_MAX} index entries; nothing was changed`;
  throw limitExceeded('index entries of one instance', ENTRIES_MAX, entries, message);
}

/** A string, a comment, a word, or any other sign. */
const TOKEN = /(["'`])(?:\\.|(?!\1)[^\\])*\1|\/\/.*|\/\*[^]*?\*\/|[\w$]+|=>|\S/g;

/**
 * Changes when the function is edited. It ignores what differs between the runtimes and minifiers that may run one
 * source in one cluster: spaces, comments, quotes, optional signs, and the name of the parameter.
 */
export function signatureOf(name: string, version: number, valueOf: Index['valueOf']): string {
  const tokens = (String(valueOf).match(TOKEN) ?? []).filter((token) => !/^(\/[/*]|;$)/.test(token));
  const first = tokens[1] === '=>' ? tokens[0] : tokens[tokens.indexOf('(') + 1];
  const parameter = /^[\w$]/.test(first ?? '') ? first : undefined;
  const text = tokens
    .map((token, at) => (token === parameter && tokens[at - 1] !== '.' ? '_' : token.replace(/^["'`]([^]*).$/, '"$1"')))
    .join(' ')
    .replaceAll(/ ,(?= [)\]}])/g, '')
    .replaceAll(/\( ([\w$]+(?: \. [\w$]+)*) \)/g, '$1');
  return crc32c(utf8Encode(`${name} ${version} ${text}`.toWellFormed()))
    .toString(16)
    .padStart(8, '0');
}
