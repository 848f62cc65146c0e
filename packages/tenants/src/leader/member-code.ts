import { list, nothing, struct, u32, utf8, varint } from '@flotilla/bytes/internal';
import { type MemberServices, peersOf, RequestId, type RequestKind, servicesOf } from '@flotilla/cluster/internal';
import { notReady } from '@flotilla/errors/internal';
import type { TenantMember } from '../tenant-member.js';
import type { TenantCode } from './runner.js';

const ASK_CODE: RequestKind<undefined, TenantCode> = {
  id: RequestId.TenantCode,
  name: 'ask for the commands and migrations of tenants',
  question: nothing,
  answer: struct<TenantCode>({ commands: list(utf8()), queries: list(utf8()), migrations: varint, schema: u32 }),
};

const ASK_MS = 1_000;

/** Knows the code of the other members, which differs during a deploy. It asks each once after its start. */
export class MemberCode {
  readonly #member: TenantMember;
  readonly #known = new Map<number, { readonly hostEpoch: number | undefined; readonly code: TenantCode }>();
  readonly #handingOver = new Set<number>();

  constructor(member: TenantMember) {
    this.#member = member;
    (servicesOf(member.node) as MemberServices).serveRequests(ASK_CODE, async () => member.runner.code);
  }

  /** By member. One that does not answer is left out. */
  async ofOthers(): Promise<ReadonlyMap<number, TenantCode>> {
    const peers = peersOf(this.#member.node);
    if (peers === undefined) return new Map();
    const ask = async (other: number): Promise<readonly [number, TenantCode]> => {
      const [known, hostEpoch] = [this.#known.get(other), peers.hostEpochOf(other)];
      const isCurrent = known !== undefined && known.hostEpoch === hostEpoch;
      const code = isCurrent ? known.code : await peers.call(other, ASK_CODE, undefined, { timeoutMs: ASK_MS });
      this.#known.set(other, { hostEpoch, code });
      return [other, code];
    };
    const answers = await Promise.allSettled(peers.connected().map(ask));
    return new Map(answers.flatMap((answer) => (answer.status === 'fulfilled' ? [answer.value] : [])));
  }

  /**
   * Hands a group to a voter with better code, if this member leads it.
   *
   * @throws {FlotillaError} NotReady if any member has such code, so that the caller tries again
   */
  async leaveToOthers(group: number, isBetter: (code: TenantCode) => boolean): Promise<void> {
    const { node } = this.#member;
    const better = [...(await this.ofOthers())].flatMap(([other, code]) => (isBetter(code) ? [other] : []));
    if (better.length === 0) return;
    const { members, role } = node.groupStatus(group);
    const next = members.find((voter) => better.includes(voter));
    if (next !== undefined && role === 'leader' && !this.#handingOver.has(group)) {
      this.#handingOver.add(group);
      // After a failure, the caller's next attempt starts another transfer.
      void Promise.allSettled([node.transfer(group, next)]).then(() => this.#handingOver.delete(group));
    }
    throw notReady(`member ${node.nodeId} lacks code that member ${next ?? better[0]} has`);
  }
}
