// A member of a SQLite database. It adds rows without a pause, and prints each that was acknowledged.
// Arguments: the URL of the built entry point, and options as JSON. Standard input takes "rest", and then "copy".
import process from 'node:process';
import { createInterface } from 'node:readline';

const [entry, json] = process.argv.slice(2);
const { replicateSqlite } = await import(entry);
const options = JSON.parse(json);
const TEXTS = ['', '\uFEFFé😀', '\uD800', ' 3', '2.5'];
const NUMBERS = [1, -1.5, Number.NaN, Infinity, 2n ** 63n - 1n, -(2n ** 63n)];
const VALUES = [null, new Uint8Array(0), Uint8Array.of(0, 255), ...TEXTS, ...NUMBERS];

const member = await replicateSqlite({
  ...options,
  snapshotting: { policy: { entriesMax: 8, keepEntries: 4 } },
  migrations: [
    `CREATE TABLE calls (name, number, chance DEFAULT (randomblob(500)), at DEFAULT (datetime('subsec')));
     CREATE TABLE kinds (member, value, rounded, root)`,
  ],
  commands: {
    add(db, name) {
      const { number } = db.prepare('UPDATE counter SET number = number + 1 RETURNING number').get();
      db.prepare('INSERT INTO calls (name, number) VALUES (:name, ?)').run({ name }, number);
      return number;
    },
    store(db, value) {
      const sql = 'INSERT INTO kinds VALUES (@id, $value, floor($value), sqrt($value)) RETURNING value';
      return db.prepare(sql, { readBigInts: true }).get({ id: options.id, $value: value }).value;
    },
    readAcrossChange(db) {
      db.exec('CREATE TABLE pair AS SELECT 1 AS a, 2 AS b');
      db.prepare('SELECT * FROM pair').all();
      db.exec('ALTER TABLE pair DROP a');
      const rows = db.prepare('SELECT * FROM pair').all();
      db.exec('DROP TABLE pair');
      return rows;
    },
  },
});
const { commands } = member.with({ timeoutMs: 120_000 });

const load = { isOn: true };
const callers = Array.from({ length: 4 }, async () => {
  while (load.isOn) {
    const name = crypto.randomUUID();
    console.log(`added ${name} ${await commands.add(name)}`);
  }
});

for await (const line of createInterface({ input: process.stdin })) {
  if (line === 'rest') {
    load.isOn = false;
    await Promise.all(callers);
    const values = await Promise.all(VALUES.map((value) => commands.store(value)));
    const kinds = values.map((value) => `${typeof value} ${value}`);
    const withNul = await commands.store('a\0b').catch((error) => error.code);
    console.log(`rest: ${JSON.stringify({ kinds, withNul, changed: await commands.readAcrossChange() })}`);
  } else {
    await member.copyTo('copy.sqlite');
    console.log('copy: {}');
  }
}
