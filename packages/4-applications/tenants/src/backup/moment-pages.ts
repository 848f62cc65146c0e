import { decode, encode } from '@flotilla/bytes/internal';
import { type GroupWithTenants, momentLost } from '@flotilla/client/internal/backup';
import { callerPartsOf } from '@flotilla/client/internal/machine';
import { malformed } from '@flotilla/errors/internal';
import { delay } from '@flotilla/runtime';
import { sendAdminRequest } from '../admin/admin-requests.js';
import {
  PAGES_ANSWER,
  PAGES_QUESTION,
  type PagesAnswer,
  type PagesQuestion,
  READ_KEPT_PAGES,
} from '../format/kept-pages.js';

/** The pause while a large change of the tenant is being finished (ms). */
const PAUSE_MS = 100;
/** A copy whose pages do not match its record begins again so often, which is more than a group has replicas. */
export const COPY_ATTEMPTS_MAX = 12;

/** The answer of this member's own replica, which needs no network. Undefined if the leader must be asked. */
export type OwnPages = (group: number, question: PagesQuestion) => Promise<PagesAnswer | undefined>;

export type GroupOfMoment = Pick<
  GroupWithTenants,
  'client' | 'runtime' | 'signal' | 'timeoutMs' | 'group' | 'revision' | 'renewMoment'
> & { readonly ownPages?: OwnPages | undefined };

/**
 * Asks for a part of the version that a tenant had at the moment of a backup. Resolves to at least one page or hash, or
 * to undefined if every replica was passed over.
 *
 * @throws {FlotillaError} Compacted if no replica has that version any more
 */
export async function askForPages(
  group: GroupOfMoment,
  question: PagesQuestion,
): Promise<Extract<PagesAnswer, { kind: 'pages' }> | undefined> {
  for (; ; await delay(group.runtime, PAUSE_MS, group.signal)) {
    group.renewMoment?.();
    const answer = (await group.ownPages?.(group.group, question)) ?? (await askLeader(group, question));
    if (answer.kind === 'lost') throw momentLost(group.group, group.revision);
    if (answer.kind === 'damaged') return undefined;
    if (answer.bytes.length > 0) return answer;
  }
}

async function askLeader({ client, signal, timeoutMs }: GroupOfMoment, question: PagesQuestion): Promise<PagesAnswer> {
  const call = { name: READ_KEPT_PAGES, args: encode(PAGES_QUESTION, question) };
  const bytes = await sendAdminRequest(callerPartsOf(client), 'query', question.key, call, { signal, timeoutMs });
  return decode(PAGES_ANSWER, bytes as Uint8Array, malformed('pages for a backup'));
}
