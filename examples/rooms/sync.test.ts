// The cases of sync.ts and document.ts that a test in a browser cannot bring about at will.
import { until } from '@flotilla/fleet';
import type { Tenants } from 'flotilla/client';
import { defineDatabase, type Database } from 'flotilla/sqlite';
import { LocalCluster } from 'flotilla/testing';
import { afterAll, expect, test } from 'vitest';
import * as Y from 'yjs';
import * as document from './document.ts';
import { DocumentSync, type SyncState } from './sync.ts';

const START = { read: undefined, written: undefined };
const REPLACED = 'The document was restored or removed.';

/** Stands for a faulty release. The next push throws it. */
let fault: Error | undefined;
/** Stands for a long pause within an upload. The next push finds no parts. */
let partsHaveExpired = false;

const commands = {
  ...document.commands,
  push(db: Database, progress: document.Progress, lastPart: Uint8Array, upload?: document.Upload) {
    const error = fault;
    fault = undefined;
    if (error !== undefined) throw error;
    if (partsHaveExpired) db.prepare('DELETE FROM parts').run();
    partsHaveExpired = false;
    return document.commands.push(db, progress, lastPart, upload);
  },
  /** Stands for a damaged update that `push` has not noticed. The next push compacts it. */
  addDamagedRow(db: Database): void {
    db.prepare("INSERT INTO updates (id, stamp, data) VALUES (300, '', ?)").run(updateThatRefersAhead());
    db.prepare("INSERT INTO updates (id, stamp, data) VALUES (400, '', ?)").run(updateWith('x'));
    db.prepare("INSERT INTO updates (id, stamp, data) VALUES (499, '', ?)").run(updateWith('x'));
  },
  /** Stands for a restore. */
  dropRowsAfter: (db: Database, id: number): void => void db.prepare('DELETE FROM updates WHERE id > ?').run(id),
  /** Stands for a long time of typing, during which the stamps of all present rows expire. */
  typeMuch(db: Database): void {
    db.prepare("INSERT INTO updates (id, stamp, data) VALUES (20400, '', ?)").run(updateWith('x'));
    db.prepare("INSERT INTO updates (id, stamp, data) VALUES (20499, '', ?)").run(updateWith('x'));
    document.commands.push(db, START, updateWith('x'));
  },
};
const cluster = await LocalCluster.start({
  nodes: 1,
  machines: { document: defineDatabase({ ...document, commands, tenantBytesMax: 32 * 1024 * 1024 }) },
});
afterAll(() => cluster.stop());
const documents = cluster.machine('document');

interface Editor {
  readonly sync: DocumentSync;
  readonly text: Y.Text;
  readonly ended: Promise<string>;
  saved(): Promise<unknown>;
}

async function open(key: string, through: Tenants<typeof document> = documents): Promise<Editor> {
  let state: SyncState = 'loading';
  const sync = new DocumentSync(through, key, (newState) => (state = newState));
  const saved = (): Promise<unknown> => until('all is saved', () => state === 'saved');
  // It rejects when the cluster stops.
  const ended = sync.run().catch((error: Error) => error.message);
  await saved();
  return { sync, text: sync.doc.getText(), ended, saved };
}

function updateWith(text: string): Uint8Array {
  const doc = new Y.Doc();
  doc.getText().insert(0, text);
  return Y.encodeStateAsUpdate(doc);
}

/** The author 7 inserts "c" after the own item 9, which does not exist. */
function updateThatRefersAhead(): Uint8Array {
  return Uint8Array.of(1, 1, 7, 0, 132, 7, 9, 1, 99, 0);
}

test.for([1_000, 200_000])('a page keeps %i letters while a faulty release makes push throw', async (length) => {
  const editor = await open(`faulty ${length}`);
  fault = new ReferenceError('a typo');
  editor.text.insert(0, 'x'.repeat(length));
  await editor.saved();
  expect([fault, (await open(`faulty ${length}`)).text.length]).toEqual([undefined, length]);
});

test('a page uploads a large paste again if its parts have expired', async () => {
  const page = await open('expired parts');
  partsHaveExpired = true;
  page.text.insert(0, 'x'.repeat(400_000));
  await until('the paste is stored', () => !page.sync.hasUnsavedEdits);
  expect((await open('expired parts')).text.length).toBe(400_000);
});

test('a row that cannot be applied stops neither the pages nor compaction', async () => {
  const editor = await open('damaged');
  await documents.of('damaged').addDamagedRow();
  await until('the page has the later rows', () => editor.text.length === 2);
  editor.text.insert(0, 'new ');
  await editor.saved();
  expect((await documents.of('damaged').after(START, 0))?.[0]).toMatchObject({ id: 400, isSnapshot: 1 });
  expect((await open('damaged')).text.toJSON()).toBe('new xx');
});

test('compaction shortens the rows, and a page whose row was compacted goes on', async () => {
  const tenant = documents.of('compacted');
  const editor = await open('compacted');
  const read = (await tenant.push(START, updateWith('x'))) as document.Mark;
  for (let count = 1; count < 500; count++) await tenant.push(START, updateWith('x'));
  expect(await tenant.after({ read, written: undefined }, 0)).toHaveLength(101);
  await until('the open page has all rows', () => editor.text.length === 500);
  expect((await open('compacted')).text.toJSON()).toBe('x'.repeat(500));
});

test('a row is refused as a mark if its id was used again', async () => {
  const tenant = documents.of('reused');
  const lost = (await tenant.push(START, updateWith('lost'))) as document.Mark;
  await tenant.dropRowsAfter(0);
  expect(await tenant.push(START, updateWith('new'))).toMatchObject({ id: lost.id });
  for (const progress of [
    { ...START, read: lost },
    { ...START, written: lost },
  ]) {
    expect(await tenant.after(progress, 0)).toBeUndefined();
    expect(await tenant.push(progress, updateWith('stale'))).toBeUndefined();
  }
});

/** A page that starts to follow only after `before` has resolved for its arguments. */
function delayed(
  before: (progress: document.Progress, offset: number) => Promise<unknown> | false,
): Tenants<typeof document> {
  async function* follow(key: string, options: { query: 'after'; args: [document.Progress, number] }): AsyncGenerator {
    await before(...options.args);
    yield* documents.follow(key, options);
  }
  return { of: documents.of.bind(documents), follow } as unknown as Tenants<typeof document>;
}

test('a page starts again if a restore takes its write before it has read that write', async () => {
  const editor = await open(
    'unread',
    delayed(({ read, written }) => (written ?? read) !== undefined && documents.of('unread').dropRowsAfter(0)),
  );
  editor.text.insert(0, 'lost');
  expect(await editor.ended).toBe(REPLACED);
});

test('a page starts again if the id of its lost write comes back with the row of another user', async () => {
  const editor = await open('taken');
  const tenant = documents.of('taken');
  const mayRead = Promise.withResolvers<void>();
  editor.sync.pauseUntil(mayRead.promise);
  await tenant.push(START, updateWith('first'));
  editor.text.insert(0, 'lost');
  await editor.saved();
  await tenant.dropRowsAfter(1);
  await tenant.push(START, updateWith('other'));
  mayRead.resolve();
  expect(await editor.ended).toBe(REPLACED);
});

/** Opens a page that stops reading after it has saved and read one text. */
async function openAndFallBehind(key: string): Promise<Editor & { catchUp(): void }> {
  const [isBehind, mayRead] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
  const editor = await open(
    key,
    delayed(({ read }) => read !== undefined && (isBehind.resolve(), mayRead.promise)),
  );
  editor.text.insert(0, 'Agenda. ');
  await Promise.all([editor.saved(), isBehind.promise]);
  return { ...editor, catchUp: mayRead.resolve };
}

test('the edits of a page are saved although the stamps of its rows have expired', async () => {
  const editor = await openAndFallBehind('expired');
  await documents.of('expired').typeMuch();
  editor.text.delete(0, 2);
  editor.text.insert(0, 'offline ');
  editor.catchUp();
  await editor.saved();
  expect((await open('expired')).text.toJSON().replaceAll('x', '')).toBe('offline enda. ');
});

test('a page whose stamps have expired still notices a restore, and brings no lost text back', async () => {
  const editor = await openAndFallBehind('expired and restored');
  await documents.of('expired and restored').dropRowsAfter(0);
  await documents.of('expired and restored').typeMuch();
  editor.text.insert(0, 'offline ');
  editor.catchUp();
  expect(await editor.ended).toBe(REPLACED);
  expect((await open('expired and restored')).text.toJSON()).toBe('xxx');
});

test('a page reads a row anew that becomes a snapshot while it is half read', async () => {
  const writer = await open('half');
  const add = (text: string): Promise<unknown> => (writer.text.insert(0, text), writer.saved());
  await add('a'.repeat(100));
  await add('b'.repeat(1_000_000));
  let compaction: Promise<unknown> | undefined;
  const reader = await open(
    'half',
    delayed((_, offset) => offset > 0 && (compaction ??= add('c'.repeat(200_000)))),
  );
  expect(compaction).toBeDefined();
  expect(reader.text.toJSON() === writer.text.toJSON()).toBe(true);
});

test('a change above 8 MiB ends the page with a message, and leaves the document as it was', async () => {
  const editor = await open('large');
  editor.text.insert(0, 'kept');
  await editor.saved();
  editor.text.insert(0, 'x'.repeat(8 * 1024 * 1024));
  expect(await editor.ended).toBe('Your last change was not saved. The change is too large.');
  expect((await open('large')).text.toJSON()).toBe('kept');
});

test('a paste that would fill the document is refused, and later edits are saved', async () => {
  const editor = await open('full');
  for (let pastes = 0; pastes < 3; pastes++) {
    await editor.saved();
    editor.text.insert(0, 'x'.repeat(6_000_000));
  }
  expect(await editor.ended).toBe('Your last change was not saved. The document has no space for it.');
  const next = await open('full');
  next.text.insert(0, 'later');
  await next.saved();
  expect((await open('full')).text.length).toBe(12_000_005);
});

test('deleted text makes space for a paste', async () => {
  const editor = await open('emptied');
  for (const letter of 'abc') {
    if (letter === 'c') editor.text.delete(0, editor.text.length);
    await editor.saved();
    editor.text.insert(0, letter.repeat(6_000_000));
    await editor.saved();
  }
  expect((await open('emptied')).text.length).toBe(6_000_000);
});

test('text that is replaced again and again does not fill the document', async () => {
  const editor = await open('replaced');
  for (let count = 0; count < 300; count++) {
    editor.sync.doc.transact(() => {
      editor.text.delete(0, editor.text.length);
      editor.text.insert(0, 'x'.repeat(120_000));
    });
    await editor.saved();
  }
  expect((await open('replaced')).text.length).toBe(120_000);
});

test('a backlog of edits is saved in pushes of one part each, so no merge grows with the backlog', async () => {
  const editor = await open('backlog');
  for (let count = 0; count < 20_000; count++) editor.text.insert(0, 'x');
  await editor.saved();
  const rows = (await documents.of('backlog').after(START, 0)) ?? [];
  expect(rows.length).toBeLessThan(10);
  expect(rows.filter(({ size, isSnapshot }) => isSnapshot || size > document.PART_BYTES)).toEqual([]);
  expect((await open('backlog')).text.length).toBe(20_000);
});

test('a page applies all rows of an answer in one transaction', async () => {
  for (const text of 'abc') await documents.of('at once').push(START, updateWith(text));
  const sync = new DocumentSync(documents, 'at once', () => undefined);
  const first = new Promise((resolve) => sync.doc.once('update', () => resolve(sync.doc.getText().length)));
  sync.run().catch(() => undefined);
  expect(await first).toBe(3);
});

test('a page is loaded although another user never pauses', async () => {
  const editor = await open(
    'busy',
    delayed(() => documents.of('busy').push(START, updateWith('x'))),
  );
  expect(editor.text.length).toBeGreaterThan(0);
});

test('the commands refuse what no page could read', async () => {
  const tenant = documents.of('refused');
  const emptyDeletion = Uint8Array.of(0, 1, 7, 1, 0, 0);
  for (const update of [Uint8Array.of(9, 9, 9), updateThatRefersAhead(), emptyDeletion])
    await expect(tenant.push(START, update)).rejects.toMatchObject({ name: 'Refusal' });
  await expect(tenant.push(START, 'text' as never)).rejects.toThrow('Send up to');
  await expect(tenant.stage('name', 63, Uint8Array.of(1))).rejects.toThrow('too large');
  expect(await tenant.after(START, 0)).toEqual([]);
});
