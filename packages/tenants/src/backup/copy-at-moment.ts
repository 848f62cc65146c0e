import { decode, encode } from '@flotilla/bytes/internal';
import { type GroupWithTenants, momentLost } from '@flotilla/client/internal/backup';
import { callerPartsOf } from '@flotilla/client/internal/machine';
import { malformed } from '@flotilla/errors/internal';
import type { TenantBlock } from '@flotilla/protocol/internal';
import { delay } from '@flotilla/runtime';
import { noteChecksums } from '../files/received-file.js';
import {
  PAGES_ANSWER,
  PAGES_QUESTION,
  type PagesAnswer,
  type PagesQuestion,
  READ_KEPT_PAGES,
} from '../format/kept-pages.js';
import { PAGE_BYTES, PageChecksums } from '../format/page-sums.js';
import { encodeRecord, type TenantRecord } from '../format/tenant-record.js';
import { sendAdminRequest as sendOrder } from '../admin/admin-requests.js';

/** The pause while a large change of the tenant is being finished (ms). */
const PAUSE_MS = 100;
/** More than a group has replicas. */
const ATTEMPTS_MAX = 12;

/**
 * Copies the version of a file that its record names. If the pages of a member do not match that, all come again from
 * another.
 *
 * @throws {FlotillaError} Compacted if no replica has that version any more
 */
export async function* copyAtMoment(
  group: GroupWithTenants,
  key: string,
  record: TenantRecord,
): AsyncGenerator<TenantBlock, void, undefined> {
  const { version, pages, sum } = record;
  const passedOver: number[] = [];
  for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
    const [checksums, sources] = [new PageChecksums(), new Set<number>()];
    for (let page = 1; page <= pages;) {
      const answer = await ask(group, { key, version, page, passedOver });
      if (answer.kind === 'lost') throw momentLost(group.group, group.revision);
      // One tenant must not keep all others from their backup.
      if (answer.kind === 'damaged') return yield { kind: 'damaged', key };
      const { node, bytes } = answer;
      if (attempt === 0 && page === 1) yield { kind: 'begin', key };
      noteChecksums(checksums, { page, bytes });
      sources.add(node);
      yield { kind: 'pages', page, bytes };
      page += bytes.length / PAGE_BYTES;
    }
    if (checksums.sum(pages) === sum)
      return yield { kind: 'end', size: pages * PAGE_BYTES, record: encodeRecord(record) };
    // With pages from several members, it is unknown which one has the damage.
    if (sources.size === 1) passedOver.push(...sources);
  }
  throw momentLost(group.group, group.revision);
}

/** Resolves to at least one page, if to any. */
async function ask(group: GroupWithTenants, question: PagesQuestion): Promise<PagesAnswer> {
  const { client, runtime, signal, timeoutMs } = group;
  const call = { name: READ_KEPT_PAGES, args: encode(PAGES_QUESTION, question) };
  for (; ; await delay(runtime, PAUSE_MS, signal)) {
    group.renewMoment?.();
    const bytes = await sendOrder(callerPartsOf(client), 'query', question.key, call, { signal, timeoutMs });
    const answer = decode(PAGES_ANSWER, bytes as Uint8Array, malformed('pages for a backup'));
    if (answer.kind !== 'pages' || answer.bytes.length > 0) return answer;
  }
}
