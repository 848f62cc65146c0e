import { list, nothing, struct, u32, utf8, varint } from '@flotilla/bytes/internal';
import { peersOf, RequestId, type RequestKind } from '@flotilla/cluster/internal';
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

/** Knows the code of the other members, which differs during a deploy. It asks each once after its start. */
export class MemberCode {
  readonly #member: DatabaseMember;
  readonly #known = new Map<number, { readonly hostEpoch: number | undefined; readonly code: CodeNames }>();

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
        : await requests.call({ member: other, machine: database, timeoutMs: ASK_MS }, ASK_CODE, undefined);
      this.#known.set(other, { hostEpoch, code });
      return [other, code];
    };
    const answers = await Promise.allSettled(peers.connected().map(ask));
    return new Map(answers.flatMap((answer) => (answer.status === 'fulfilled' ? [answer.value] : [])));
  }
}
