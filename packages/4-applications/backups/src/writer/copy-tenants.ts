import { crc32c, equals } from '@flotilla/bytes';
import { momentLost } from '@flotilla/client/internal/backup';
import {
  askForPages,
  COPY_ATTEMPTS_MAX,
  type GroupOfMoment,
  HASH_BYTES,
  PAGE_BYTES,
  type Read,
  readAhead,
  STEP_PAGES,
  termOfSum,
} from '@flotilla/tenants/internal';
import { COPY, copyPrefix, type PageChunk, type Segment, SEGMENT, segmentKey, segmentsOf } from '../format/entries.js';
import type { ListedTenant } from '../format/listed-tenant.js';
import type { IndexEntries } from '../store/index-entries.js';
import type { RunOutput } from './run-output.js';

/** For each group. The bytes of a question for hashes are those that the replica reads. */
const PAGES_IN_FLIGHT = { reads: 96, bytes: 4 * 1_048_576 };
const HASHES_IN_FLIGHT = { reads: 32, bytes: 32 * 1_048_576 };

/** One attempt to copy a tenant. */
interface Copy extends ListedTenant {
  /** The members whose pages did not match the record. */
  readonly passedOver: readonly number[];
  /** The members that have answered. */
  readonly sources: Set<number>;
  /** Whether every replica was passed over. */
  isDamaged: boolean;
  /** Of the segments that are done. */
  sum: number;
}

interface SegmentPlan {
  readonly copy: Copy;
  readonly segment: Segment;
  /** Those that have changed are undefined until they are stored. */
  readonly chunks: (PageChunk | undefined)[];
}

interface Step {
  readonly plan: SegmentPlan;
  readonly fetched: readonly { place: number; sum: number; hash: Uint8Array; sealed: Uint8Array }[];
  /** Whether it is the last one of its segment. */
  readonly isLast: boolean;
}

/**
 * Stores the chunks in which tenants differ from their earlier copies. A tenant gets the entry of its copy only if all
 * its chunks add up to the sum in its record. If they do not, it is compared with another member.
 *
 * @throws {FlotillaError} Compacted if no replica has the moment any more
 */
export async function copyTenants(
  group: GroupOfMoment,
  output: RunOutput,
  tenants: readonly ListedTenant[],
): Promise<void> {
  const { entries } = output.open;
  let copies = tenants.map((tenant) => attemptAt(tenant, []));
  for (let attempt = 1; copies.length > 0; attempt++) {
    if (attempt > COPY_ATTEMPTS_MAX) throw momentLost(group.group, group.revision);
    const failed: Copy[] = [];
    const plans = readAhead(comparisons(group, entries, copies), HASHES_IN_FLIGHT);
    for await (const { plan, fetched, isLast } of readAhead(steps(group, output, plans), PAGES_IN_FLIGHT)) {
      const { copy, segment, chunks } = plan;
      // One tenant must not keep all others from their backup.
      if (copy.isDamaged) continue;
      for (const { place, sum, hash, sealed } of fetched)
        chunks[place] = { sum, chunk: output.packs.add(hash, sealed) };
      if (isLast) {
        const { stored, record } = copy;
        entries.delete(copyPrefix(group.group) + stored);
        entries.set(segmentKey(stored, segment.number), SEGMENT, chunks as PageChunk[]);
        for (const { sum } of chunks as PageChunk[]) copy.sum = (copy.sum + sum) >>> 0;
        if (segment.page + segment.pages > record.pages) {
          dropSegments(entries, stored, segment.number + 1);
          if (copy.sum === record.sum) entries.set(copyPrefix(group.group) + stored, COPY, record);
          else failed.push(copy);
        }
      }
      await output.keepPace();
    }
    // With answers from several members, it is unknown which one has the damage.
    copies = failed.map((copy) =>
      attemptAt(copy, [...copy.passedOver, ...(copy.sources.size === 1 ? copy.sources : [])]),
    );
  }
}

/** Removes the segments of a tenant from this number on. */
export function dropSegments(entries: IndexEntries, stored: string, from: number): void {
  for (let number = from; entries.delete(segmentKey(stored, number)); number++);
}

function attemptAt(tenant: ListedTenant, passedOver: readonly number[]): Copy {
  return { ...tenant, passedOver, sources: new Set(), isDamaged: false, sum: 0 };
}

/** A replica hashes the chunks of each segment that is known, so that equal chunks do not travel. */
function* comparisons(
  group: GroupOfMoment,
  entries: IndexEntries,
  copies: readonly Copy[],
): Generator<Read<SegmentPlan>, void, undefined> {
  for (const copy of copies) {
    for (const segment of segmentsOf(copy.record.pages)) {
      const { page, pages, chunkPages } = segment;
      const known = entries.get(segmentKey(copy.stored, segment.number), SEGMENT);
      const start = async (): Promise<SegmentPlan> => {
        const hashes = known && (await ask(group, copy, page, { kind: 'hashes', count: pages, chunkPages }));
        const chunks = Array.from({ length: Math.ceil(pages / chunkPages) }, (_, place) => {
          const [earlier, hash] = [known?.[place], hashes?.subarray(place * HASH_BYTES, (place + 1) * HASH_BYTES)];
          return earlier !== undefined && hash !== undefined && equals(earlier.chunk.hash, hash) ? earlier : undefined;
        });
        return { copy, segment, chunks };
      };
      yield { bytes: pages * PAGE_BYTES, start };
    }
  }
}

/** Each step fetches adjacent chunks that have changed. A segment without any has one empty step. */
async function* steps(
  group: GroupOfMoment,
  output: RunOutput,
  plans: AsyncIterable<SegmentPlan>,
): AsyncGenerator<Read<Step>, void, undefined> {
  for await (const plan of plans) {
    const { chunkPages, pages } = plan.segment;
    const spans: { readonly place: number; count: number }[] = [];
    for (const [place, chunk] of plan.chunks.entries()) {
      if (chunk !== undefined) continue;
      const last = spans.at(-1);
      if (last !== undefined && last.place + last.count === place && last.count * chunkPages < STEP_PAGES) last.count++;
      else spans.push({ place, count: 1 });
    }
    if (spans.length === 0) yield { bytes: 0, start: async () => ({ plan, fetched: [], isLast: true }) };
    for (const span of spans) {
      const count = Math.min(span.count * chunkPages, pages - span.place * chunkPages);
      const isLast = span === spans.at(-1);
      yield {
        bytes: count * PAGE_BYTES,
        start: async () => ({ plan, isLast, fetched: await fetchChunks(group, output, plan, span.place, count) }),
      };
    }
  }
}

async function fetchChunks(
  group: GroupOfMoment,
  { open: { series } }: RunOutput,
  { copy, segment: { page, chunkPages } }: SegmentPlan,
  firstPlace: number,
  count: number,
): Promise<Step['fetched']> {
  const bytes = await ask(group, copy, page + firstPlace * chunkPages, { kind: 'pages', count });
  if (bytes === undefined) return [];
  const chunkBytes = chunkPages * PAGE_BYTES;
  const chunks = Array.from({ length: Math.ceil(count / chunkPages) }, async (_, at) => {
    const [place, plain] = [firstPlace + at, bytes.subarray(at * chunkBytes, (at + 1) * chunkBytes)];
    const sum = sumOf(plain, page + place * chunkPages);
    return { place, sum, hash: series.hashOf(plain), sealed: await series.seal(plain) };
  });
  return await Promise.all(chunks);
}

async function ask(
  group: GroupOfMoment,
  copy: Copy,
  page: number,
  part: Parameters<typeof askForPages>[1]['part'],
): Promise<Uint8Array | undefined> {
  const { key, record, passedOver } = copy;
  const answer = await askForPages(group, { key, version: record.version, page, passedOver, part });
  if (answer === undefined) copy.isDamaged = true;
  else copy.sources.add(answer.node);
  return answer?.bytes;
}

function sumOf(pages: Uint8Array, firstPage: number): number {
  let sum = 0;
  for (let at = 0; at < pages.length; at += PAGE_BYTES)
    sum = (sum + termOfSum(firstPage + at / PAGE_BYTES, crc32c(pages, 0, at, at + PAGE_BYTES))) >>> 0;
  return sum;
}
