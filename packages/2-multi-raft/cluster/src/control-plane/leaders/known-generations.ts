import { list, nothing, struct, varint } from '@flotilla/bytes/internal';
import type { HostedGroups } from '../../host/group-set/hosted-groups.js';
import { RequestId, type RequestKind } from '../../host/peers/peer-requests.js';
import { localGeneration } from '../../host/session/generation-keeper.js';
import type { Peers } from '../control/peers.js';
import type { MetadataView } from '../metadata/metadata-view.js';

interface GroupGeneration {
  readonly group: number;
  readonly generation: number;
}

/** A leader tells a node without a replica the generations of sessions in its groups. */
export const SESSION_GENERATIONS: RequestKind<readonly GroupGeneration[], undefined> = {
  id: RequestId.SessionGenerations,
  name: 'announce generations of sessions',
  question: list(struct({ group: varint, generation: varint })),
  answer: nothing,
};

/** What one run of a peer was told, by group. */
interface Told {
  readonly hostEpoch: number | undefined;
  readonly generations: ReadonlyMap<number, number>;
}

interface KnownGenerationsOptions {
  readonly groups: HostedGroups;
  readonly peers: Peers;
  readonly view: MetadataView;
}

/** The generation of sessions in each group, so that any node can tell its clients. It is a hint, and may be stale. */
export class KnownGenerations {
  readonly #options: KnownGenerationsOptions;
  readonly #heard = new Map<number, number>();
  #told = new Map<number, Told>();

  constructor(options: KnownGenerationsOptions) {
    this.#options = options;
    options.peers.handle(SESSION_GENERATIONS, async (announced) => {
      for (const { group, generation } of announced) this.#heard.set(group, generation);
      return undefined;
    });
  }

  /** 0 if none is known. */
  of(group: number): number {
    return localGeneration(this.#options.groups, group) || (this.#heard.get(group) ?? 0);
  }

  /** Tells each peer what is new to it about the groups that this node leads. */
  announce(led: ReadonlyMap<number, number>): void {
    const { peers, view } = this.#options;
    const before = this.#told;
    this.#told = new Map();
    for (const node of peers.connected()) {
      const lacksReplica = (group: number): boolean =>
        view.state.routing.groups.get(group)?.voters.includes(node) === false;
      const told = {
        hostEpoch: peers.hostEpochOf(node),
        generations: new Map([...led].filter(([group]) => lacksReplica(group))),
      };
      const last = before.get(node);
      const known = last?.hostEpoch === told.hostEpoch ? last?.generations : undefined;
      const news = [...told.generations].filter(([group, generation]) => known?.get(group) !== generation);
      this.#told.set(node, told);
      if (news.length === 0) continue;
      const announced = news.map(([group, generation]) => ({ group, generation }));
      peers.call(node, SESSION_GENERATIONS, announced).catch(() => this.#told.delete(node));
    }
  }
}
