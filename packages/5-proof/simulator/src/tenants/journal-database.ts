// The database of the simulated tenants: a journal of the commands that it has had, each with a payload.
import { crc32c } from '@flotilla/bytes';
import type { Database, SqliteDefinition } from '@flotilla/sqlite-engine/internal/temporary';

/** The argument of a command. */
export interface JournalEntry {
  /** Above 0, and unique in a run. */
  readonly id: number;
  /** Its payload replaces the one in this slot. */
  readonly slot: number;
  readonly bytes: number;
}

/** What the query `audit` finds in all tables. */
export interface Audit {
  readonly ids: number[];
  /** How the tables contradict each other. A consistent read finds nothing. */
  readonly contradictions: string[];
}

/** The calls that the clients make. Each release has these, or some of them. */
export interface JournalCode extends SqliteDefinition {
  readonly commands: {
    /** Returns the ids of all entries, in their order. */
    append(db: Database, entry: JournalEntry): number[];
    /** Appends, and then throws an error named `REFUSED` whose message has the earlier ids as JSON. */
    refuse(db: Database, entry: JournalEntry): never;
  };
  readonly queries: { ids(db: Database): number[]; audit(db: Database): Audit };
}

export const REFUSED = 'Refused';

export const JOURNAL: JournalCode = {
  migrations: [
    'CREATE TABLE entries (position INTEGER PRIMARY KEY, id INTEGER NOT NULL, slot INTEGER NOT NULL)',
    `CREATE TABLE payloads (slot INTEGER PRIMARY KEY, id INTEGER NOT NULL, checksum INTEGER NOT NULL, bytes BLOB NOT NULL);
     CREATE INDEX entries_by_slot ON entries (slot, position)`,
  ],
  commands: {
    append,
    refuse(db, entry) {
      const earlier = append(db, entry).slice(0, -1);
      // A stack would differ between computers.
      throw Object.assign(new Error(JSON.stringify(earlier)), { name: REFUSED, stack: '' });
    },
  },
  queries: { ids, audit },
};

function append(db: Database, { id, slot, bytes }: JournalEntry): number[] {
  const payload = payloadOf(id, bytes);
  db.prepare('INSERT INTO entries (id, slot) VALUES (?, ?)').run(id, slot);
  db.prepare('REPLACE INTO payloads (slot, id, checksum, bytes) VALUES (?, ?, ?, ?)').run(
    slot,
    id,
    crc32c(payload),
    payload,
  );
  return ids(db);
}

/** It reads only one table, so a connection may have that in its cache, and not the others. */
function ids(db: Database): number[] {
  return db
    .prepare<{ id: number }>('SELECT id FROM entries ORDER BY position')
    .all()
    .map(({ id }) => id);
}

function audit(db: Database): Audit {
  const entries = db.prepare<{ id: number; slot: number }>('SELECT id, slot FROM entries ORDER BY position').all();
  const newest = new Map(entries.map(({ slot, id }) => [slot, id]));
  const payloads = db
    .prepare<{ slot: number; id: number; checksum: number; bytes: Uint8Array }>('SELECT * FROM payloads')
    .all();
  const contradictions = payloads.flatMap(({ slot, id, checksum, bytes }) => {
    if (newest.get(slot) !== id)
      return `slot ${slot} has the payload of ${id}, and its last entry is ${newest.get(slot)}`;
    return crc32c(bytes) === checksum ? [] : `the payload of ${id} is damaged`;
  });
  if (payloads.length !== newest.size) contradictions.push(`${newest.size} slots have ${payloads.length} payloads`);
  return { ids: entries.map(({ id }) => id), contradictions };
}

/** Any two payloads differ in nearly all bytes, so a change is as large as its payload. */
function payloadOf(id: number, length: number): Uint8Array {
  const payload = new Uint8Array(length);
  for (let [at, state] = [0, id]; at < length; at++) {
    state = (Math.imul(state, 1_664_525) + 1_013_904_223) | 0;
    payload[at] = state >>> 24;
  }
  return payload;
}
