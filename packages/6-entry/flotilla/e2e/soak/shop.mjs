// A database whose size stays the same, however often it is called.
import './live-memory.mjs';

const COLUMNS = Array.from({ length: 12 }, (_, at) => `"orders"."field${at}"`).join(', ');

export const migrations = [
  `CREATE TABLE items (id INTEGER PRIMARY KEY, sold INTEGER NOT NULL);
   WITH RECURSIVE n (i) AS (SELECT 0 UNION ALL SELECT i + 1 FROM n LIMIT 8) INSERT INTO items SELECT i, 0 FROM n`,
  `CREATE TABLE orders (id INTEGER PRIMARY KEY, ${COLUMNS.replaceAll('"orders".', '')}); CREATE TABLE files (body)`,
];

export const commands = {
  /** A tenant above 512 KiB never runs on the shared connection. */
  grow: (db) => void db.exec('INSERT INTO files VALUES (zeroblob(520 * 1024))'),
  sell: (db, id) => db.prepare('UPDATE items SET sold = sold + 1 WHERE id = ? RETURNING sold').all(id % 8),
  sellSoon: (db, id) => void db.schedule(db.now + 50, 'sell', id),
  fail: (db) => void db.prepare('INSERT INTO items VALUES (0, 0)').run(),
};

export const queries = {
  items: (db) => db.prepare('SELECT * FROM items').all(),
  /** An ORM writes many different statements, and one for each length of a list. These take SQLite about 4 MB. */
  report(db) {
    for (let count = 1; count <= 150; count++) {
      const ids = Array.from({ length: count }, (_, id) => id);
      db.prepare(`SELECT ${COLUMNS} FROM "orders" ORDER BY "field0" LIMIT ${count}`).all();
      db.prepare(`SELECT ${COLUMNS} FROM "orders" WHERE "id" IN (${ids.map(() => '?').join(', ')})`).all(...ids);
    }
  },
  /** Reads in each way that has a path of its own on Deno. */
  read(db, times) {
    for (let time = 0; time < times; time++) {
      db.sql.exec('SELECT * FROM items WHERE id < ?', 2).toArray();
      db.prepare('SELECT id FROM items WHERE id = 1 UNION SELECT 2').all();
      Array.from(db.prepare('SELECT * FROM items LIMIT 2').iterate());
    }
  },
};
