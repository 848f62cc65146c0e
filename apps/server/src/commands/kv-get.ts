/// <reference lib="es2026.json" />
import type { KeyValuePair } from '@flotilla/client';
import { isFlotillaError } from '@flotilla/errors';
import { printable } from '@flotilla/node/internal';
import { type Command, Option } from 'commander';
import { withKeyspace } from '../cli/connection.js';
import { wholeNumber } from '../cli/flag-values.js';
import { linesOf, pairJson } from '../output/bytes-text.js';
import { json } from '../output/print.js';
import { bytesArgument, keyNotFound, type KvReadOptions, readCommand } from './kv-options.js';

interface GetOptions extends KvReadOptions {
  readonly revision?: number;
  readonly raw?: boolean;
  readonly asJson?: boolean;
}

/** `flotilla kv get KEY`. */
export function kvGetCommand(): Command {
  return readCommand('get', 'read a key')
    .argument('<key>')
    .option('--revision <revision>', 'as of this revision of its group', wholeNumber(1))
    .option('--raw', 'the bytes of the value, also on a terminal, and no newline after them')
    .addOption(new Option('--as-json', 'the value must be JSON: indent it, or with --json embed it').conflicts('raw'))
    .action(async (key: string, options: GetOptions) => {
      const { consistency, revision = 0, raw = false, asJson = false } = options;
      const name = bytesArgument(key, options);
      const pair = await withKeyspace(options, (client) =>
        client.get(name, { consistency, revision, withTtl: options.json === true }).catch((error: unknown) => {
          // Servers that refuse `withTtl` have no keys that expire.
          if (!isFlotillaError(error, 'IncompatibleVersion')) throw error;
          return client.get(name, { consistency, revision });
        }),
      );
      if (pair === undefined) throw keyNotFound(name);
      if (options.json === true) json({ ...pairJson(pair), ...(asJson ? { value: exactJson(pair) } : {}) });
      else if (!asJson) printValue(pair.value, raw);
      else process.stdout.write(`${JSON.stringify(exactJson(pair), undefined, 2).replaceAll(/[^\n]+/g, printable)}\n`);
    });
}

/** Prints a value and a newline. Only a terminal gets control characters escaped. */
export function printValue(value: Uint8Array, raw: boolean): void {
  process.stdout.write(process.stdout.isTTY && !raw ? linesOf(value) : value);
  if (!raw) process.stdout.write('\n');
}

/** The value for `JSON.stringify`, with all digits of its numbers. @throws InvalidValue */
function exactJson(pair: KeyValuePair): unknown {
  try {
    return JSON.parse(pair.text(), (_, value: unknown, { source }) =>
      typeof value === 'number' && source !== undefined ? JSON.rawJSON(source) : value,
    );
  } catch {
    // It throws an error that names the key.
    return pair.json();
  }
}
