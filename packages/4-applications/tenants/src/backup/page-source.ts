import {
  type MemberServices,
  type Peers,
  peersOf,
  RequestId,
  type RequestKind,
  servicesOf,
} from '@flotilla/cluster/internal';
import { notReady } from '@flotilla/errors/internal';
import { turn } from '@flotilla/runtime';
import { PAGES_ANSWER, PAGES_QUESTION, type PagesAnswer, type PagesQuestion } from '../format/kept-pages.js';
import { STEP_PAGES } from '../healing/file-reading.js';
import { groupOf, type TenantMember } from '../tenant-member.js';
import { hashesOfPages, type Sha256 } from './page-hashes.js';

const ASK_PAGES: RequestKind<PagesQuestion, PagesAnswer> = {
  id: RequestId.TenantKeptPages,
  name: 'read pages of a tenant for a backup',
  question: PAGES_QUESTION,
  answer: PAGES_ANSWER,
};

/** Serves the pages that a backup asks for, from whichever replica has them. */
export class PageSource {
  readonly #member: TenantMember;
  readonly #sha256: Sha256;
  #lastTurn: Promise<void> = Promise.resolve();

  constructor(member: TenantMember, sha256: Sha256) {
    this.#member = member;
    this.#sha256 = sha256;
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

  /** See `OwnPages`. It needs no read index, since a version names one content. */
  async answerIfHere(group: number, question: PagesQuestion): Promise<PagesAnswer | undefined> {
    const { node, replicas } = this.#member;
    await this.#nextTurn();
    const replica = replicas.find(group);
    if (replica === undefined) return undefined;
    if (question.passedOver.includes(node.nodeId)) {
      replica.files.doubt(question.key);
      return undefined;
    }
    const answer = await this.#answerHere(group, question).catch(() => undefined);
    return answer?.kind === 'pages' && answer.bytes.length > 0 ? answer : undefined;
  }

  /** A backup asks for many pages at once. Calls get the thread between its reads. */
  #nextTurn(): Promise<void> {
    return (this.#lastTurn = this.#lastTurn.then(() => turn(this.#member.runtime)));
  }

  async #answerHere(group: number, question: PagesQuestion): Promise<PagesAnswer> {
    const { part } = question;
    const bytes = await (part?.kind === 'hashes'
      ? hashesOfPages(part, this.#sha256, async (done, count) => {
          await this.#nextTurn();
          return await this.#read(group, { ...question, page: question.page + done }, count);
        })
      : this.#read(group, question, Math.min(part?.count ?? STEP_PAGES, STEP_PAGES)));
    return bytes === undefined ? { kind: 'lost' } : { kind: 'pages', node: this.#member.node.nodeId, bytes };
  }

  /** Empty while a large change is being finished; undefined if this replica lacks the version. */
  async #read(group: number, { key, version, page }: PagesQuestion, count: number): Promise<Uint8Array | undefined> {
    const { node, replicas, signal } = this.#member;
    const { kept, large, directory } = await replicas.caughtUp(node, group, signal);
    // The kept pages of a version need the rest of its file, which a parent deletes after a split.
    if (directory.hasLeft(key)) return undefined;
    const isUnfinished = large.isUnfinished(key) && directory.get(key)?.version === version;
    return isUnfinished ? new Uint8Array(0) : kept.read(key, version, page, count);
  }
}
