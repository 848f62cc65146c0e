// A real member with a secret in its keys, rows and errors, asked by a caller without a token.
import { join } from 'node:path';
import { freePorts, temporaryFolder, until } from '@flotilla/fleet';
import { expect, test } from 'vitest';
import { defineMachine, replicate } from '../src/index.js';
import { type Database, defineDatabase } from '../src/sqlite.js';

const SECRET = 'diagnosis-4711';
const TABLE = 'CREATE TABLE notes (path TEXT)';
/** Its error quotes a row that is not a JSON path. */
const QUOTING = "CREATE TABLE found AS SELECT json_extract('{}', path) AS hit FROM notes";
const PATIENT = { timeoutMs: 60_000 };
const ROUTES = ['/status', '/readyz', '/readyz?verbose', '/livez', '/metrics', '/console', '/v1/keyspaces'];

const alarms = defineMachine({
  initial: () => ({}),
  commands: {
    set(_state, text: string) {
      this.schedule(0, 'ring', text);
    },
    ring(_state, text: string) {
      throw new Error(text);
    },
  },
});

test('no route without a token shows a key, a row or the text of an error, and an operator sees them', async () => {
  await using home = await temporaryFolder();
  const [listen = '', pages = '', http = ''] = (await freePorts(3)).map((port) => `127.0.0.1:${port}`);
  let timerFailures = 0;
  const start = (...migrations: string[]) => {
    const add = (db: Database, path: string): void => void db.prepare('INSERT INTO notes VALUES (?)').run(path);
    return replicate({
      machines: { alarms, crm: defineDatabase({ migrations, commands: { add }, queries: {} }) },
      folder: join(home.path, 'data'),
      listen: `ws://${listen}`,
      listenPages: `ws://${pages}`,
      http: `http://${http}`,
      httpApi: 'token',
      numGroups: 1,
      onTimerFailed: () => timerFailures++,
      log: () => undefined,
    });
  };
  {
    await using first = await start(TABLE);
    await first.machine('crm').of('other', PATIENT).add('$.a');
    await first.machine('crm').of(SECRET, PATIENT).add(SECRET);
  }
  await using member = await start(TABLE, QUOTING);
  const client = await member.client();
  await member.machine('crm').of('other', PATIENT).add('$.b');
  await expect(member.machine('crm').of(SECRET, PATIENT).add('$.b')).rejects.toThrow(SECRET);
  await client.keyspace(SECRET).put(SECRET, SECRET);
  await client.lock(SECRET);
  await member.machine('alarms').of(SECRET, PATIENT).set(SECRET);
  const get = async (url: string): Promise<string> => await (await fetch(`http://${url}`)).text();
  await until('the timer has failed', () => timerFailures > 0);
  await until('the status has the problem', async () =>
    (await get(`${http}/status`)).includes('tenant_migration_failed'),
  );

  for (const url of [http, pages].flatMap((host) => ROUTES.map((route) => host + route)))
    expect(await get(url), url).not.toMatch(new RegExp(`${SECRET}|JSON path`));
  expect(JSON.stringify(member.readiness())).not.toContain(SECRET);
  expect(JSON.stringify(await client.admin.statuses())).toContain(SECRET);
});
