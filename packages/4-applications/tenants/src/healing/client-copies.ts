import { type Peers, peersOf, RequestId, type RequestKind } from '@flotilla/cluster/internal';
import { isFlotillaError, notReady } from '@flotilla/errors/internal';
import {
  type AddressedQuestion,
  COPY_QUESTION,
  COPY_STEP,
  type CopyQuestion,
  type CopyStep,
  type ServedStep,
} from '../format/file-pieces.js';
import { forwardQuestion } from '../admin/copy-forwarding.js';
import type { TenantMember } from '../tenant-member.js';
import type { CopySource } from './copy-source.js';
import type { Mending } from './mending.js';

/** Unlike `COPY_TENANT`, it needs no leader. */
export const FORWARDED_COPY: RequestKind<CopyQuestion, CopyStep> = {
  id: RequestId.TenantForwardedCopy,
  name: 'copy the file of a tenant for a client',
  question: COPY_QUESTION,
  answer: COPY_STEP,
};

/** Answers the questions with which programs and backups copy a tenant. */
export class ClientCopies {
  readonly #member: TenantMember;
  readonly #source: CopySource;
  readonly #mending: Mending;

  constructor(member: TenantMember, source: CopySource, mending: Mending) {
    this.#member = member;
    this.#source = source;
    this.#mending = mending;
  }

  async answer(group: number, addressed: AddressedQuestion): Promise<ServedStep> {
    const { node } = this.#member;
    const [peers, own] = [peersOf(node) as Peers, node.nodeId];
    const { members, learners } = node.groupStatus(group);
    const others = [...members, ...learners].filter((id) => id !== own && peers.isReachable(id) && peers.isAlive(id));
    const ask = (id: number, question: CopyQuestion): Promise<CopyStep> =>
      id === own ? this.answerHere(group, question) : peers.call(id, FORWARDED_COPY, question, { group });
    return await forwardQuestion({ own, others, ask }, addressed);
  }

  async answerHere(group: number, question: CopyQuestion): Promise<CopyStep> {
    const { replicas, node, signal } = this.#member;
    const replica = replicas.require(group);
    // Without a leader, nothing can be mended. The copy itself shows whether a doubt is founded.
    const canMend = node.groupStatus(group).leader !== undefined;
    if (canMend && question.step === 0 && replica.files.isDoubted(question.key))
      await this.#mending.mend(await replicas.caughtUp(node, group, signal), question.key);
    try {
      return this.#source.answer(replica, question);
    } catch (error) {
      throw canMend && isFlotillaError(error, 'StorageCorrupt')
        ? notReady('the file of the tenant is being mended')
        : error;
    }
  }
}
