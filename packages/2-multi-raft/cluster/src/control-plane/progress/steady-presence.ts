import { METADATA_GROUP, nodesInState } from '@flotilla/routing/internal';
import { backoffMs } from '@flotilla/runtime/internal';
import type { ControlContext } from '../control/control-context.js';
import type { Peers } from '../control/peers.js';
import type { Pass } from '../control/reconcile-loop.js';

/** How long a server must stay before it is trusted again. One outage costs nothing, so this begins with the second. */
const STEADY = { firstMs: 10_000, maxMs: 600_000 };
/** The outages of a server are forgotten when it has been trusted for this long (ms). */
const FORGOTTEN_AFTER_MS = 1_200_000;
/**
 * A stay of fewer election timeouts does not end an outage. A server whose disk is full or hangs seems alive for a
 * moment each time that it is dialled again.
 */
const STAY_ELECTIONS_MIN = 3;

interface Outages {
  count: number;
  /** When the server went away after it was last trusted. */
  firstMs: number;
  /** When it last went away. */
  lastMs: number;
  returnedAtMs: number;
  trustedAtMs: number;
  /** `excused`: it is away for maintenance, or this node may be the one that is cut off. */
  state: 'here' | 'away' | 'excused';
}

/** A server that is not trusted yet, because it has come and gone. */
export interface UnsteadyServer {
  /** The time from the start of its first outage to that of its last, without trust in between (ms). */
  readonly forMs: number;
  readonly trustedInMs: number;
}

interface SteadyPresenceOptions extends Pick<ControlContext, 'runtime'> {
  readonly config: Pick<ControlContext['config'], 'electionTimeoutMs'>;
  readonly view: Pick<ControlContext['view'], 'state'>;
  readonly peers: Pick<Peers, 'isAlive'>;
}

/** Counts the outages of the other servers. Every node does, so a new leader of group 0 knows them too. */
export class SteadyPresence {
  readonly #options: SteadyPresenceOptions;
  readonly #servers = new Map<number, Outages>();

  constructor(options: SteadyPresenceOptions) {
    this.#options = options;
  }

  reconcile({ changes, nowMs }: Pick<Pass, 'changes' | 'nowMs'>): void {
    const { view, peers } = this.#options;
    const { topology, routing, cordonEnds } = view.state;
    for (const change of changes) {
      if (change.kind === 'peer-alive') this.#returned(change.node, nowMs);
      if (change.kind === 'peer-dead' && topology.nodes.get(change.node)?.voter === true)
        this.#left(change.node, nowMs);
    }
    const voters = routing.groups.get(METADATA_GROUP)?.voters ?? [];
    const isCutOff = 2 * voters.filter((voter) => peers.isAlive(voter)).length <= voters.length;
    for (const [node, outages] of this.#servers) {
      if (topology.nodes.get(node)?.state === 'decommissioned') this.#servers.delete(node);
      else if ((isCutOff || cordonEnds.has(node)) && outages.state === 'away') outages.state = 'excused';
    }
  }

  /** When this node saw a server go away, or begin to come and go. Undefined if it is here, or was never seen. */
  awaySinceMs(node: number): number | undefined {
    const outages = this.#servers.get(node);
    return outages === undefined || outages.state === 'here' ? undefined : outages.firstMs;
  }

  /** None if they would not be a minority: the fault is then the network's, or this node's. */
  unsteady(): ReadonlyMap<number, UnsteadyServer> {
    const { runtime, view } = this.#options;
    const nowMs = runtime.now();
    const unsteady = new Map<number, UnsteadyServer>();
    for (const [node, { firstMs, lastMs, trustedAtMs }] of this.#servers) {
      if (nowMs < trustedAtMs) unsteady.set(node, { forMs: lastMs - firstMs, trustedInMs: trustedAtMs - nowMs });
    }
    const servers = nodesInState(view.state.topology, 'active', 'draining').filter(({ voter }) => voter);
    return 2 * unsteady.size < servers.length ? unsteady : new Map();
  }

  #left(node: number, nowMs: number): void {
    const known = this.#servers.get(node);
    const { count = 0, firstMs = nowMs, returnedAtMs = -Infinity, trustedAtMs = -Infinity } = known ?? {};
    const hasStayed = nowMs - returnedAtMs >= STAY_ELECTIONS_MIN * this.#options.config.electionTimeoutMs;
    const isForgotten = nowMs - trustedAtMs > FORGOTTEN_AFTER_MS;
    this.#servers.set(node, {
      count: isForgotten ? 0 : hasStayed || count < 2 ? count : count - 1,
      firstMs: hasStayed && nowMs >= trustedAtMs ? nowMs : firstMs,
      lastMs: nowMs,
      returnedAtMs,
      trustedAtMs,
      state: 'away',
    });
  }

  #returned(node: number, nowMs: number): void {
    const outages = this.#servers.get(node);
    if (outages === undefined || outages.state === 'here') return;
    if (outages.state === 'away') {
      outages.returnedAtMs = nowMs;
      outages.trustedAtMs = nowMs + (outages.count === 0 ? 0 : backoffMs(STEADY, outages.count));
      outages.count++;
    }
    outages.state = 'here';
  }
}
