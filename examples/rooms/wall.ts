// A small live object: a wall of notes. It stores the notes, and passes on who is typing without storing that.
import type { Tenants } from 'flotilla/client';
import { type Database, defineDatabase } from 'flotilla/sqlite';
import type { LiveObject, Message, Peer } from './live-object.ts';
import { type FromWall, type Note, NOTE_LENGTH_MAX, NOTES_MAX, type ToWall } from './wall-messages.ts';

const ID_LENGTH_MAX = 36;
const USER_LENGTH_MAX = 256;
/** A database refuses NUL, and half of an emoji is not valid text. */
const UNSTORABLE = /[\0\p{Surrogate}]/u;

export const wall = defineDatabase({
  migrations: [
    `CREATE TABLE notes (number INTEGER PRIMARY KEY, id TEXT, user TEXT, text TEXT);
     CREATE TABLE fence (counter INTEGER);
     INSERT INTO fence VALUES (0)`,
  ],
  commands: {
    open(db: Database): { counter: number; notes: Note[] } {
      const counter = Number(db.prepare('UPDATE fence SET counter = counter + 1 RETURNING *').get()?.['counter']);
      return { counter, notes: db.prepare<Note>('SELECT id, user, text FROM notes ORDER BY number').all() };
    },
    /** Each save raises the counter too, so a host also notices when its tenant was restored. */
    save(db: Database, counter: number, notes: Note[]): number {
      const { changes } = db.prepare('UPDATE fence SET counter = counter + 1 WHERE counter = ?').run(counter);
      if (changes === 0) throw new Error('the room has a newer host, or was restored');
      for (const { id, user, text } of notes)
        db.prepare('INSERT INTO notes (id, user, text) VALUES (?, ?, ?)').run(id, user, text);
      db.prepare('DELETE FROM notes WHERE number <= (SELECT max(number) FROM notes) - ?').run(NOTES_MAX);
      return counter + 1;
    },
  },
});

export async function openWall(walls: Tenants<typeof wall>, room: string): Promise<LiveObject> {
  let { counter, notes } = await walls.of(room).open();
  const unsaved: Note[] = [];
  const peers = new Set<Peer>();
  const send = (peer: Peer, message: FromWall): void => peer.send(JSON.stringify(message));

  function add(note: Note): void {
    // A page sends a note again if it has not seen it on the wall.
    if (notes.some(({ id }) => id === note.id)) return;
    notes = [...notes, note].slice(-NOTES_MAX);
    unsaved.push(note);
    for (const peer of peers) send(peer, { kind: 'new', notes: [note] });
  }

  return {
    join(peer: Peer): void {
      checked(peer.user, USER_LENGTH_MAX);
      peers.add(peer);
      send(peer, { kind: 'all', notes });
    },
    receive(from: Peer, data: Message): void {
      const message = JSON.parse(String(data)) as ToWall;
      if (message.kind === 'ping') {
        send(from, { kind: 'pong' });
      } else if (message.kind === 'typing') {
        for (const peer of peers) if (peer !== from) send(peer, { kind: 'typing', user: from.user });
      } else {
        add({ id: checked(message.id, ID_LENGTH_MAX), user: from.user, text: checked(message.text, NOTE_LENGTH_MAX) });
      }
    },
    leave: (peer: Peer): void => void peers.delete(peer),
    async save(): Promise<void> {
      if (unsaved.length > 0) counter = await walls.of(room).save(counter, unsaved.splice(0).slice(-NOTES_MAX));
    },
  };
}

/** A text that `save` could not store must be refused before anybody else has seen it. */
function checked(text: unknown, lengthMax: number): string {
  if (typeof text === 'string' && text !== '' && text.length <= lengthMax && !UNSTORABLE.test(text)) return text;
  throw new Error(`Expected 1 to ${lengthMax} characters without NUL.`);
}
