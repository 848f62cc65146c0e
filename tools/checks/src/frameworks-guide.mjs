// A user's project with the files of docs/guide/frameworks.md, and a server for it.
import { cpSync, mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { Fleet } from '@flotilla/fleet';
import { inject } from 'vitest';
import { namedFiles } from './examples.mjs';
import { emptyFolder, projectWith } from './user-computer.mjs';
import { read, root } from './workspace.mjs';

/** One server that lets in local pages, as `flotilla dev` does. */
export function startServer() {
  const allowedOrigins = ['http://127.0.0.1:*', 'http://localhost', 'http://localhost:*'];
  return Fleet.start(emptyFolder(), { count: 1, groups: 2, settings: { allowedOrigins } });
}

/** Gives the server a key, and returns a token for all its data. */
export async function tokenFor(fleet) {
  const { connect, createTokenKey, signToken } = await import(pathToFileURL(join(root, 'dist/index.js')).href);
  const { privateKey, publicKey } = await createTokenKey();
  await using db = await connect(fleet.at(1).listen);
  await db.admin.tokens.addKey(publicKey);
  return await signToken(privateKey, {
    subject: 'worker',
    ttlMs: 3_600_000,
    grants: [{ keyspace: 0, prefix: '', allow: ['read', 'write'] }],
  });
}

/**
 * Installs the tarball and packages, adds the page's files and those of a folder in testdata, and returns the project.
 */
export function guideProject({ address, testdata, packages = [] }) {
  const cwd = projectWith(inject('flotilla').tarball, ...packages);
  for (const { name, code } of namedFiles(read('docs/guide/frameworks.md'), ['js', 'jsx', 'svelte', 'vue'])) {
    mkdirSync(dirname(join(cwd, name)), { recursive: true });
    writeFileSync(join(cwd, name), code.replace('ws://127.0.0.1:7101', address));
  }
  if (testdata !== undefined) cpSync(join(root, 'tools/checks/testdata', testdata), cwd, { recursive: true });
  return cwd;
}
