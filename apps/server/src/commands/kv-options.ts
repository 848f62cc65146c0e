import type { Consistency, KeySelector } from '@flotilla/client';
import { invalidArgument } from '@flotilla/errors/internal';
import { type Command, Option } from 'commander';
import { keyspaceCommand, type KeyspaceOptions } from '../cli/command-options.js';
import { NotFound } from '../errors/exit-code.js';
import { textOf } from '../output/bytes-text.js';

/** Options of every command on keys. */
export type KvOptions = KeyspaceOptions & BytesOptions;

/** Options of every command that reads keys. */
export interface KvReadOptions extends KvOptions {
  readonly consistency: Consistency;
}

/** A command with the options of {@link KvOptions}. */
export function keyCommand(name: string, description: string): Command {
  const help = 'keys and values given here are base64, for those that are not text';
  return keyspaceCommand(name, description).option('--base64', help);
}

/** A command with the options of {@link KvReadOptions}. */
export function readCommand(name: string, description: string): Command {
  return keyCommand(name, description).addOption(
    new Option('--consistency <how>', 'how fresh')
      .choices(['linearizable', 'follower', 'stale'])
      .default('linearizable'),
  );
}

/** Options of commands on a key or a range. */
export interface KvRangeOptions extends KvOptions {
  readonly prefix?: string;
  readonly from?: string;
  readonly prevKv?: boolean;
}

/** A command whose arguments select keys. `verb` says what it does with them. */
export function rangeCommand(name: string, description: string, verb: string): Command {
  return keyCommand(name, description)
    .argument('[key]')
    .argument('[end]', `${verb} [key, end)`)
    .option('--prefix <prefix>', 'all keys with this prefix')
    .option('--from <key>', 'all keys starting at this one');
}

/** How keys and values are written on the command line. */
export interface BytesOptions {
  readonly base64?: boolean;
}

/** The arguments that select keys. */
export interface SelectorWords extends BytesOptions {
  readonly key?: string | undefined;
  readonly end?: string | undefined;
  readonly prefix?: string | undefined;
  readonly from?: string | undefined;
}

/**
 * A key or value as the command line has it: text, or with `--base64` the bytes that it stands for.
 * @throws InvalidArgument
 */
export function bytesArgument(text: string, { base64 }: BytesOptions): string | Uint8Array {
  if (base64 !== true) return text;
  // The same notation as in the output of bytes that are not UTF-8.
  const digits = text.replace(/^base64:/, '');
  const bytes = Buffer.from(digits, 'base64');
  if (bytes.toString('base64').replace(/=+$/, '') === digits.replace(/=+$/, '')) return Uint8Array.from(bytes);
  throw invalidArgument('base64', `"${text}" is not base64`);
}

/** The keys selected by the arguments. @throws InvalidArgument if the selection is missing or ambiguous */
export function selectorOf({ key, end, prefix, from, ...how }: SelectorWords): KeySelector {
  if ([key, prefix, from].filter((one) => one !== undefined).length !== 1) {
    throw invalidArgument('key', 'name a key, or a range with --prefix or --from');
  }
  if (prefix !== undefined) return { prefix: bytesArgument(prefix, how) };
  const first = bytesArgument(key ?? from ?? '', how);
  if (end !== undefined) return { key: first, end: bytesArgument(end, how) };
  return from === undefined ? first : { from: first };
}

/** The keys of a scan: all, unless they are narrowed. `--end` alone starts at the lowest possible key. */
export function scanSelectorOf(prefix: string | undefined, words: SelectorWords): KeySelector {
  const lowest = words.base64 === true ? 'AA==' : '\0';
  const { from = words.end === undefined ? undefined : lowest } = words;
  return selectorOf({ ...words, from, prefix: from === undefined ? (prefix ?? '') : prefix });
}

/** `the key "a"`, for messages. */
export function theKey(key: string | Uint8Array): string {
  return `the key "${typeof key === 'string' ? key : textOf(key)}"`;
}

export function keyNotFound(key: string | Uint8Array, advice: string = ''): NotFound {
  return new NotFound(`${theKey(key)} does not exist${advice}`);
}
