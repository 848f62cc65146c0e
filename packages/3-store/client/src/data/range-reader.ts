import { badArgument } from '@flotilla/errors/internal';
import {
  behind,
  checkRange,
  cursorScope,
  decodeCursor,
  DIRECTORY_KEYSPACE,
  encodeCursor,
  type KeyRange,
  mergePages,
  pairOrder,
  rangeOperation,
} from '@flotilla/protocol/internal';
import type { Coordination } from '../coordination.js';
import type { ClientCore } from '../core/client-core.js';
import type { Destination } from './destination.js';
import { rangeOperationOf } from './commands.js';
import { type GroupsPage, readGroups, type Revisions } from './group-reads.js';
import { KeyValuePair } from './key-value-pair.js';
import { type KeySelector, rangeOf } from './key-selector.js';
import { atOneMoment } from './one-moment.js';
import { checkCall, RANGE_RULES, SCAN_RULES } from './option-rules.js';
import { PagedScan } from './paged-scan.js';
import type { RangeOptions, ScanOptions } from './requests.js';
import type { RangeResult } from './results.js';
import { spreadOf } from './spread.js';

const PAGE_LIMIT_DEFAULT = 1_000;

/** The start of a page: the rest of the range, and the revision of each group. */
interface PageStart {
  readonly range: KeyRange;
  /** By group. Empty for the current revisions. */
  readonly revisions: Revisions;
  readonly scope: number;
}

/** Reads ranges from all groups that hold them. */
export class RangeReader {
  readonly #parts: Coordination;
  readonly #core: ClientCore;

  constructor(core: ClientCore) {
    this.#core = core;
    this.#parts = core.services.coordination;
  }

  /** Reads the first pages: at the revisions of the cursor, of one moment, or of the present. */
  async #readFirst(
    whole: KeyRange,
    start: PageStart,
    options: ScanOptions,
    read: (destinations: readonly Destination[], revisions: Revisions) => Promise<GroupsPage[]>,
  ): Promise<GroupsPage[]> {
    const { destinations, single } = spreadOf(this.#parts.view, options.keyspace ?? 0, whole);
    const readAt = (revisions: Revisions): Promise<GroupsPage[]> => read(destinations, revisions);
    if (options.atomic !== true || options.cursor !== undefined) return readAt(start.revisions);
    // The only group of a cluster may turn out to be split.
    const pages = single ? await readAt(start.revisions) : [];
    return pages.length === 1 ? pages : atOneMoment(this.#parts, whole, options, readAt);
  }

  async page(selector: KeySelector, options: RangeOptions): Promise<RangeResult> {
    checkCall(options, RANGE_RULES);
    refuseStaleMoment(options);
    const whole = rangeOf(selector);
    checkRange(whole);
    const byKey = (options.sortTarget ?? 'key') === 'key' && options.countOnly !== true;
    if (!byKey && options.cursor !== undefined) {
      throw badArgument('cursor', 'be left out for a count, and for pages not sorted by key', options.cursor);
    }
    const ifMissing = (): RangeResult => {
      const cursor = byKey ? cursorBeforeCreation(whole) : undefined;
      return { kvs: [], count: 0, more: false, cursor, revisions: [] };
    };
    this.#core.prepare(rangeOperation(whole), options);
    return this.#core.run({ name: 'range', options, ifMissing, send: (scoped) => this.#page(whole, byKey, scoped) });
  }

  async #page(whole: KeyRange, byKey: boolean, options: RangeOptions): Promise<RangeResult> {
    const limit = options.limit ?? PAGE_LIMIT_DEFAULT;
    const keyspace = options.keyspace ?? 0;
    if (!spreadOf(this.#parts.view, keyspace, whole).single) refuseRevisions(options);
    const descending = options.sortOrder === 'descend';
    const start = pageStart(whole, keyspace, options.cursor, descending);
    const consistency = options.consistency ?? 'linearizable';
    const operation = rangeOperationOf(start.range, options, { limit: options.countOnly === true ? 0 : limit });
    const query = { name: 'range', consistency, options, commandFor: () => ({ keyspace, operation }) };
    const pages = await this.#readFirst(whole, start, options, (destinations, revisions) =>
      readGroups(this.#parts, destinations, { ...query, revisions }),
    );
    const revisions = pages
      .flatMap(({ groups }) => groups)
      .map(({ group, revision }) => ({
        group,
        revision: options.cursor === undefined ? options.revision || revision : revision,
      }))
      .sort((a, b) => a.group - b.group);
    if (revisions.length > 1) refuseRevisions(options);
    const order = pairOrder(options.sortTarget ?? 'key', options.sortOrder ?? 'none');
    const { kvs, more, count } = mergePages(
      pages.map(({ page }) => page),
      order,
      limit,
    );
    return {
      kvs: kvs.map((kv) => new KeyValuePair(kv)),
      count,
      more: options.countOnly === true ? false : more,
      cursor: byKey
        ? encodeCursor({ scope: start.scope, positions: revisions, after: more ? kvs.at(-1)?.key : undefined })
        : undefined,
      revisions,
    };
  }

  /**
   * Reads a range pair by pair, in order of keys. Each server is read ahead by one short page.
   *
   * @throws {FlotillaError} InvalidArgument, CursorInvalid
   */
  scan(selector: KeySelector, options: ScanOptions): AsyncGenerator<KeyValuePair, void, undefined> {
    checkCall(options, SCAN_RULES);
    refuseStaleMoment(options);
    const whole = rangeOf(selector);
    checkRange(whole);
    const open = (scoped: ScanOptions): AsyncGenerator<KeyValuePair, void, undefined> =>
      this.#scan(whole, pageStart(whole, scoped.keyspace ?? 0, scoped.cursor, scoped.sortOrder === 'descend'), scoped);
    return this.#core.iterate({ name: 'scan', options, open, ifMissing: () => undefined });
  }

  async *#scan(whole: KeyRange, start: PageStart, options: ScanOptions): AsyncGenerator<KeyValuePair, void, undefined> {
    const scan = new PagedScan(this.#parts, whole, options);
    yield* scan.pairs(
      start.range,
      await this.#readFirst(whole, start, options, (to, revisions) => scan.read(start.range, to, revisions)),
    );
  }
}

/** The cursor of a range that found no keyspace. A watch from it gets all events since the creation. */
export function cursorBeforeCreation({ key, end }: KeyRange): string {
  return encodeCursor({ scope: cursorScope(DIRECTORY_KEYSPACE, key, end), positions: [], after: undefined });
}

function pageStart(whole: KeyRange, keyspace: number, cursor: string | undefined, descending: boolean): PageStart {
  const scope = cursorScope(keyspace, whole.key, whole.end);
  if (cursor === undefined) return { range: whole, revisions: new Map(), scope };
  const { positions, after } = decodeCursor(cursor, scope);
  if (after === undefined) throw badArgument('cursor', 'be from a page with more to read', cursor);
  return {
    range: behind(whole, after, descending),
    revisions: new Map(positions.map(({ group, revision }) => [group, revision])),
    scope,
  };
}

const REVISION_OPTIONS = [
  'revision',
  'minModRevision',
  'maxModRevision',
  'minCreateRevision',
  'maxCreateRevision',
] as const;
const SPREAD_REVISION =
  'be left out for a range over several groups, each with its own revisions; use a cursor, a named keyspace or a hash tag';

/** Each group has its own revision counter, so one revision cannot apply to several groups. */
function refuseRevisions(options: RangeOptions): void {
  for (const name of REVISION_OPTIONS) {
    if ((options[name] ?? 0) !== 0) throw badArgument(name, SPREAD_REVISION, options[name]);
  }
}

function refuseStaleMoment({ atomic, consistency }: ScanOptions): void {
  if (atomic !== true || consistency !== 'stale') return;
  throw badArgument('consistency', "be 'linearizable' or 'follower' for an atomic read", consistency);
}
