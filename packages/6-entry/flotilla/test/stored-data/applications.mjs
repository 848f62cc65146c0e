// The code and the values of the stored data. Each release has written them with its own library, and the tests read
// them with today's. So this file only grows: a release that is added may get more, and nothing here may change.

export const HOUR_MS = 3_600_000;
/** The members of each cluster. Their folders remember these addresses. */
export const SEEDS = [1, 2, 3].map((id) => `ws://127.0.0.1:${7_590 + id}`);
export const MEMBERS = Object.fromEntries(SEEDS.map((address, at) => [at + 1, address]));
export const INSTANCES = ['small', 'large', 'größe'];
export const TENANTS = ['acme', 'globex', 'größe'];

/** A value as JSON, with the types that JSON would lose. */
export function plain(value) {
  if (value instanceof Uint8Array) return { bytes: Buffer.from(value).toString('hex') };
  if (value instanceof Date) return { date: value.getTime() };
  if (value instanceof Map) return { map: plain([...value]) };
  if (value instanceof Set) return { set: plain([...value]) };
  if (Array.isArray(value)) return value.map(plain);
  if (typeof value === 'bigint') return { bigint: String(value) };
  if (typeof value !== 'object' || value === null) return value;
  return Object.fromEntries(Object.entries(value).map(([name, part]) => [name, plain(part)]));
}

/** All keys of a client or of a keyspace, but not Flotilla's own. */
export async function pairsOf(store, { withRevisions = true } = {}) {
  const { kvs } = await store.range({ prefix: 'key/' });
  const pairs = kvs.map(({ key, value, version, createRevision, modRevision }) => [
    Buffer.from(key).toString(),
    { value: plain(value), ...(withRevisions && { version, createRevision, modRevision }) },
  ]);
  return Object.fromEntries(pairs);
}

/** @param charge The effect. In the writer it never ends */
export function account({ defineMachine }, level, charge) {
  return defineMachine({
    initial: () => ({ owner: '', total: 0, notes: [], byName: new Map(), tags: new Set(), heard: [] }),
    commands: {
      open(state, owner) {
        state.owner = owner;
        state.odd = { at: new Date(1_700_000_000_123), big: 2n ** 70n, bytes: Uint8Array.of(0, 255), none: null };
        state.floats = [0.5, -1.25e-7, 2 ** -24, 1 / 3, 2 ** 53];
      },
      add(state, amount, note) {
        state.notes.push(note);
        state.byName.set(`name ${amount % 5}`, amount);
        state.tags.add(amount % 3);
        if (state.notes.length > 20) state.notes.shift();
        return (state.total += amount);
      },
      remind() {
        this.schedule(this.now + HOUR_MS, 'hear', 'timer');
      },
      pay() {
        this.effect('charge', [], { done: 'paid' });
      },
      paid(state, result) {
        this.send('default', 'small', 'hear', result);
      },
      hear(state, what) {
        state.heard.push(what);
      },
    },
    queries: { all: (state) => state },
    ...(level >= 5 && { effects: { charge } }),
    ...(level >= 7 && { indexes: { byOwner: (state) => state.owner } }),
  });
}

/** The code of the tenants, and of the single database. */
export const shop = {
  migrations: [
    `CREATE TABLE orders (
      id INTEGER PRIMARY KEY AUTOINCREMENT, item TEXT, price REAL,
      secret DEFAULT (randomblob(8)), chance DEFAULT (random() % 1000000), at DEFAULT (datetime('subsec'))
    )`,
    `CREATE TABLE log (text); CREATE INDEX by_item ON orders (item);
    CREATE TRIGGER noted AFTER DELETE ON orders BEGIN INSERT INTO log VALUES (old.item || ' ' || hex(randomblob(2))); END`,
  ],
  commands: {
    order(db, item, price, hasSavepoints = true) {
      db.prepare('INSERT INTO orders (item, price) VALUES (?, :price)').run({ price }, item);
      if (hasSavepoints) db.exec('SAVEPOINT undone; DELETE FROM orders; ROLLBACK TO undone; RELEASE undone');
      if (price % 7 < 1) db.exec('DELETE FROM orders WHERE id = (SELECT min(id) FROM orders)');
      if (price % 5 < 1) db.exec('UPDATE orders SET chance = random() % 1000 WHERE id % 2');
    },
    remind(db) {
      db.schedule(db.now + HOUR_MS, 'note', 'timer');
    },
    note(db, text) {
      db.prepare('INSERT INTO log VALUES (?)').run(text);
    },
  },
  queries: {
    all: (db) => ({ orders: db.prepare('SELECT * FROM orders').all(), log: db.prepare('SELECT * FROM log').all() }),
  },
};

/** A machine over bytes. Each command appends its text, and returns the whole text. */
export class Journal {
  #text = '';

  apply(commands) {
    return commands.map(({ data }) => Buffer.from((this.#text += Buffer.from(data))));
  }

  snapshot() {
    const bytes = Buffer.from(this.#text);
    return {
      async *read() {
        yield bytes;
      },
      release() {},
    };
  }

  async restore(chunks) {
    this.#text = Buffer.concat(await Array.fromAsync(chunks)).toString();
  }
}
