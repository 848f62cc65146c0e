// The reads of `list` and `find`. Unlike a user's range, they may name a revision for each group.
import { behind, type GroupPosition, type Listing, rangeOperation } from '@flotilla/protocol/internal';
import type { Coordination } from '../coordination.js';
import { readGroups } from './group-reads.js';
import { PagedScan } from './paged-scan.js';
import type { ScanOptions } from './requests.js';
import { spreadOf } from './spread.js';

export interface ListingRead {
  readonly range: Listing['within'];
  /** The last key that the reader already has. */
  readonly after?: Uint8Array | undefined;
  readonly listing?: Listing | undefined;
  /** Without them, it reads the present, and goes on when that is compacted. */
  readonly revisions?: readonly GroupPosition[] | undefined;
  readonly options: Pick<ScanOptions, 'consistency' | 'timeoutMs' | 'signal' | 'sortOrder' | 'bufferedPairsMax'>;
}

export async function* listedKeys(parts: Coordination, read: ListingRead): AsyncGenerator<Uint8Array, void, undefined> {
  const { range, after, listing, revisions = [], options } = read;
  const rest = after === undefined ? range : behind(range, after, options.sortOrder === 'descend');
  const atomic = read.revisions !== undefined && listing?.of !== 'moved';
  const scan = new PagedScan(parts, range, { ...options, keysOnly: true, atomic }, listing);
  const { destinations } = spreadOf(parts.view, 0, range);
  const first = await scan.read(rest, destinations, new Map(revisions.map(({ group, revision }) => [group, revision])));
  for await (const { key } of scan.pairs(rest, first)) yield key;
}

export async function countListed(
  parts: Coordination,
  { range, listing, revisions = [], options }: ListingRead,
): Promise<number> {
  const operation = rangeOperation(range, { countOnly: true, ...(listing && { listing }) });
  const pages = await readGroups(parts, spreadOf(parts.view, 0, range).destinations, {
    name: 'count',
    consistency: options.consistency ?? 'linearizable',
    options,
    revisions: new Map(revisions.map(({ group, revision }) => [group, revision])),
    commandFor: () => ({ keyspace: 0, operation }),
  });
  return pages.reduce((sum, { page }) => sum + page.count, 0);
}
