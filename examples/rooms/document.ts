// The database of one Yjs document. The members import this module, and so do their threads.
import type { Database } from 'flotilla/sqlite';
import * as Y from 'yjs';

/** A page sends a larger update in parts, since a token may write 256 KiB at a time. */
export const PART_BYTES = 128 * 1024;
/** So an update has at most 8 MiB. */
export const PARTS_MAX = 64;
/** Large updates may use only half of the tenant, so that a refused paste leaves space for later edits. */
const STAGING_BYTES_MAX = 16 * 1024 * 1024;
/** The result of a query may have 2 MiB. */
export const RESULT_BYTES = 512 * 1024;
const UPLOAD_MS = 3_600_000;
const COMPACT_EVERY = 500;
/** `COMPACT_EVERY` updates of this size take only 2 MiB. */
const SMALL_UPDATE_BYTES = 4 * 1024;
/** Compaction leaves the newest rows alone, so that open pages need not read the snapshot. */
const RECENT_ROWS = 100;
/** A page that is further behind compares its document with the snapshot instead. */
const KEPT_STAMPS = 10_000;

/** Names a row. Ids are used again after a restore or a removal, but the random stamp of a row is not. */
export type Mark = { id: number; stamp: string };
/** The newest row that a page has read, and the newest row that it has written. */
export type Progress = { read: Mark | undefined; written: Mark | undefined };
/** Some bytes of a row, whose whole data has `size` bytes. `mustCompare` is set if the page's stamps have expired. */
export type Piece = Mark & { isSnapshot: number; size: number; data: Uint8Array; mustCompare?: true };
/** Whether the tenant has the rows of a page. For `expired`, it no longer has their stamps, and cannot tell. */
type Standing = 'known' | 'expired' | 'lost';
/** See `push`. */
export type Pushed = Mark | 'readFirst' | 'uploadAgain' | undefined;
/** The parts that a page has staged. */
export type Upload = { name: string; count: number };

/** A page drops its unsaved edits after this error. Any other error may come from a faulty release. */
export class Refusal extends Error {
  override name = 'Refusal';
}

export const migrations = [
  `CREATE TABLE updates (id INTEGER PRIMARY KEY, stamp TEXT NOT NULL, isSnapshot INTEGER NOT NULL DEFAULT 0, data BLOB);
   CREATE INDEX with_data ON updates (id) WHERE data IS NOT NULL;
   CREATE TABLE parts (upload TEXT, number INTEGER, expiresAt INTEGER, data BLOB, PRIMARY KEY (upload, number))`,
];

export const commands = {
  /** Stores one part of a large update, which `push` completes. */
  stage(db: Database, upload: string, number: number, part: Uint8Array): void {
    checkPart(part);
    if (typeof upload !== 'string' || upload.length > 36)
      throw new Refusal('An upload has a name of up to 36 letters.');
    if (!Number.isInteger(number) || number < 0 || number >= PARTS_MAX - 1)
      throw new Refusal('The change is too large.');
    db.prepare('DELETE FROM parts WHERE expiresAt < ?').run(db.now);
    if (!makeSpace(db, part.length)) throw new Refusal('The document has no space for it.');
    db.prepare('INSERT OR REPLACE INTO parts VALUES (?, ?, ?, ?)').run(upload, number, db.now + UPLOAD_MS, part);
  },

  /**
   * Appends an update, and returns its row. It stores nothing if it returns undefined, after which the page must start
   * again, or `readFirst`, after which the page must catch up and push once more, or `uploadAgain` if the staged
   * parts have expired.
   */
  push(db: Database, progress: Progress, lastPart: Uint8Array, upload?: Upload): Pushed {
    checkPart(lastPart);
    const standing = standingOf(db, progress);
    if (standing !== 'known') {
      if (upload !== undefined) db.prepare('DELETE FROM parts WHERE upload = ?').run(upload.name);
      return standing === 'expired' ? 'readFirst' : undefined;
    }
    const parts = upload === undefined ? [] : takeParts(db, upload);
    if (parts.length !== (upload?.count ?? 0)) return 'uploadAgain';
    const update = joinBytes([...parts, lastPart]);
    if (!isWellFormed(update)) throw new Refusal('The change is damaged.');
    // Only compaction frees deleted text, so pastes could otherwise fill the tenant.
    if (update.length > SMALL_UPDATE_BYTES) makeSpace(db, update.length);
    const stamp = crypto.randomUUID();
    const id = Number(db.prepare('INSERT INTO updates (stamp, data) VALUES (?, ?)').run(stamp, update).lastInsertRowid);
    if (upload !== undefined) compact(db, id - 1);
    else if (id % COMPACT_EVERY === 0) compact(db, id - RECENT_ROWS);
    return { id, stamp };
  },
};

export const queries = {
  /**
   * Returns the rows after `progress.read`, without the first `offset` bytes of the first row. Only the last piece may
   * lack the end of its row. Returns undefined if the page must start again.
   */
  after(db: Database, progress: Progress, offset: number): Piece[] | undefined {
    const standing = standingOf(db, progress);
    if (standing === 'lost') return undefined;
    const next = db.prepare<Piece>(
      `SELECT id, stamp, isSnapshot, length(data) AS size, substr(data, ?, ?) AS data
       FROM updates WHERE id > ? AND data IS NOT NULL ORDER BY id LIMIT 1`,
    );
    const pieces: Piece[] = [];
    for (let bytesLeft = RESULT_BYTES; bytesLeft > 0;) {
      const previous = pieces.at(-1) ?? progress.read;
      const piece = next.get(pieces.length === 0 ? offset + 1 : 1, bytesLeft, previous?.id ?? 0);
      if (piece === undefined) break;
      pieces.push(standing === 'expired' && pieces.length === 0 ? { ...piece, mustCompare: true } : piece);
      bytesLeft -= piece.data.length;
    }
    return pieces;
  },
};

/** Arguments come from a page, whatever their types say. */
function checkPart(part: Uint8Array): void {
  if (!(part instanceof Uint8Array) || part.length > PART_BYTES) throw new Refusal(`Send up to ${PART_BYTES} bytes.`);
}

/** Yjs decodes an empty range, or an item that refers to a later item of its own author, but cannot apply them. */
function isWellFormed(update: Uint8Array): boolean {
  let decoded: ReturnType<typeof Y.decodeUpdate>;
  try {
    decoded = Y.decodeUpdate(update);
  } catch {
    return false;
  }
  const refersAhead = ({ id, origin, rightOrigin, parent }: Y.Item): boolean =>
    [origin, rightOrigin, parent].some((to) => to instanceof Y.ID && to.client === id.client && to.clock >= id.clock);
  return (
    decoded.structs.every((struct) => struct.length > 0 && !(struct instanceof Y.Item && refersAhead(struct))) &&
    [...decoded.ds.clients.values()].flat().every(({ len }) => len > 0)
  );
}

/**
 * One transaction takes them all, since each transaction goes through all authors that the document has ever had.
 * A row that Yjs cannot apply in full must stop neither the pages nor compaction.
 */
export function applyRows(doc: Y.Doc, rows: readonly Uint8Array[], origin?: unknown): void {
  const applyAll = (): void => rows.forEach((row) => skippingDamage(() => Y.applyUpdate(doc, row)));
  skippingDamage(() => doc.transact(applyAll, origin));
}

function skippingDamage(apply: () => void): void {
  try {
    apply();
  } catch (error) {
    console.error(`The rest of an update is left out: ${String(error)}`);
  }
}

function standingOf(db: Database, { read, written }: Progress): Standing {
  const oldestId = Number(db.prepare('SELECT min(id) AS id FROM updates').get()?.['id']);
  const row = db.prepare('SELECT 1 FROM updates WHERE id = ? AND stamp = ?');
  const marks = [read, written].filter((mark) => mark !== undefined);
  // A newer mark vouches for an older one, since the tenant has checked the older one when it gave out the newer.
  const recent = marks.filter(({ id }) => id >= oldestId);
  if (recent.some(({ id, stamp }) => row.get(id, stamp) === undefined)) return 'lost';
  return recent.length === 0 && marks.length > 0 ? 'expired' : 'known';
}

/** Compacts the document if the bytes would take it above `STAGING_BYTES_MAX`. Returns whether they then fit. */
function makeSpace(db: Database, bytes: number): boolean {
  const fits = (): boolean => storedBytes(db) + bytes <= STAGING_BYTES_MAX;
  if (fits()) return true;
  compact(db, Number(db.prepare('SELECT max(id) AS id FROM updates').get()?.['id']));
  return fits();
}

function storedBytes(db: Database): number {
  const bytesIn = (table: 'updates' | 'parts'): number =>
    Number(db.prepare(`SELECT total(length(data)) AS bytes FROM ${table} WHERE data IS NOT NULL`).get()?.['bytes']);
  return bytesIn('updates') + bytesIn('parts');
}

function takeParts(db: Database, { name }: Upload): Uint8Array[] {
  const parts = db.prepare<{ data: Uint8Array }>('SELECT data FROM parts WHERE upload = ? ORDER BY number').all(name);
  db.prepare('DELETE FROM parts WHERE upload = ?').run(name);
  return parts.map(({ data }) => data);
}

/** Turns the row `upTo` into a snapshot of itself and all earlier rows. The earlier rows keep only their stamps. */
function compact(db: Database, upTo: number): void {
  const rows = db
    .prepare<{ data: Uint8Array }>('SELECT data FROM updates WHERE id <= ? AND data IS NOT NULL ORDER BY id')
    .all(upTo)
    .map(({ data }) => data);
  if (rows.length < 2) return;
  const doc = new Y.Doc();
  applyRows(doc, rows);
  db.prepare('DELETE FROM updates WHERE id < ?').run(upTo - KEPT_STAMPS);
  db.prepare('UPDATE updates SET data = NULL WHERE id < ? AND data IS NOT NULL').run(upTo);
  db.prepare('UPDATE updates SET data = ?, isSnapshot = 1 WHERE id = ?').run(Y.encodeStateAsUpdate(doc), upTo);
}

export function joinBytes(parts: readonly Uint8Array[]): Uint8Array {
  const whole = new Uint8Array(parts.reduce((sum, part) => sum + part.length, 0));
  let offset = 0;
  for (const part of parts) {
    whole.set(part, offset);
    offset += part.length;
  }
  return whole;
}
