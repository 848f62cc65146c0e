import type { Watch, WatchBatch } from '@flotilla/client';
import { type Cursor, decodeCursor, encodeCursor, encodeShortCursor } from '@flotilla/protocol/internal';
import * as v from 'valibot';
import { jsonLine } from '../exchange.js';
import { type Route, route } from '../route.js';
import { described, flag, given, integer, KEYSPACE, NOT_EMPTY, optional, SELECTOR, selectorInUrl } from './fields.js';
import { DURATION, type Events, streamReply } from './server-events.js';

/** About that of 32 groups. Shorter cursors are their own ids. */
const LONG_CURSOR_CHARACTERS = 100;

export const WATCH_ROUTE: Route = route({
  id: 'watch',
  method: 'GET',
  path: '/v1/watch',
  summary: 'Streams changes as server-sent events: ready, then put and delete, and error before an end.',
  input: v.strictObject({
    ...SELECTOR,
    keyspace: KEYSPACE,
    cursor: optional(NOT_EMPTY, 'Starts right after the range or event that gave this cursor or id.'),
    startRevision: optional(integer(1), 'The first revision to deliver. The keys must be in one group.'),
    durationMs: DURATION,
    prevKv: flag('Includes the previous pair in each event.'),
  }),
  headers: { 'last-event-id': described(v.string(), 'Resumes after this event. It overrides the start in the URL.') },
  answer: 'events',
  async run({ request, visitor, db, input }) {
    const selector = selectorInUrl(input);
    const cursor = request.header('last-event-id') || input.cursor;
    const start = cursor === undefined ? given({ startRevision: input.startRevision }) : { cursor };
    return await streamReply(visitor, input.durationMs, async (options) => {
      const watch = db.watch(selector, { ...start, ...given({ prevKv: input.prevKv }), ...options });
      await watch.started;
      const isLong = (watch.cursor as string).length > LONG_CURSOR_CHARACTERS;
      return new WatchEvents(watch, isLong ? encodeShortCursor : encodeCursor);
    });
  },
});

/** A watch as server-sent events. While nothing is read, the watch pauses, and resumes from the history. */
class WatchEvents implements Events {
  readonly first: string;
  readonly #watch: Watch;
  readonly #batches: AsyncIterator<WatchBatch>;
  readonly #idOf: (cursor: Cursor) => string;
  /** The position of all that was sent. */
  #cursor: string;
  /** All that the watch has delivered was sent. */
  #isWaiting = false;

  constructor(watch: Watch, idOf: (cursor: Cursor) => string) {
    this.#watch = watch;
    this.#batches = watch[Symbol.asyncIterator]();
    this.#idOf = idOf;
    this.#cursor = watch.cursor as string;
    this.first = `event: ready\nid: ${this.#advance()}\ndata: {}\n\n`;
  }

  async read(): Promise<string | undefined> {
    this.#isWaiting = true;
    const step = await this.#batches.next().finally(() => (this.#isWaiting = false));
    return step.done === true ? undefined : this.#eventsOf(step.value);
  }

  end(): void {
    this.#watch.close();
  }

  /** So that the id of a quiet watch does not fall behind a compaction. */
  idle(): string {
    return this.#isWaiting && this.#watch.cursor !== this.#cursor ? `id: ${this.#advance()}\n\n` : '';
  }

  /** Returns the id of the watch's present position. */
  #advance(): string {
    this.#cursor = this.#watch.cursor as string;
    return this.#idOf === encodeCursor ? this.#cursor : this.#idOf(decodeCursor(this.#cursor, undefined));
  }

  /** Only the last event of a revision has an id, so that no reader resumes in the middle of a transaction. */
  #eventsOf({ group, events }: WatchBatch): string {
    const before = this.#cursor;
    const after = this.#advance();
    const blocks = events.map(({ type, kv, prevKv }, at) => {
      const following = events[at + 1]?.kv.modRevision;
      const id =
        following === undefined
          ? after
          : following > kv.modRevision && this.#idOf(moved(before, group, kv.modRevision));
      return `event: ${type}\n${id === false ? '' : `id: ${id}\n`}data: ${jsonLine({ ...kv.toJSON(), prevKv })}\n\n`;
    });
    return blocks.join('');
  }
}

/** A cursor with another position in one group. */
function moved(text: string, group: number, revision: number): Cursor {
  const cursor = decodeCursor(text, undefined);
  const positions = [...cursor.positions.filter((each) => each.group !== group), { group, revision }];
  return { ...cursor, positions: positions.sort((a, b) => a.group - b.group) };
}
