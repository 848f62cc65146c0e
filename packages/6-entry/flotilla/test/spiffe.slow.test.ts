import { join } from 'node:path';
import { freePort, temporaryFolder, type TemporaryFolder, until } from '@flotilla/fleet';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { SvidAuthority, writeSvid } from '../../../4-applications/node/test/trust-domain.js';
import { connect, createTokenKey, replicate, serve, signToken, type StateMachine } from '../src/index.js';

const DB = 'spiffe://example.org/db';
const APP = 'spiffe://example.org/app';
const authority = await SvidAuthority.create('example.org');
let folder: TemporaryFolder;

beforeEach(async () => void (folder = await temporaryFolder()));
afterEach(() => folder[Symbol.asyncDispose]());

async function svidFolder(name: string, id: string, signer = authority, bundle = [signer]): Promise<string> {
  const path = join(folder.path, name);
  await writeSvid(path, await signer.issue(id), bundle);
  return path;
}

const freeAddress = async (): Promise<string> => `wss://127.0.0.1:${await freePort()}`;

test('serve gives an id the same role on a listener for pages, and tokens work there with the bundle alone', async () => {
  const [listen, listenPages] = [await freeAddress(), await freeAddress()];
  const foreign = await SvidAuthority.create('other.org');
  const bundle = [authority, foreign];
  const tls = await svidFolder('db', DB, authority, bundle);
  const options = { folder: join(folder.path, 'data'), listen, listenPages, numGroups: 1, tls };
  await using server = await serve({ ...options, spiffeMembers: DB, spiffeReaders: APP });
  await server.ready();
  const open = async (address: string, id: string) =>
    await connect(address, { tls: await svidFolder('client', id), spiffeServers: DB });
  await using reader = await open(listenPages, APP);
  await expect(reader.put('a', 'b')).rejects.toMatchObject({ code: 'PermissionDenied' });
  await expect(open(listenPages, `${APP}2`)).rejects.toThrow('is not in spiffeMembers');

  await using admin = await open(listen, DB);
  const { privateKey, publicKey } = await createTokenKey();
  await admin.admin.tokens.addKey(publicKey);
  const token = await signToken(privateKey, { subject: 'ada', grants: [{ keyspace: 0, prefix: '', allow: ['read'] }] });
  await using visitor = await connect(listenPages, { token, tls: { ca: authority.root }, spiffeServers: DB });
  expect(await visitor.get('a')).toBeUndefined();
});

test('replicate with a list of members knows them by their ids, and follows the files of a new authority', async () => {
  const members = { 1: await freeAddress(), 2: await freeAddress() };
  const machine: StateMachine = {
    apply: (commands) => commands.map(({ data }) => data),
    snapshot: () => ({ async *read() {}, release: () => undefined }),
    restore: () => Promise.resolve(),
  };
  const start = (id: number, tls: string) =>
    replicate({ id, members, machine, tls, folder: join(folder.path, `data-${id}`), spiffeMembers: DB });
  await expect(start(1, await svidFolder('1', APP))).rejects.toThrow('not a server according to spiffeMembers');
  await using first = await start(1, await svidFolder('1', DB));
  const next = await SvidAuthority.create('example.org');
  await svidFolder('1', DB, next);
  await using _second = await start(2, await svidFolder('2', DB, next));
  const proposed = await until('a command commits', () => first.propose(Uint8Array.of(7)).catch(() => false as const));
  expect(proposed.result).toEqual(Uint8Array.of(7));
});
