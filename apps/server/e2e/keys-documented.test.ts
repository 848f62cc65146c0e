import { join } from 'node:path';
import { Fleet, temporaryFolder, type TemporaryFolder, until } from '@flotilla/fleet';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { connect, type TestClient } from './harness/client.js';
import { commandsOf, DocumentedShell, type Typed } from './harness/documented-shell.js';

let folder: TemporaryFolder;
let servers: Fleet;
let shell: DocumentedShell;
let connected: TestClient;

const type = (commands: string): Promise<Typed> =>
  shell.type(`export FLOTILLA_ENDPOINTS=${servers.endpoints.join()}\n${commands}`);
const said = (text: string): unknown => expect.stringContaining(text);

beforeAll(async () => {
  folder = await temporaryFolder();
  servers = await Fleet.start(join(folder.path, 'cluster'), { count: 1, groups: 2 });
  shell = await DocumentedShell.open(folder.path);
  connected = await connect(servers.endpoints);
  await until('level 3', async () => (await servers.statuses()).every(({ clusterLevel = 0 }) => clusterLevel >= 3));
});
afterAll(async () => {
  for (const resource of [connected, shell, servers, folder]) await resource?.[Symbol.asyncDispose]();
});

test('the commands of docs/reference/keys.md do what the page says', async () => {
  const [commands = ''] = await commandsOf('reference/keys.md', 'On the command line');
  expect(await type(commands)).toMatchObject({
    code: 0,
    said: expect.stringMatching(/^2\dm.*^10$.*^ {2}"theme": "light"$/ms),
  });
  const { kvs } = await connected.client.keyspace('copy').range({ prefix: '' }, { withTtl: true });
  expect(kvs.map((pair) => [pair.keyText(), pair.text(), pair.ttlMs])).toEqual([
    ['session/7', 'ada, signed in', undefined],
    ['settings', '{"theme":"light"}', undefined],
    ['stock', '1', undefined],
  ]);
});

test('a failed condition or program writes nothing, and a sum beyond 2^53 is exact', async () => {
  await connected.client.put('count', '9007199254740992');
  expect(await type('flotilla kv del count --if-unchanged 99999')).toMatchObject({ code: 6 });
  expect(await type(`flotilla kv update count sh -c 'echo 0; exit 3'`)).toMatchObject({ code: 1 });
  expect(await type('flotilla kv add count 1 --json')).toMatchObject({ said: said('"value":9007199254740993}') });
});

test('a bad line stops the import of a file before it begins, and that of a pipe with exit code 5', async () => {
  await type(`printf '{"key":"a","value":1}\\noops\\n' >bad.jsonl`);
  expect(await type('flotilla kv import bad.jsonl')).toMatchObject({ code: 2, said: said('line 2') });
  expect(await connected.client.get('a')).toBeUndefined();
  expect(await type('cat bad.jsonl | flotilla kv import')).toMatchObject({
    code: 5,
    said: said('line 1 was imported'),
  });
});

test('a listing keeps its expiries in a copy, and no command blanks a value or a file by mistake', async () => {
  const codes = connected.client.keyspace('codes');
  await codes.put('7', '912345678901234567', { ttlMs: 600_000 });
  await type('flotilla kv scan --keyspace codes --json | flotilla kv import --keyspace codes');
  expect(
    await type('flotilla kv scan --keyspace codes --json --keys-only | flotilla kv import --keyspace codes'),
  ).toMatchObject({ code: 2 });
  expect(await type('flotilla kv update --keyspace codes --raw 7 true')).toMatchObject({ code: 1 });
  expect(await type('flotilla kv get 7 --keyspace codes --as-json --json')).toMatchObject({
    said: expect.stringMatching(/"value":912345678901234567,.*"version":2,.*"expiresAt"/),
  });
  await type('echo kept >codes.jsonl');
  expect(await type('flotilla kv export codes.jsonl --keyspace cdoes --overwrite')).toMatchObject({ code: 3 });
  expect(await type('cat codes.jsonl')).toMatchObject({ said: said('kept') });
});
