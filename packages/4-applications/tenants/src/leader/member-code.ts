import { list, nothing, struct, u32, utf8, varint } from '@flotilla/bytes/internal';
import { peersOf, RequestId, type RequestKind } from '@flotilla/cluster/internal';
import { isFlotillaError } from '@flotilla/errors';
import { notReady } from '@flotilla/errors/internal';
import type { DatabaseMember } from '../tenant-member.js';

/** The names of a member's functions, and the number and the checksum of its migrations. */
export interface CodeNames {
  readonly commands: readonly string[];
  readonly queries: readonly string[];
  readonly migrations: number;
  readonly schema: number;
}

const ASK_CODE: RequestKind<undefined, CodeNames> = {
  id: RequestId.TenantCode,
  name: 'ask for the commands and migrations of tenants',
  question: nothing,
  answer: struct<CodeNames>({ commands: list(utf8()), queries: list(utf8()), migrations: varint, schema: u32 }),
};

const ASK_MS = 1_000;
/** A member that has not taken a group in time counts as too slow for that group for this long (ms). */
const TOO_SLOW_MS = 30_000;

/** Knows the code of the other members, which differs during a deploy. It asks each once after its start. */
export class MemberCode {
  readonly #member: DatabaseMember;
  readonly #known = new Map<number, { readonly hostEpoch: number | undefined; readonly code: CodeNames }>();
  readonly #handingOver = new Set<number>();
  /** By group and member. */
  readonly #tooSlowUntil = new Map<string, number>();

  /** @param checkAccepted Throws while no group should come to this member for its code */
  constructor(member: DatabaseMember, checkAccepted: () => void) {
    this.#member = member;
    member.requests.serve(member.database, ASK_CODE, async () => {
      checkAccepted();
      const { commands, queries, release } = member.runner.code;
      return { commands, queries, migrations: release.migrations.length, schema: release.schema };
    });
  }

  /** By member. One that does not answer is left out. */
  async ofOthers(): Promise<ReadonlyMap<number, CodeNames>> {
    const { node, database, requests } = this.#member;
    const peers = peersOf(node);
    if (peers === undefined) return new Map();
    const ask = async (other: number): Promise<readonly [number, CodeNames]> => {
      const [known, hostEpoch] = [this.#known.get(other), peers.hostEpochOf(other)];
      const isCurrent = known !== undefined && known.hostEpoch === hostEpoch;
      const code = isCurrent
        ? known.code
        : await requests.call({ member: other, database, timeoutMs: ASK_MS }, ASK_CODE, undefined);
      this.#known.set(other, { hostEpoch, code });
      return [other, code];
    };
    const answers = await Promise.allSettled(peers.connected().map(ask));
    return new Map(answers.flatMap((answer) => (answer.status === 'fulfilled' ? [answer.value] : [])));
  }

  /** Whether a transfer of the group to the member has timed out lately, although the member may be alive. */
  isTooSlow(group: number, member: number): boolean {
    return this.#member.runtime.now() < (this.#tooSlowUntil.get(`${group} ${member}`) ?? -Infinity);
  }

  /**
   * Hands a group to one of these members, if this member leads it. Those that are too slow come last.
   *
   * @throws {FlotillaError} NotReady if any of them is a voter of the group, so that the caller tries again
   */
  handOver(group: number, candidates: readonly number[]): void {
    const { node, rollout } = this.#member;
    const { members, role } = node.groupStatus(group);
    const voters = members.filter((voter) => candidates.includes(voter) && rollout.mayRun(group, voter));
    const quick = voters.filter((voter) => !this.isTooSlow(group, voter));
    const choices = quick.length > 0 ? quick : voters;
    const next = choices[group % choices.length];
    if (next === undefined) return;
    if (role === 'leader' && !this.#handingOver.has(group)) void this.#transfer(group, next);
    throw notReady(`member ${node.nodeId} lacks code that member ${next} has`);
  }

  /** Never rejects. After a failure, the caller's next attempt starts another transfer. */
  async #transfer(group: number, to: number): Promise<void> {
    const { node, runtime } = this.#member;
    this.#handingOver.add(group);
    try {
      await node.transfer(group, to);
      this.#tooSlowUntil.delete(`${group} ${to}`);
    } catch (error) {
      if (isFlotillaError(error, 'Timeout')) this.#tooSlowUntil.set(`${group} ${to}`, runtime.now() + TOO_SLOW_MS);
    } finally {
      this.#handingOver.delete(group);
    }
  }
}
