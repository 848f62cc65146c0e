import { momentLost } from '@flotilla/client/internal/backup';
import type { TenantBlock } from '@flotilla/protocol/internal';
import { noteChecksums } from '../files/received-file.js';
import { PAGE_BYTES, PageChecksums } from '../format/page-sums.js';
import { encodeRecord, type TenantRecord } from '../format/tenant-record.js';
import { STEP_PAGES } from '../healing/file-reading.js';
import { askForPages, COPY_ATTEMPTS_MAX, type GroupOfMoment } from './moment-pages.js';
import { type Read, readAhead } from './read-ahead.js';

/** Enough for 100 MB/s if an answer takes 160 ms. */
const IN_FLIGHT = { reads: 128, bytes: 16 * 1_048_576 };

interface Copy {
  readonly key: string;
  readonly record: TenantRecord;
  /** The members whose pages did not match the record. */
  readonly passedOver?: readonly number[];
}

interface Step {
  readonly copy: Copy;
  readonly page: number;
  readonly answer: Awaited<ReturnType<typeof askForPages>>;
}

/**
 * Copies the versions of files that their records name. If the pages of a member do not match a record, all pages of
 * that file come again from another member.
 *
 * @throws {FlotillaError} Compacted if no replica has such a version any more
 */
export async function* copyAtMoment(
  group: GroupOfMoment,
  copies: readonly Copy[],
  attempt: number = 1,
): AsyncGenerator<TenantBlock, void, undefined> {
  if (attempt > COPY_ATTEMPTS_MAX) throw momentLost(group.group, group.revision);
  let [checksums, sources, isDamaged] = [new PageChecksums(), new Set<number>(), false];
  for await (const { copy, page, answer } of readAhead(stepsOf(group, copies), IN_FLIGHT)) {
    const { key, record, passedOver = [] } = copy;
    if (page === 1) [checksums, sources, isDamaged] = [new PageChecksums(), new Set(), false];
    if (isDamaged) continue;
    if (answer === undefined) {
      // One tenant must not keep all others from their backup.
      isDamaged = true;
      yield { kind: 'damaged', key };
      continue;
    }
    const { node, bytes } = answer;
    if (attempt === 1 && page === 1) yield { kind: 'begin', key };
    noteChecksums(checksums, { page, bytes });
    sources.add(node);
    yield { kind: 'pages', page, bytes };
    if (page + STEP_PAGES <= record.pages) continue;
    if (checksums.sum(record.pages) === record.sum) {
      yield { kind: 'end', size: record.pages * PAGE_BYTES, record: encodeRecord(record) };
      continue;
    }
    // With pages from several members, it is unknown which one has the damage.
    const blamed = sources.size === 1 ? [...sources] : [];
    yield* copyAtMoment(group, [{ key, record, passedOver: [...passedOver, ...blamed] }], attempt + 1);
  }
}

function* stepsOf(group: GroupOfMoment, copies: readonly Copy[]): Generator<Read<Step>, void, undefined> {
  for (const copy of copies) {
    const { key, record, passedOver = [] } = copy;
    for (let page = 1; page <= record.pages; page += STEP_PAGES) {
      const question = { key, version: record.version, page, passedOver };
      yield {
        bytes: Math.min(STEP_PAGES, record.pages - page + 1) * PAGE_BYTES,
        start: async () => ({ copy, page, answer: await askForPages(group, question) }),
      };
    }
  }
}
