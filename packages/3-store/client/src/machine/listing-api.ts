// The types of `list`, `find` and `migrateAll`.
import { type IndexPart, type IndexValue, type InstanceKey } from '@flotilla/protocol';
import type { CallOptions } from '../data/requests.js';
import type { FollowOptions, Live } from '../live/live-api.js';

/** What a listing needs of a machine's type. */
interface ListedTypes {
  readonly initial: () => object;
  readonly queries: object;
  readonly indexes?: object | undefined;
}

type KeyOf<M> = M extends { readonly keyed?: infer Keyed }
  ? [Keyed] extends [true | undefined]
    ? string
    : InstanceKey
  : InstanceKey;

/** Which part of a listing is wanted. */
export interface PageOptions {
  /** How many instances at most. Default: all in a loop, and 100 in a page. A page has at most 1,000. */
  readonly limit?: number | undefined;
  /** Continues after the page that gave it. */
  readonly cursor?: string | undefined;
  readonly sortOrder?: 'ascend' | 'descend' | undefined;
}

/** What a listing brings with each key: the state, the result of a query, or nothing. */
export type DetailOptions<M extends ListedTypes, WithState, Query> = {
  readonly state?: WithState;
  readonly query?: Query;
} & (M['queries'][Query & keyof M['queries']] extends (state: never, ...args: infer Args) => unknown
  ? [Query] extends [undefined]
    ? unknown
    : [] extends Args
      ? { readonly args?: Readonly<Args> }
      : { readonly args: Readonly<Args> }
  : unknown);

/** An instance in a listing. Without details it is its key, which is `NO_KEY` for the instance without one. */
export type Listed<M extends ListedTypes, WithState, Query> = Query extends keyof M['queries']
  ? {
      readonly key: KeyOf<M>;
      readonly result: M['queries'][Query] extends (...args: never) => infer Result ? Result : never;
    }
  : WithState extends true
    ? { readonly key: KeyOf<M>; readonly state: ReturnType<M['initial']> }
    : KeyOf<M>;

/** Instances, for a loop with `for await`, or page by page. */
export interface Listing<Item> extends AsyncIterable<Item> {
  page(): Promise<Page<Item>>;
  /** How many items a loop from the first one would yield, so at most `limit`. It reads no state. */
  count(): Promise<number>;
}

/** What `find` returns. */
export interface Search<Item> extends Listing<Item> {
  /** The page, and another whenever its items differ. It waits through outages, and for the build of its index. */
  follow(options?: FollowOptions): Live<Page<Item>>;
}

/** One page of a listing. */
export interface Page<Item> {
  readonly items: Item[];
  /** Gives the next page, also in another process. The last page has none. */
  readonly cursor: string | undefined;
  /**
   * Set if an instance may have moved past the cursor unseen, so that no page has it. That takes a cursor that is older
   * than the history, or an index that has changed. To see all, begin again.
   */
  readonly mayHaveGaps?: true;
}

/** The names of a machine's indexes. */
export type IndexName<M extends ListedTypes> = keyof NonNullable<M['indexes']> & string;

/** The parts of an index's values, as a tuple if its function returns one. */
export type PartsOf<M extends ListedTypes, Name extends IndexName<M>> = NonNullable<M['indexes']>[Name] extends (
  state: never,
) => infer Result
  ? AsParts<Exclude<Result extends ReadonlySet<infer Value> ? Value : Result, undefined>>
  : never;

type AsParts<Value> = Value extends readonly unknown[] ? Readonly<Value> : readonly [Value];

/** A tuple, and each of its beginnings. */
type Beginnings<Parts> = Parts extends readonly [...infer Start, unknown]
  ? Parts | Beginnings<readonly [...Start]>
  : Parts;

/** Which entries `find` yields. Without any of these, it yields all. */
export interface SearchOptions<Parts extends readonly unknown[] = readonly IndexPart[]> {
  /** The value, or its first parts. */
  readonly equals?: Exclude<Parts[0], undefined> | Beginnings<Parts>;
  /** The next part is a text that begins with this. */
  readonly prefix?: string | undefined;
  /** The next part is at least this. */
  readonly from?: Parts[number] | undefined;
  /** The next part is below this. */
  readonly to?: Parts[number] | undefined;
}

/** The indexes of a machine whose type is not given. */
export type UntypedIndexes = Readonly<Record<string, (state: never) => IndexValue>>;

/** How far `migrateAll` has come. */
export interface MigrationProgress {
  /** The instances that were looked at. After a change of leaders, some count twice. */
  readonly checked: number;
  /** Those that were stored anew. */
  readonly migrated: number;
  /** The share of the groups that are done, from 0 to 1. */
  readonly done: number;
}

/** Options for `migrateAll`. The timeout is for each report of a leader. */
export interface MigrateAllOptions extends CallOptions {
  /** Called several times a second. */
  readonly onProgress?: (progress: MigrationProgress) => void;
}
