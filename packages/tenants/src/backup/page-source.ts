import {
  type MemberServices,
  type Peers,
  peersOf,
  RequestId,
  type RequestKind,
  servicesOf,
} from '@flotilla/cluster/internal';
import { notReady } from '@flotilla/errors/internal';
import { PAGES_ANSWER, PAGES_QUESTION, type PagesAnswer, type PagesQuestion } from '../format/kept-pages.js';
import { STEP_PAGES } from '../healing/file-reading.js';
import { groupOf, type TenantMember } from '../tenant-member.js';

const ASK_PAGES: RequestKind<PagesQuestion, PagesAnswer> = {
  id: RequestId.TenantKeptPages,
  name: 'read pages of a tenant for a backup',
  question: PAGES_QUESTION,
  answer: PAGES_ANSWER,
};

/** Serves the pages that a backup asks for, from whichever replica has them. */
export class PageSource {
  readonly #member: TenantMember;

  constructor(member: TenantMember) {
    this.#member = member;
    const { node } = member;
    (servicesOf(node) as MemberServices).serveRequests(ASK_PAGES, async (question, _from, signal) => {
      const group = groupOf(node, question.key);
      // This replica may not have reached the moment yet.
      await node.readIndex(group, { signal });
      return await this.#answerHere(group, question);
    });
  }

  /** Call it after a read index. Rejects with NotReady if a replica that may have the version does not answer. */
  async answer(group: number, question: PagesQuestion): Promise<PagesAnswer> {
    const { node, replicas } = this.#member;
    const [peers, own, { passedOver }] = [peersOf(node) as Peers, node.nodeId, question];
    if (passedOver.includes(own)) replicas.require(group).files.doubt(question.key);
    const { members, learners } = node.groupStatus(group);
    const others = [...members, ...learners].filter((id) => id !== own && peers.isReachable(id) && peers.isAlive(id));
    const candidates = [own, ...others].filter((id) => !passedOver.includes(id));
    let cause: unknown;
    for (const id of candidates) {
      try {
        const answer = await (id === own
          ? this.#answerHere(group, question)
          : peers.call(id, ASK_PAGES, question, { group }));
        if (answer.kind === 'pages') return answer;
      } catch (error) {
        cause = error;
      }
    }
    if (cause !== undefined)
      throw notReady('a replica that may have the moment of the backup does not answer', { cause });
    return { kind: candidates.length === 0 ? 'damaged' : 'lost' };
  }

  async #answerHere(group: number, { key, version, page }: PagesQuestion): Promise<PagesAnswer> {
    const { node, replicas, signal } = this.#member;
    const { kept, large, directory } = await replicas.caughtUp(node, group, signal);
    const isUnfinished = large.isUnfinished(key) && directory.get(key)?.version === version;
    const bytes = isUnfinished ? new Uint8Array(0) : kept.read(key, version, page, STEP_PAGES);
    return bytes === undefined ? { kind: 'lost' } : { kind: 'pages', node: node.nodeId, bytes };
  }
}
