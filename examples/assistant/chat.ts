// The database of one user's chat. A turn begins with a question, and alternates between the model and its tools.
import type { Failure } from 'flotilla';
import type { Database } from 'flotilla/sqlite';
import { storable } from './storable.ts';

const QUESTION_LENGTH_MAX = 10_000;
const TOOL_CALLS_MAX = 10;
const MESSAGES_KEPT = 200;
const REMINDERS_MAX = 100;
/** After its turn, only this many characters of a tool's result remain. */
const SHORT_RESULT_LENGTH = 2_000;
/** A character has up to three bytes, and the result of a query may have 2 MiB. */
const VIEW_LENGTH_MAX = 400_000;
/** So a long chat does not outgrow the model's context. */
const HISTORY_LENGTH_MAX = 40_000;
const TURN_MS_MAX = 15 * 60_000;

type Db = Database<{ commands: typeof commands; effects: Effects }>;
/** They are in effects.ts, so that the threads of this database need not load the AI SDK. */
export type Effects = {
  answer(step: string): Promise<ToolCall[]>;
  runTool(step: string, id: number, name: string, input: string): Promise<string>;
};
export type Role = 'user' | 'assistant' | 'tool' | 'reminder' | 'notice';
/** Only a tool's message has `tool`, and `input` as JSON. Its `text` is the result, or null while the tool runs. */
export type Message = { id: number; role: Role; text: string | null; tool: string | null; input: string | null };
/** A call with an `error` is not run. `metadata` is JSON that only the model gets back, such as its reasoning. */
export type ToolCall = { tool: string; input: string; error?: string; metadata?: string };
export type Reminder = { id: string; dueAt: number; text: string };
/** `activity` says what the model does while no text comes. */
export type View = { messages: Message[]; draft: string; activity: string; isBusy: boolean; reminders: Reminder[] };
/** `question` is the id of a message, and `deadline` of a timer. `step` names the effect that the turn waits for. */
type Turn = { question: number; deadline: string; endsAt: number; effect: string; step: string; activity: string };

export const migrations = [
  `CREATE TABLE messages (id INTEGER PRIMARY KEY, role TEXT NOT NULL, text TEXT, tool TEXT, input TEXT);
   CREATE TABLE results (message INTEGER PRIMARY KEY, text TEXT NOT NULL);
   CREATE TABLE pieces (id INTEGER PRIMARY KEY, text TEXT NOT NULL);
   CREATE TABLE turn (question INTEGER NOT NULL, deadline TEXT NOT NULL, effect TEXT, step TEXT);
   CREATE TABLE reminders (id TEXT PRIMARY KEY, dueAt INTEGER NOT NULL, text TEXT NOT NULL, isShown INTEGER NOT NULL)`,
  `CREATE TABLE metadata (message INTEGER PRIMARY KEY, json TEXT);
   ALTER TABLE turn ADD endsAt INTEGER NOT NULL DEFAULT 0`,
  `ALTER TABLE messages ADD isRefused INTEGER NOT NULL DEFAULT 0;
   ALTER TABLE turn ADD activity TEXT NOT NULL DEFAULT ''`,
];

/** Pages may call only `ask` and `stop`. */
export const commands = {
  ask(db: Db, text: string): void {
    if (typeof text !== 'string' || text.trim() === '' || text.length > QUESTION_LENGTH_MAX)
      throw new RangeError(`A question has 1 to ${QUESTION_LENGTH_MAX} characters.`);
    if (isBusy(db)) throw new Error('An answer is on its way. Stop it, or wait.');
    commands.timeOut(db);
    const question = addMessage(db, 'user', text);
    db.prepare('DELETE FROM messages WHERE id <= ?').run(question - MESSAGES_KEPT);
    db.prepare('DELETE FROM metadata WHERE message <= ?').run(question - MESSAGES_KEPT);
    db.prepare('DELETE FROM reminders WHERE isShown').run();
    const endsAt = db.now + TURN_MS_MAX;
    const deadline = db.schedule(endsAt, 'timeOut');
    db.prepare('INSERT INTO turn (question, deadline, endsAt) VALUES (?, ?, ?)').run(question, deadline, endsAt);
    startNextStep(db);
  },
  /** A page names the last question that it shows, so a page that is behind does not stop a later turn. */
  stop(db: Db, question?: number): void {
    if (question === undefined || question === turnOf(db)?.question) endTurn(db, 'Stopped.');
  },
  timeOut: (db: Db): void => endTurn(db, 'The answer took too long.'),

  // Appending to one row would send the whole text to the other members each time. So each piece is a row.
  addPiece(db: Db, text: string, isFirst = false): void {
    if (isFirst) commands.clearPieces(db);
    db.prepare('INSERT INTO pieces (text) VALUES (?)').run(storable(text));
  },
  setActivity: (db: Db, text: string): void => void db.prepare('UPDATE turn SET activity = ?').run(storable(text)),
  clearPieces: (db: Db): void => void db.prepare('DELETE FROM pieces').run(),

  answered(db: Db, calls: ToolCall[], step: string): void {
    finishStep(db, step, ({ question }) => {
      const hasText = keepDraft(db);
      if (calls.length === 0) return endTurn(db, hasText ? undefined : 'The model gave no answer.');
      const earlier = db.prepare("SELECT id FROM messages WHERE id > ? AND role = 'tool'").all(question);
      if (earlier.length + calls.length > TOOL_CALLS_MAX) return endTurn(db, 'The model has called too many tools.');
      const insert = db.prepare("INSERT INTO messages (role, text, tool, input) VALUES ('tool', ?, ?, ?)");
      for (const { tool, input, error, metadata = null } of calls) {
        const text = error === undefined ? null : shortened(`Error: ${error}`);
        const id = insert.run(text, storable(tool), input).lastInsertRowid;
        db.prepare('INSERT INTO metadata VALUES (?, ?)').run(id, metadata);
      }
      startNextStep(db);
    });
  },
  answerFailed(db: Db, { name, message }: Failure, step: string): void {
    finishStep(db, step, ({ question }) => {
      if (name !== 'Refusal') return endTurn(db, `The model has failed: ${message}`);
      endTurn(db, `The model has refused this question, and will not get it again: ${message}`);
      // In the history, this turn would make the service refuse the later questions too.
      db.prepare('UPDATE messages SET isRefused = 1 WHERE id >= ?').run(question);
    });
  },
  toolReturned(db: Db, result: string, step: string, id: number): void {
    finishStep(db, step, () => {
      db.prepare('INSERT INTO results VALUES (?, ?)').run(id, storable(result));
      db.prepare('UPDATE messages SET text = ? WHERE id = ?').run(shortened(result), id);
      startNextStep(db);
    });
  },
  /** The model gets the error, and can tell the user or try something else. */
  toolFailed(db: Db, { message }: Failure, step: string, id: number): void {
    commands.toolReturned(db, `Error: ${message}`, step, id);
  },

  /** An effect can run twice, so a second call with the same id changes nothing. */
  setReminder(db: Db, id: string, afterMs: number, text: string): void {
    const reminders = db.prepare<{ id: string }>('SELECT id FROM reminders').all();
    if (reminders.some((reminder) => reminder.id === id)) return;
    if (reminders.length >= REMINDERS_MAX) throw new RangeError(`A user may have ${REMINDERS_MAX} reminders.`);
    db.prepare('INSERT INTO reminders VALUES (?, ?, ?, 0)').run(id, db.now + afterMs, storable(text));
    db.schedule(db.now + afterMs, 'remind', id);
  },
  remind(db: Db, id: string): void {
    const reminder = db.prepare<Reminder>('UPDATE reminders SET isShown = 1 WHERE id = ? RETURNING *').get(id);
    if (reminder !== undefined) addMessage(db, 'reminder', reminder.text);
  },
};

/** Pages may call only `view`. */
export const queries = {
  view: (db: Db): View => ({
    messages: newest(db.prepare<Message>('SELECT * FROM messages ORDER BY id').all(), VIEW_LENGTH_MAX),
    draft: draftOf(db),
    activity: turnOf(db)?.activity ?? '',
    isBusy: isBusy(db),
    reminders: db.prepare<Reminder>('SELECT id, dueAt, text FROM reminders WHERE NOT isShown ORDER BY dueAt').all(),
  }),
  /** What the model gets: the newest earlier turns, and all of the present one. */
  history(db: Db): Message[] {
    const question = turnOf(db)?.question ?? Infinity;
    const all = db.prepare<Message>(
      "SELECT * FROM messages WHERE role IN ('user', 'assistant', 'tool') AND NOT isRefused ORDER BY id",
    );
    const { earlier = [], present = [] } = Object.groupBy(all.all(), ({ id }) =>
      id < question ? 'earlier' : 'present',
    );
    const messages = [...newest(earlier, HISTORY_LENGTH_MAX), ...present];
    return messages.slice(messages.findIndex(({ role }) => role === 'user'));
  },
  /** The whole result of a tool in the present turn. Together, the results could exceed the limit of a query. */
  result: (db: Db, id: number): string | undefined =>
    db.prepare<{ text: string }>('SELECT text FROM results WHERE message = ?').get(id)?.text,
  metadata: (db: Db, id: number): string =>
    db.prepare<{ json: string | null }>('SELECT json FROM metadata WHERE message = ?').get(id)?.json ?? '{}',
};

function turnOf(db: Db): Turn | undefined {
  return db.prepare<Turn>('SELECT * FROM turn').get();
}

/** A turn outlasts its deadline if a faulty release has made its timer fail. The next question then ends it. */
function isBusy(db: Db): boolean {
  return db.now < (turnOf(db)?.endsAt ?? 0);
}

/** Runs the next tool that has no result yet, or else the model. */
function startNextStep(db: Db): void {
  const step = crypto.randomUUID();
  const call = db.prepare<{ id: number } & ToolCall>('SELECT * FROM messages WHERE text IS NULL ORDER BY id').get();
  const effect =
    call === undefined
      ? db.effect('answer', [step], { done: 'answered', failed: 'answerFailed', attempts: 3, timeoutMs: TURN_MS_MAX })
      : db.effect('runTool', [step, call.id, call.tool, call.input], {
          done: 'toolReturned',
          failed: 'toolFailed',
          attempts: 1,
        });
  db.prepare("UPDATE turn SET effect = ?, step = ?, activity = ''").run(effect, step);
}

/** An effect may have ended just before its turn was stopped. And a `done` that throws would leave the chat busy. */
function finishStep(db: Db, step: string, goOn: (turn: Turn) => void): void {
  const turn = turnOf(db);
  if (turn?.step !== step) return;
  try {
    db.transactionSync(() => goOn(turn));
  } catch (error) {
    endTurn(db, `The assistant has failed: ${String(error)}`);
  }
}

function endTurn(db: Db, notice: string | undefined): void {
  const turn = turnOf(db);
  if (turn === undefined) return;
  db.cancel(turn.effect);
  db.cancel(turn.deadline);
  keepDraft(db);
  db.prepare("UPDATE messages SET text = 'Error: the turn ended before the result came.' WHERE text IS NULL").run();
  db.prepare('DELETE FROM results').run();
  db.prepare('DELETE FROM turn').run();
  if (notice !== undefined) addMessage(db, 'notice', notice);
}

function draftOf(db: Db): string {
  const pieces = db.prepare<{ text: string }>('SELECT text FROM pieces ORDER BY id').all();
  return pieces.map(({ text }) => text).join('');
}

/** Turns the pieces into one message. Returns false if they have no text. */
function keepDraft(db: Db): boolean {
  const draft = draftOf(db);
  commands.clearPieces(db);
  if (draft.trim() === '') return false;
  addMessage(db, 'assistant', draft);
  return true;
}

function addMessage(db: Db, role: Role, text: string): number {
  return Number(
    db.prepare('INSERT INTO messages (role, text) VALUES (?, ?)').run(role, storable(text)).lastInsertRowid,
  );
}

function shortened(text: string): string {
  if (text.length <= SHORT_RESULT_LENGTH) return storable(text);
  return storable(`${text.slice(0, SHORT_RESULT_LENGTH)}\n[${text.length - SHORT_RESULT_LENGTH} more characters]`);
}

/** The last messages that have at most `lengthMax` characters together. */
function newest(messages: Message[], lengthMax: number): Message[] {
  let length = 0;
  const tooOld = messages.findLastIndex(({ text, input }) => (length += `${text}${input}`.length) > lengthMax);
  return messages.slice(tooOld + 1);
}
