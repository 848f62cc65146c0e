import { varint } from '@flotilla/bytes/internal';
import { type ClusterNode, type Peers, raiseLevelNow, RequestId, type RequestKind } from '@flotilla/cluster/internal';
import { type FlotillaError, incompatibleVersion, notReady } from '@flotilla/errors/internal';
import { FeatureLevel } from '@flotilla/protocol/internal';
import { METADATA_GROUP } from '@flotilla/routing';

type Level = (typeof FeatureLevel)['outboxes' | 'callsOfEffects' | 'databases' | 'keptTimers' | 'largeResults'];

const FEATURES: Readonly<Record<Level, string>> = {
  [FeatureLevel.outboxes]: 'effects and messages',
  [FeatureLevel.callsOfEffects]: 'calls of effects to their instances',
  [FeatureLevel.databases]: 'the timers, effects and messages of tenants, and keys beside them,',
  [FeatureLevel.keptTimers]: 'timers that are kept or restored',
  [FeatureLevel.largeResults]: 'large results of effects',
};

/** Both numbers are the level. Release 0.7 raises it to that of outboxes, whatever it is asked for. */
const WANT_OUTBOXES: RequestKind<number, number> = {
  id: RequestId.WantOutboxes,
  name: 'raise the level for effects and messages',
  question: varint,
  answer: varint,
};

/**
 * Knows whether entries may change mailboxes. A new or restored cluster keeps its level for its absent seeds, which
 * may run an earlier release. The first effect or message ends that wait.
 */
export class OutboxLevel {
  readonly #node: ClusterNode;
  readonly #peers: Peers;
  #isAsking = false;

  constructor(node: ClusterNode, peers: Peers) {
    this.#node = node;
    this.#peers = peers;
    peers.handle(WANT_OUTBOXES, async (level) => {
      if (level in FEATURES) raiseLevelNow(node, level);
      return level;
    });
  }

  /** Undefined at the level. NotReady while that can be reached, and IncompatibleVersion if a member holds it back. */
  demand(level: Level = FeatureLevel.outboxes): FlotillaError | undefined {
    const [node, peers] = [this.#node, this.#peers];
    if (node.mayUse(level)) return undefined;
    const needs = `${FEATURES[level]} need cluster level ${level}`;
    const old = [node.nodeId, ...peers.connected()].find((id) => (peers.understoodLevelOf(id) ?? level) < level);
    if (old !== undefined) {
      const message = `${needs}; upgrade member ${old}, without a lower maxClusterLevel. Nothing was changed`;
      return incompatibleVersion(`cluster level ${level}`, 'a lower level', message);
    }
    this.#ask(node.leaderHint(METADATA_GROUP)?.node, level);
    return notReady(needs, { message: `${needs}, which a cluster reaches once all its members run this release` });
  }

  /** Whether no member of release 0.9 can lead any more. If one can, it asks for the cluster level. */
  get knowsKeptTimers(): boolean {
    return this.demand(FeatureLevel.keptTimers) === undefined;
  }

  #ask(leader: number | undefined, level: Level): void {
    if (leader === this.#node.nodeId) return raiseLevelNow(this.#node, level);
    if (leader === undefined || this.#isAsking) return;
    this.#isAsking = true;
    // The next demand asks again.
    void Promise.allSettled([this.#peers.call(leader, WANT_OUTBOXES, level)]).then(() => (this.#isAsking = false));
  }
}
