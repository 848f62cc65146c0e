import { record, shown } from './argument-rules.js';
import { FlotillaError } from './flotilla-error.js';

/** The options that a call takes, and the unknown ones that it must not ignore. */
export interface KnownOptions {
  /** For messages, such as `put`. */
  readonly call: string;
  readonly names: readonly string[];
  /** Matches the names that ask for another result, written in lower case and without `_` and `-`. */
  readonly refused?: RegExp;
}

/** Options that change how a result is reached, but not the result. A misspelt one is no reason to refuse a call. */
const HARMLESS = /^(signal|consistency|onConnection|buffered.*|.*[tT]imeoutMs)$/;
/** Flags that ask for something by being false. */
const ON_BY_DEFAULT = /overwrite|replace|upsert|create|inclusive/;
/** Bounds the memory and the output of a program that makes up option names. */
const WARNINGS_MAX = 100;
const warned = new Set<string>();

/**
 * Refuses an unknown option whose absence would change the result: one that `refused` matches, or a misspelling of a
 * known one. Warns once about any other, since programs pass such options and work.
 *
 * @throws {FlotillaError} InvalidArgument
 */
export function checkUnknownOptions(options: unknown, { call, names, refused }: KnownOptions): void {
  if (options === undefined) return;
  const given = record('options', options);
  for (const name of Object.keys(given)) {
    const value = given[name];
    if (value === undefined || value === null || names.includes(name)) continue;
    const word = plain(name);
    const meant = names.find((known) => isMisspelling(word, plain(known)));
    const advice = meant === undefined ? `It takes ${names.join(', ')}` : `Did you mean ${meant}?`;
    const reason = `${call} does not take ${shown(name)}`;
    const matters = meant === undefined ? refused?.test(word) === true : !HARMLESS.test(meant);
    if (matters && (value !== false || ON_BY_DEFAULT.test(word))) {
      throw new FlotillaError('InvalidArgument', {
        message: `${reason}, and would do something else without it. ${advice}`,
        details: { argument: name, reason },
      });
    }
    if (warned.has(reason) || warned.size >= WARNINGS_MAX) continue;
    warned.add(reason);
    console.warn(`flotilla: ${reason}, and ignores it. ${advice}`);
  }
}

function plain(name: string): string {
  return name.toLowerCase().replaceAll(/[-_]/g, '');
}

/** Whether a word lacks the unit of a known one, or differs by at most one wrong, missing, extra or swapped letter. */
function isMisspelling(word: string, known: string): boolean {
  if (word === known || `${word}ms` === known) return true;
  // In a short word, one changed letter gives another valid word: `end` and `env`.
  if (known.length < 5) return false;
  let at = 0;
  while (word[at] === known[at]) at++;
  const [rest, wanted] = [word.slice(at), known.slice(at)];
  const swapped = `${wanted.charAt(1)}${wanted.charAt(0)}${wanted.slice(2)}`;
  return rest === swapped || rest === wanted.slice(1) || [wanted, wanted.slice(1)].includes(rest.slice(1));
}
