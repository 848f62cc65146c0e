import { readFile } from 'node:fs/promises';
import { buffer } from 'node:stream/consumers';
import { utf8Decode } from '@flotilla/bytes/internal';
import { invalidArgument } from '@flotilla/errors/internal';
import { type Command, Option } from 'commander';
import { interruption } from '../cli/connection.js';
import { wholeNumber } from '../cli/flag-values.js';
import { ConditionFailed } from '../errors/exit-code.js';
import { pairJson, prevJson, textOf } from '../output/bytes-text.js';
import { printResult } from '../output/print.js';
import { ttlOf, type TtlOptions, withTtlOption } from './kv-expiry.js';
import { withWriter } from './kv-lock.js';
import {
  bytesArgument,
  keyCommand,
  type KvOptions,
  type KvRangeOptions,
  rangeCommand,
  selectorOf,
  theKey,
} from './kv-options.js';

interface ConditionOptions {
  readonly ifExists?: boolean;
  readonly ifUnchanged?: number;
}

interface PutOptions extends KvOptions, TtlOptions, ConditionOptions {
  readonly keepTtl?: boolean;
  readonly ifMissing?: boolean;
  readonly asJson?: boolean;
  readonly prevKv?: boolean;
  readonly file?: string;
}

const STANDARD_INPUT = '-';

/** `flotilla kv put KEY VALUE`; the value may come from standard input or a file, byte for byte. */
export function kvPutCommand(): Command {
  return withTtlOption(
    keyCommand('put', 'write a key'),
    'delete it after this time, such as 30s or 2h (default: never)',
  )
    .option('--keep-ttl', 'keep its expiry; --ttl then counts only if it has none, and without --ttl it must exist')
    .addOption(
      new Option('--if-exists', 'only if it exists; otherwise exit with 6').conflicts(['ifMissing', 'ifUnchanged']),
    )
    .addOption(new Option('--if-missing', 'only if it does not exist; otherwise exit with 6').conflicts('ifUnchanged'))
    .addOption(ifUnchangedOption())
    .option('--as-json', 'refuse a value that is not JSON')
    .argument('<key>')
    .argument('[value]', 'or - to read it from standard input')
    .option('--file <path>', 'read the value from a file, byte for byte')
    .option('--prev-kv', 'print the previous value')
    .addHelpText('after', '\nA value that begins with a dash goes after --, as in: flotilla kv put flags -- --verbose')
    .action(async (key: string, value: string | undefined, options: PutOptions) => {
      const name = bytesArgument(key, options);
      const bytes = await valueOf(value, options);
      if (options.asJson === true) checkJson(bytes);
      const { keepTtl = false, ifMissing = false, ifExists = false } = options;
      const how = {
        keepTtl,
        ifMissing,
        ifExists,
        prevKv: options.prevKv ?? false,
        ...ttlOf(options),
        ...conditionOf(options),
      };
      const { group, revision, prevKv, succeeded } = await withWriter(options, (client, underLock) =>
        client.put(name, bytes, { ...how, ...underLock }),
      );
      if (succeeded === false) throw conditionFailed(name, options, 'written');
      const before = prevKv === undefined ? [] : [`before: ${textOf(prevKv.value)}`];
      printResult(options, { group, revision, ...prevJson(prevKv) }, [
        `OK (revision ${revision} of group ${group})`,
        ...before,
      ]);
    });
}

function checkJson(value: string | Uint8Array): void {
  try {
    JSON.parse(typeof value === 'string' ? value : utf8Decode(value));
  } catch (cause) {
    throw invalidArgument('value', `the value is not JSON, so nothing was written: ${(cause as Error).message}`);
  }
}

function ifUnchangedOption(): Option {
  const help = 'only if this is its modRevision, as kv get --json shows it (0: missing); otherwise exit with 6';
  return new Option('--if-unchanged <revision>', help).argParser(wholeNumber(0));
}

/** The client takes `ifUnchanged: undefined` for a condition. */
function conditionOf({ ifUnchanged }: ConditionOptions): ConditionOptions {
  return ifUnchanged === undefined ? {} : { ifUnchanged };
}

function conditionFailed(
  key: string | Uint8Array,
  { ifExists = false, ifUnchanged = 0 }: ConditionOptions,
  verb: string,
): ConditionFailed {
  const why = ifExists ? 'does not exist' : ifUnchanged === 0 ? 'exists' : `is not at revision ${ifUnchanged}`;
  return new ConditionFailed(`${theKey(key)} ${why}; nothing was ${verb}`);
}

async function valueOf(value: string | undefined, options: PutOptions): Promise<string | Uint8Array> {
  const { file } = options;
  if ((value === undefined) === (file === undefined)) {
    throw invalidArgument('value', 'give one value: as an argument, - for standard input, or with --file');
  }
  if (file !== undefined) {
    return await readFile(file).catch((cause: unknown) => {
      throw invalidArgument('file', `${file} cannot be read: ${(cause as Error).message}`);
    });
  }
  return value === STANDARD_INPUT || value === undefined ? await buffer(process.stdin) : bytesArgument(value, options);
}

export function kvDeleteCommand(): Command {
  return rangeCommand('del', 'delete a key or a range; says how many keys existed', 'deletes')
    .option('--prev-kv', 'print the previous values')
    .addOption(ifUnchangedOption().conflicts(['prefix', 'from']))
    .action(async (key: string | undefined, end: string | undefined, options: KvRangeOptions & ConditionOptions) => {
      const selector = selectorOf({ ...options, key, end });
      if (options.ifUnchanged !== undefined && end !== undefined)
        throw invalidArgument('end', '--if-unchanged takes one key, not a range');
      const { deleted, prevKvs, succeeded } = await withWriter(options, async (client, underLock) => {
        const { prevKv = false } = options;
        return await client.delete(selector, { prevKv, signal: interruption(), ...conditionOf(options), ...underLock });
      });
      if (succeeded === false) throw conditionFailed(bytesArgument(key ?? '', options), options, 'deleted');
      const previous = prevKvs.map(pairJson);
      const lines = [`deleted ${deleted}`, ...previous.map((pair) => JSON.stringify(pair))];
      printResult(options, options.prevKv === true ? { deleted, prevKvs: previous } : { deleted }, lines);
    });
}
