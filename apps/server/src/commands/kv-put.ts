import { readFile } from 'node:fs/promises';
import { FlotillaError } from '@flotilla/errors';
import { Command } from 'commander';
import { withClient } from '../cli/connection.js';
import { textOf } from '../output/bytes-text.js';
import { prevJson } from '../output/pair.js';
import { json, line } from '../output/print.js';
import { bytesArgument } from './kv-arguments.js';
import { addKvOptions, type KvOptions } from './kv-options.js';

interface PutOptions extends KvOptions {
  readonly prevKv?: boolean;
  readonly file?: string;
}

const STANDARD_INPUT = '-';

/** `flotilla kv put KEY VALUE`; the value may come from standard input or a file, byte for byte. */
export function kvPutCommand(): Command {
  const command = new Command('put').argument('<key>').argument('[value]', 'or - to read it from standard input');
  return addKvOptions(command)
    .description('write a key')
    .option('--file <path>', 'read the value from a file, byte for byte')
    .option('--prev-kv', 'print the previous value')
    .addHelpText('after', '\nA value that begins with a dash goes after --, as in: flotilla kv put flags -- --verbose')
    .action(async (key: string, value: string | undefined, options: PutOptions) => {
      const name = bytesArgument(key, options);
      const bytes = await valueOf(value, options);
      const { group, revision, prevKv } = await withClient(options, async (client) => {
        return await client.put(name, bytes, { keyspace: options.keyspace, prevKv: options.prevKv ?? false });
      });
      if (options.json === true) json({ group, revision, ...prevJson(prevKv) });
      else {
        line(`OK (revision ${revision} of group ${group})`);
        if (prevKv !== undefined) line(`before: ${textOf(prevKv.value)}`);
      }
    });
}

async function valueOf(value: string | undefined, options: PutOptions): Promise<string | Uint8Array> {
  const { file } = options;
  if ((value === undefined) === (file === undefined)) {
    throw invalid('value', 'give one value: as an argument, - for standard input, or with --file');
  }
  if (file !== undefined) {
    return await readFile(file).catch((cause: unknown) => {
      throw invalid('file', `${file} cannot be read: ${(cause as Error).message}`);
    });
  }
  return value === STANDARD_INPUT || value === undefined ? await standardInput() : bytesArgument(value, options);
}

async function standardInput(): Promise<Uint8Array> {
  const chunks: Buffer[] = [];
  for await (const chunk of process.stdin) chunks.push(chunk as Buffer);
  return Buffer.concat(chunks);
}

function invalid(argument: string, reason: string): FlotillaError<'InvalidArgument'> {
  return new FlotillaError('InvalidArgument', { message: reason, details: { argument, reason } });
}
