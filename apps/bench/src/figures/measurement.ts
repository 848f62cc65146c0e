import { parseArgs } from 'node:util';
import type { Table } from './table.js';

/**
 * The flags of a measurement. The methods throw RangeError for a value that is not positive, or not among the choices.
 */
export interface Flags {
  text(name: string): string;
  number(name: string): number;
  numbers(name: string): readonly number[];
  choices<const Word extends string>(name: string, allowed: readonly Word[]): readonly Word[];
}

/** A benchmark whose result is one table. */
export interface Measurement {
  readonly name: string;
  readonly description: string;
  /** All flags, with their defaults. */
  readonly flags: Readonly<Record<string, string>>;
  measure(flags: Flags): Promise<Table>;
}

export function usageOf({ name, description, flags }: Measurement): string {
  const words = Object.entries(flags).map(([flag, value]) => `[--${flag} ${value || '…'}]`);
  return `bench ${[name, ...words].join(' ')} [--json]\n\n${description}`;
}

/** Reads the command line of a measurement. Throws for an unknown flag. */
export function parseFlags({ flags }: Pick<Measurement, 'flags'>, words: readonly string[]): Flags {
  const options = Object.fromEntries(Object.keys(flags).map((name) => [name, { type: 'string' } as const]));
  const { values } = parseArgs({ args: [...words], options });
  const text = (name: string): string => values[name] ?? flags[name] ?? '';
  const list = (name: string): readonly string[] => text(name).split(',');
  return {
    text,
    number: (name) => positive(name, text(name)),
    numbers: (name) => list(name).map((word) => positive(name, word)),
    choices: (name, allowed) => list(name).map((word) => chosen(name, word, allowed)),
  };
}

function chosen<Word extends string>(name: string, word: string, allowed: readonly Word[]): Word {
  const found = allowed.find((each) => each === word);
  if (found === undefined) throw new RangeError(`--${name} must be a list of ${allowed.join(' and ')}, got ${word}`);
  return found;
}

function positive(name: string, word: string): number {
  const number = Number(word);
  if (!(number > 0)) throw new RangeError(`--${name} must be a positive number, got ${word}`);
  return number;
}
