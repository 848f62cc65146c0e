import { temporaryFolder } from '@flotilla/fleet';
import { expect, onTestFinished, test, vi } from 'vitest';
import { tenantsIn } from '../../test/engine-tenants.js';
import { IN_MEMORY, openNative } from './node-sqlite.js';
import { TenantConnection } from './tenant-connection.js';

function connectionWith(schema: string) {
  const native = openNative(IN_MEMORY);
  const addFunction = vi.spyOn(native, 'function');
  const connection = new TenantConnection(IN_MEMORY, native);
  onTestFinished(() => connection.close());
  connection.ownScript(schema);
  connection.readSchema();
  return { connection, addedFunctions: () => addFunction.mock.calls.map(([name]) => name) };
}

test('a connection gets only the functions that its SQL calls, since Deno never frees one', () => {
  const { connection, addedFunctions } = connectionWith('CREATE TABLE rooms (floor, mod, api)');
  connection.compile('SELECT floor, count(mod) FROM rooms');
  expect(addedFunctions()).toEqual([]);
  for (const sql of ['SELECT sqrt(4)', 'SELECT SQRT(9)']) connection.compile(sql);
  expect(addedFunctions()).toEqual('Deno' in globalThis ? ['sqrt'] : []);
});

test.for([
  'floor(2.5)',
  'FLOOR (2.5)',
  '"floor"(2.5)',
  '[ceil](1.5)',
  '`ceiling`(1.5)',
  'trunc/**/(2.5)',
  'mod--\n(5,3)',
])('a statement may call %j', (call) =>
  expect(connectionWith('').connection.compile(`SELECT ${call} AS n`).statement!.get()).toEqual({ n: 2 }),
);

test.for([
  ['a view', ['CREATE TABLE u (a)', 'CREATE VIEW v AS SELECT floor(a) AS n FROM u']],
  ['a default', ['CREATE TABLE u (a, n DEFAULT (floor(2.5)))']],
  ['a generated column', ['CREATE TABLE u (a, n AS (floor(a)))']],
  ['a check', ['CREATE TABLE u (a CHECK (floor(a) = 2), n DEFAULT 2)']],
  ['an index', ['CREATE TABLE u (a, n DEFAULT 2)', 'CREATE INDEX i ON u (floor(a))']],
  ['a trigger', ['CREATE TABLE u (a, n)', 'CREATE TRIGGER g AFTER INSERT ON u BEGIN UPDATE u SET n = floor(a); END']],
] as const)('%s may call a function that no statement names, on any connection', async ([, schema]) => {
  await using folder = await temporaryFolder();
  for (const isShared of [true, false]) {
    using tenants = tenantsIn(folder.path, isShared);
    tenants.call('plain', 'commands', ['SELECT 1']);
    tenants.call('math', 'commands', [...schema, 'CREATE VIEW IF NOT EXISTS v AS SELECT n FROM u']);
    tenants.engine.release('');
    tenants.call('plain', 'queries', ['SELECT 1']);
    const results = tenants.call('math', 'commands', ['INSERT INTO u (a) VALUES (2.5)', 'SELECT n FROM v']);
    expect(results).toEqual([[], [{ n: 2 }]]);
  }
});

const COLUMNS = Array.from({ length: 100 }, (_, at) => `c${at}`).join();
const LOG = "INSERT INTO log VALUES (new.a, new.a, json_object('a', new.a));";

// The bytes are the growth of a process that has prepared each statement 800 times.
test.for([
  { sql: 'SELECT c0 FROM wide WHERE rowid = ?', bytes: 2_100 },
  { sql: `SELECT ${COLUMNS} FROM wide`, bytes: 58_000 },
  { sql: 'SELECT * FROM wide', bytes: 58_000 },
  { sql: `SELECT c0 FROM wide WHERE rowid IN (${'?, '.repeat(499)}?)`, bytes: 88_000 },
  { sql: 'INSERT INTO logged (a) VALUES (?)', bytes: 8_700 },
])('the estimate for a statement of $bytes bytes is close', ({ sql, bytes }) => {
  const { connection } = connectionWith(`CREATE TABLE wide (${COLUMNS}); CREATE TABLE logged (a);
    CREATE TABLE log (a, b, c); CREATE TRIGGER logging AFTER INSERT ON logged BEGIN ${LOG.repeat(10)} END`);
  const before = connection.compiledBytes;
  connection.compile(sql);
  expect(Math.abs(connection.compiledBytes - before - bytes)).toBeLessThan(bytes / 4);
});
