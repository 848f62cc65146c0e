import { basename, dirname } from 'node:path';
import type { FlotillaClient } from '@flotilla/client';
import { createTokenKey, type TokenKeyOptions } from '@flotilla/tokens';
import { type Command, Option } from 'commander';
import { readText, writeFiles } from '../certificates/certificate-files.js';
import { clusterCommand, commandGroup, type ConnectionOptions } from '../cli/command-options.js';
import { withClient } from '../cli/connection.js';
import { ignoreInProject } from '../files/ignore-files.js';
import { json, line, printResult, warn } from '../output/print.js';
import { printTable } from '../output/table.js';

interface CreateOptions extends ConnectionOptions, TokenKeyOptions {
  readonly out: string;
  readonly add: boolean;
  readonly overwrite?: boolean;
}

/** `flotilla token key`: the keys whose tokens the cluster accepts. */
export function tokenKeyCommand(): Command {
  const commands = [createCommand(), addCommand(), removeCommand(), listCommand()];
  return commandGroup('key', 'the keys that sign tokens; the cluster stores only public ones', commands);
}

function createCommand(): Command {
  return clusterCommand('create', 'create a key, and add its public half to the cluster')
    .option('--out <file>', 'the private key; the public one is written beside it', 'token-key.json')
    .addOption(
      new Option('--algorithm <name>', 'of its signatures').choices(['ES256', 'EdDSA', 'Ed25519']).default('ES256'),
    )
    .option('--audience <text>', 'the "aud" of its tokens (default: a random value)')
    .option('--no-add', 'only write the files; needs no cluster')
    .option('--overwrite', 'replace existing files')
    .action(async (options: CreateOptions) => {
      // It connects first, so that no file is left behind if there is no cluster.
      await (options.add ? withClient(options, (client) => createKey(options, client)) : createKey(options));
    });
}

async function createKey(options: CreateOptions, client?: FlotillaClient): Promise<void> {
  const { out, algorithm, audience } = options;
  const { privateKey, publicKey } = await createTokenKey({ algorithm, audience });
  const publicFile = `${out.replace(/\.json$/, '')}.public.json`;
  await writeFiles(
    [
      { path: out, text: `${JSON.stringify(privateKey)}\n`, access: 'secret' },
      { path: publicFile, text: `${JSON.stringify(publicKey)}\n`, access: 'public' },
    ],
    options.overwrite === true ? 'overwrite' : 'keep',
  );
  const ignoredIn = await ignoreInProject(dirname(out), basename(out), process.cwd());
  const howToAdd = `flotilla token key add ${publicFile}`;
  await client?.admin.tokens.addKey(publicKey).catch((error: unknown) => {
    if (options.json !== true) warn(`the key was written to ${out}. To try again: ${howToAdd}`);
    throw error;
  });
  printResult(options, { id: publicKey.kid, publicKey, files: [out, publicFile], added: options.add }, [
    `key         ${publicKey.kid} (${publicKey.alg}, audience ${publicKey.aud})`,
    `wrote       ${out} (secret)`,
    `wrote       ${publicFile}`,
    ...ignoredIn.map((file) => `ignored in  ${file}`),
    options.add ? 'the cluster accepts its tokens' : `add it with ${howToAdd}`,
  ]);
}

function addCommand(): Command {
  return clusterCommand('add', 'accept the tokens of a key')
    .argument('<file>', 'the public key, such as token-key.public.json')
    .action(async (file: string, options: ConnectionOptions) => {
      const key = await readText(file, 'Make a key first: flotilla token key create --no-add');
      await withClient(options, ({ admin }) => admin.tokens.addKey(key));
      const { kid } = JSON.parse(key) as { readonly kid: string };
      printResult(options, { id: kid, added: true }, [`the cluster accepts the tokens of the key ${kid}`]);
    });
}

function removeCommand(): Command {
  return clusterCommand('remove', 'refuse all tokens of a key, also on open connections')
    .argument('<id>', 'as "flotilla token key list" shows it')
    .action(async (id: string, options: ConnectionOptions) => {
      await withClient(options, ({ admin }) => admin.tokens.removeKey(id));
      printResult(options, { id, removed: true }, [`the cluster refuses the tokens of the key ${id}`]);
    });
}

function listCommand(): Command {
  return clusterCommand('list', 'list the keys, and the revoked subjects').action(
    async (options: ConnectionOptions) => {
      const { keys, revoked } = await withClient(options, ({ admin }) => admin.tokens.list());
      if (options.json === true) return json({ keys, revoked });
      const keyRows = keys.map(({ id, publicKey, addedAtMs }) => [id, publicKey.alg, publicKey.aud, time(addedAtMs)]);
      if (keys.length === 0) line('no token keys; "flotilla token key create" adds one');
      else printTable(['KEY', 'ALGORITHM', 'AUDIENCE', 'ADDED'], keyRows);
      if (revoked.length === 0) return;
      line('');
      const subjectRows = revoked.map(({ subject, revokedAtMs }) => [{ text: subject }, time(revokedAtMs)]);
      printTable(['REVOKED SUBJECT', 'TOKENS ISSUED UP TO'], subjectRows);
    },
  );
}

function time(ms: number): string {
  return new Date(ms).toISOString().replace(/\.\d+Z$/, 'Z');
}
