// Reads one page of a machine's `queryAll`, and checks that it keeps to the cursor and the vShards.
import { compare } from '@flotilla/bytes/internal';
import { isBytes, limitExceeded, shown } from '@flotilla/errors/internal';
import { vshardOfKey } from '@flotilla/routing';
import type { Runtime } from '@flotilla/runtime';
import type { AnsweredEntry, QueryEntry, QueryRange, StateMachine } from '../state-machine.js';
import { refuseQuery } from './machine-checks.js';

export const ENTRY_KEY_BYTES_MAX = 65_536;
/** With it, a page always fits into one reply. */
export const ENTRY_VALUE_BYTES_MAX = 4_194_304;
export const PAGE_ENTRIES_MAX = 1_000;
/** A page ends with the entry that reaches this size. */
const PAGE_BYTES = 1_048_576;
/** Commands may be waiting for a page, so it also ends this long after its first entry (ms). */
const PAGE_MS = 50;

/** A part of the answer of one group. */
export interface QueryPage {
  readonly entries: readonly QueryEntry[];
  /** The last key that the machine has yielded; undefined if no page follows. */
  readonly cursor: Uint8Array | undefined;
}

/** Call it in a query's turn. Rejects with a FlotillaError, which can travel to another node. */
export async function readPage(
  runtime: Runtime,
  machine: StateMachine,
  question: Uint8Array,
  range: QueryRange,
): Promise<QueryPage> {
  try {
    const page = await fillPage(runtime, machine, question, range);
    // A machine that has ended early may have yielded only a part of its entries.
    range.signal.throwIfAborted();
    return page;
  } catch (cause) {
    return refuseQuery(cause, range);
  }
}

async function fillPage(
  runtime: Runtime,
  machine: StateMachine,
  question: Uint8Array,
  { vshards, after, signal }: QueryRange,
): Promise<QueryPage> {
  if (typeof machine.queryAll !== 'function') throw new TypeError('it has no method queryAll');
  const beganAt = runtime.now();
  let endsAt: number | undefined;
  const entries: QueryEntry[] = [];
  let [cursor, count, bytes] = [after, 0, 0];
  // The machine gets copies, since the checks and the next attempt need the originals.
  const range = { vshards: new Set(vshards), after: after && new Uint8Array(after), signal };
  for await (const entry of machine.queryAll(new Uint8Array(question), range)) {
    checkForm(entry);
    checkPlace(entry, vshards, cursor);
    // An engine may reuse its buffers, and the caller must not be able to change the state.
    cursor = new Uint8Array(entry.key);
    if (entry.value !== undefined) entries.push({ key: new Uint8Array(cursor), value: new Uint8Array(entry.value) });
    bytes += cursor.length + (entry.value?.length ?? 0);
    const now = runtime.now();
    // Each page pays for the search of its first entry again, so that takes half of its time at most.
    endsAt ??= now + Math.max(PAGE_MS, now - beganAt);
    if (++count === PAGE_ENTRIES_MAX || bytes >= PAGE_BYTES || now >= endsAt) return { entries, cursor };
  }
  return { entries, cursor: undefined };
}

function checkForm(entry: AnsweredEntry): void {
  const { key, value } = (entry as Partial<AnsweredEntry> | null | undefined) ?? {};
  if (!isBytes(key)) throw new TypeError(`queryAll must yield keys that are Uint8Arrays, got ${shown(key)}`);
  checkSize('key', key, ENTRY_KEY_BYTES_MAX);
  if (value === undefined) return;
  if (!isBytes(value)) throw new TypeError(`queryAll must yield values that are Uint8Arrays, got ${shown(value)}`);
  checkSize('value', value, ENTRY_VALUE_BYTES_MAX);
}

function checkSize(what: string, { length }: Uint8Array, maximum: number): void {
  if (length <= maximum) return;
  const message = `queryAll has yielded a ${what} of ${length} bytes, and ${maximum} are allowed`;
  throw limitExceeded(`bytes of an entry's ${what}`, maximum, length, message);
}

/** These two rules make each entry come once, and each page advance. */
function checkPlace(entry: AnsweredEntry, vshards: ReadonlySet<number>, cursor: Uint8Array | undefined): void {
  const { key, vshard = vshardOfKey(key) } = entry;
  if (cursor !== undefined && compare(key, cursor) <= 0) {
    throw new RangeError(
      `queryAll has yielded the key ${keyText(key)} after ${keyText(cursor)}. ` +
        'It must yield only keys above `after`, in the ascending order of their bytes',
    );
  }
  if (!vshards.has(vshard)) {
    throw new RangeError(
      `queryAll has yielded the key ${keyText(key)} of vShard ${shown(vshard)}, which is not in \`vshards\`. ` +
        "Leave such keys out, or set the entry's `vshard` if another key has selected its group",
    );
  }
}

function keyText(key: Uint8Array): string {
  return shown(new TextDecoder().decode(key));
}
