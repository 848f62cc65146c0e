import { list, struct, utf8, varint } from '@flotilla/bytes/internal';
import { type Peers, RequestId, type RequestKind } from '@flotilla/cluster/internal';
import type { IndexLocation } from '@flotilla/protocol/internal';
import { versionsOf } from '../define-machine.js';
import type { MachinesByName } from '../named-machines.js';
import type { MemberCode } from '../replica/member-code.js';
import { SIGNED_INDEXES } from './index-builds.js';
import { IndexCode } from './index-code.js';

/** The indexes of one version of a machine, on one member. */
interface VersionFacts {
  readonly machine: string;
  readonly version: number;
  readonly indexes: readonly IndexLocation[];
}

const MACHINE_INDEXES: RequestKind<Record<never, never>, readonly VersionFacts[]> = {
  id: RequestId.MachineIndexes,
  name: 'ask for the indexes of machines',
  question: struct({}),
  answer: list(struct<VersionFacts>({ machine: utf8(), version: varint, indexes: SIGNED_INDEXES })),
};

/** Knows which indexes the members have. Code changes only with a restart, so each process is asked once. */
export class MemberIndexes {
  readonly #peers: Peers;
  readonly #members: MemberCode;
  readonly #own: readonly VersionFacts[];
  readonly #heard = new Map<
    number,
    { readonly hostEpoch: number | undefined; readonly facts: readonly VersionFacts[] }
  >();

  constructor(machines: MachinesByName, peers: Peers, members: MemberCode) {
    this.#peers = peers;
    this.#members = members;
    this.#own = [...machines].flatMap(([machine, newest]) =>
      versionsOf(newest).map((each) => ({ machine, version: each.version, indexes: new IndexCode(each).all })),
    );
    peers.handle(MACHINE_INDEXES, async () => this.#own);
  }

  /** The versions of a machine on each live member that runs it, this one included. Rejects if one does not answer. */
  async ofLiveMembers(machine: string): Promise<ReadonlyMap<number, readonly VersionFacts[]>> {
    const isLive = (node: number): boolean => node === this.#peers.nodeId || this.#members.isAlive(node);
    const all = this.#members
      .runnersOf(machine)
      .filter(isLive)
      .map(async (node) => {
        const facts = await this.#factsOf(node);
        return [node, facts.filter((each) => each.machine === machine)] as const;
      });
    return new Map(await Promise.all(all));
  }

  async #factsOf(node: number): Promise<readonly VersionFacts[]> {
    const peers = this.#peers;
    if (node === peers.nodeId) return this.#own;
    if (!peers.isReachable(node)) return [];
    const [hostEpoch, heard] = [peers.hostEpochOf(node), this.#heard.get(node)];
    if (heard !== undefined && heard.hostEpoch === hostEpoch) return heard.facts;
    const facts = await peers.call(node, MACHINE_INDEXES, {});
    this.#heard.set(node, { hostEpoch, facts });
    return facts;
  }
}
