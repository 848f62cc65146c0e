// The runtimes report errors in different ways, so this file runs on Deno too.
import { expect, onTestFinished, test } from 'vitest';
import { type Database, sqliteInMemory } from '../src/index.js';

const METHODS = ['run', 'get', 'all', 'iterate'] as const;
const TOO_LARGE = '9007199254740999';

function call(db: Database, method: (typeof METHODS)[number], sql: string): unknown {
  return method === 'iterate' ? [...db.prepare(sql).iterate()] : db.prepare(sql)[method]();
}

const code = {
  migrations: [
    `CREATE TABLE seats (seat PRIMARY KEY, price CHECK (price > 0), next REFERENCES seats);
     INSERT INTO seats VALUES ('A1', 1, NULL)`,
  ],
  commands: {
    call,
    exec: (db: Database, ...given: unknown[]) => db.exec(...(given as [string])),
    codeOf(db: Database, method: (typeof METHODS)[number], sql: string) {
      try {
        return void call(db, method, sql);
      } catch (error) {
        return (error as { errcode?: number }).errcode ?? (error as { code: string }).code;
      }
    },
    readBesideSavepoints(db: Database) {
      const seen: unknown[] = [];
      try {
        for (const { a } of db.prepare("SELECT json(column1) AS a FROM (VALUES ('1'), ('2'), ('{'))").iterate())
          db.transactionSync(() => seen.push(a));
      } catch (error) {
        seen.push((error as { errcode: number }).errcode);
      }
      return seen;
    },
    leaveCursor(db: Database) {
      db.exec('CREATE TEMP TABLE copy AS VALUES (1), (2)');
      return db.prepare('SELECT * FROM copy').iterate().next().value;
    },
  },
};

async function open() {
  const member = await sqliteInMemory(code);
  onTestFinished(() => member.stop());
  return member.of('a');
}

test('exec refuses values for parameters, and ignores other arguments', async () => {
  const db = await open();
  for (const parameter of ['?', '?1', ':seat', '$seat'])
    await expect(db.exec(`SELECT 1; INSERT INTO seats (seat) VALUES (${parameter})`, 'B1')).rejects.toMatchObject({
      code: 'InvalidArgument',
      details: { argument: 'parameters' },
    });
  await db.exec("INSERT INTO seats (seat) VALUES ('?') -- :seat", 0, []);
  expect(await db.call('all', 'SELECT seat FROM seats ORDER BY seat')).toEqual([{ seat: '?' }, { seat: 'A1' }]);
});

test.each(METHODS)('a write that fails throws from %s', async (method) => {
  const db = await open();
  const writes = [
    "INSERT INTO seats (seat) VALUES ('A1')",
    'UPDATE seats SET price = 0',
    "UPDATE seats SET next = 'Z9'",
  ];
  for (const end of ['', ' RETURNING seat'])
    expect(await Promise.all(writes.map((sql) => db.codeOf(method, sql + end)))).toEqual([1_555, 275, 787]);
});

test.each(['all', 'iterate'] as const)('%s throws at a later row that fails, and otherwise ends', async (method) => {
  const db = await open();
  expect(await db.codeOf(method, "SELECT json(column1) FROM (VALUES ('1'), ('{'))")).toBe(1);
  expect(await db.codeOf(method, `VALUES (1), (${TOO_LARGE})`)).toBe('ERR_OUT_OF_RANGE');
  expect(await db.call(method, "SELECT price, length(date('now')) AS day FROM seats")).toEqual([{ price: 1, day: 10 }]);
});

test('rows that were read ahead come before their error', async () => {
  expect(await (await open()).readBesideSavepoints()).toEqual(['1', '2', 1]);
});

test('a row that cannot be read fails only its own command', async () => {
  const db = await open();
  await expect(db.call('all', `UPDATE seats SET price = ${TOO_LARGE} RETURNING price`)).rejects.toThrow(/too large/);
  expect(await db.call('get', 'UPDATE seats SET price = price + 1 RETURNING price')).toEqual({ price: 2 });
});

test('a command of a tenant may leave the rows of a temporary table unread', async () => {
  expect(await (await open()).leaveCursor()).toEqual({ column1: 1 });
});
