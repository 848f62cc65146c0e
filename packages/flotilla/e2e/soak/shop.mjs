// A database whose size stays the same, however often it is called.
export const migrations = [
  `CREATE TABLE items (id INTEGER PRIMARY KEY, sold INTEGER NOT NULL);
   WITH RECURSIVE n (i) AS (SELECT 0 UNION ALL SELECT i + 1 FROM n LIMIT 8) INSERT INTO items SELECT i, 0 FROM n`,
];

export const commands = {
  sell: (db, id) => db.prepare('UPDATE items SET sold = sold + 1 WHERE id = ? RETURNING sold').all(id % 8),
  sellSoon: (db, id) => void db.schedule(db.now + 50, 'sell', id),
  fail: (db) => void db.prepare('INSERT INTO items VALUES (0, 0)').run(),
};

export const queries = {
  items: (db) => db.prepare('SELECT * FROM items').all(),
  /** Reads in each way that has a path of its own on Deno. */
  read(db, times) {
    for (let time = 0; time < times; time++) {
      db.sql.exec('SELECT * FROM items WHERE id < ?', 2).toArray();
      db.prepare('SELECT id FROM items WHERE id = 1 UNION SELECT 2').all();
      Array.from(db.prepare('SELECT * FROM items LIMIT 2').iterate());
    }
  },
};
