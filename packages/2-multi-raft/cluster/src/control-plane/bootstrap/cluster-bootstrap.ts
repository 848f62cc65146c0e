import { FlotillaError, unexpectedResponse } from '@flotilla/errors/internal';
import { METADATA_GROUP, type NodeInfo, votersAtRest } from '@flotilla/routing/internal';
import type { Runtime } from '@flotilla/runtime';
import { WIRE_VERSIONS } from '@flotilla/wire';
import type { HeldGroup } from '../../host/catalog/host-catalog.js';
import { unexpected } from '../../host/peers/link-errors.js';
import type { PeerLinks } from '../../host/peers/peer-links.js';
import type { PeerRequests } from '../../host/peers/peer-requests.js';
import type { CheckedClusterConfig } from '../config/cluster-config.js';
import type { ClusterEventListener } from '../events/cluster-event.js';
import type { Lifecycle } from '../events/lifecycle.js';
import type { MetadataState } from '../metadata/metadata-state.js';
import { groupsToEnter } from '../placement/placement-plan.js';
import { foundCluster, foundingGroups } from './founding.js';
import { agreeOnFounding, type FoundingAgreement } from './founding-agreement.js';
import { join, type JoinClientOptions, noSeeds } from './join-client.js';
import { FORWARD_JOIN, JOIN, type JoinAnswer } from './join-request.js';
import type { Seeds } from './seeds.js';

/** Options for a `ClusterBootstrap`. */
export interface ClusterBootstrapOptions {
  readonly runtime: Runtime;
  readonly config: CheckedClusterConfig;
  /** See `markSharedDisk`. */
  readonly hasSharedDisk: boolean;
  readonly incarnation: string;
  /** The advertised addresses. */
  readonly addresses: readonly string[];
  readonly seeds: Seeds;
  /** The pins of this node's certificate, in hexadecimal. */
  readonly spkiPins: readonly string[];
  readonly lifecycle: Lifecycle;
  readonly links: PeerLinks;
  readonly requests: PeerRequests;
  /** Announces, in hellos, the id of the cluster that this node is about to found. Undefined withdraws it. */
  readonly claim: (clusterId: string | undefined) => void;
  readonly onEvent: ClusterEventListener;
  /** Aborts when this node stops. */
  readonly signal: AbortSignal;
}

/** The result of founding or joining a cluster. */
export interface Membership {
  readonly nodeId: number;
  readonly metadata: MetadataState;
  /** The replicas that the node must open. */
  readonly groups: readonly HeldGroup[];
}

/** Timeout of a join request (ms). It is longer than the server's wait for the groups. */
const JOIN_ANSWER_TIMEOUT_MS = 8_000;
/** The default id of a founder. */
export const FOUNDER_ID = 1;

/** Makes a new node a member: it founds a cluster, or joins an existing one. */
export class ClusterBootstrap {
  readonly #options: ClusterBootstrapOptions;

  constructor(options: ClusterBootstrapOptions) {
    this.#options = options;
  }

  /**
   * Founds a cluster if this node is the founder. Otherwise joins the cluster of the seeds.
   *
   * @throws JoinRejected if a seed refuses to report its cluster; any error of `join`
   */
  async enter(): Promise<Membership> {
    const { config, seeds } = this.#options;
    if (config.seeds.length === 0) throw noSeeds();
    const mayFound = config.voter && !config.existingCluster;
    for (;;) {
      const agreement = mayFound ? await this.#agree() : undefined;
      if (agreement?.kind === 'found') return this.#found(agreement);
      const membership = await this.#join(mayFound && !seeds.includeSelf ? () => this.#hasBecomeSeed() : undefined);
      if (membership !== undefined) return membership;
    }
  }

  /** Whether a seed leads to this node now, because its name has only just appeared in DNS. */
  async #hasBecomeSeed(): Promise<boolean> {
    const { seeds } = this.#options;
    await seeds.survey();
    return seeds.includeSelf;
  }

  #agree(): Promise<FoundingAgreement> {
    const { runtime, config, lifecycle, claim, onEvent, signal } = this.#options;
    return agreeOnFounding({
      runtime,
      settings: config,
      survey: () => this.#options.seeds.survey(),
      claim,
      waiting: (reason) => {
        lifecycle.to({ phase: 'bootstrapping', waitingFor: reason });
        onEvent({ name: 'founding.waiting', reason });
      },
      signal,
    });
  }

  #found({ clusterId, servers }: Extract<FoundingAgreement, { kind: 'found' }>): Membership {
    const { config, hasSharedDisk, spkiPins, lifecycle } = this.#options;
    lifecycle.to({ phase: 'bootstrapping' });
    const { numGroups, replicationFactor } = config;
    const id = config.nodeId ?? FOUNDER_ID;
    const waitsForOthers =
      !config.forceBootstrap && !hasSharedDisk && votersAtRest(METADATA_GROUP, servers, replicationFactor) > 1;
    const node: NodeInfo = { ...this.#describe(id), state: waitsForOthers ? 'joining' : 'active', spkiPins };
    const metadata = foundCluster({ clusterId, node, dataGroups: numGroups, replicationFactor });
    return { nodeId: id, metadata, groups: foundingGroups(metadata, id) };
  }

  /** Resolves to undefined if `isObsolete` has ended the attempts. */
  async #join(isObsolete: JoinClientOptions['isObsolete']): Promise<Membership | undefined> {
    const { runtime, config, lifecycle, links, onEvent, signal } = this.#options;
    const seeds = this.#options.seeds.others;
    if (config.existingCluster && seeds.length === 0) throw noOtherSeed();
    const answer = await join({
      runtime,
      schedule: config.joinRetry,
      seeds,
      canDial: (address) => links.canDial(address),
      ask: (address, askSignal) => this.#ask(JOIN, address, askSignal),
      askToForward: (address, askSignal) => this.#ask(FORWARD_JOIN, address, askSignal),
      attempt: (attempt) => lifecycle.to({ phase: 'joining', attempt }),
      isObsolete,
      onEvent,
      signal,
    });
    if (answer === undefined) return undefined;
    const { node, metadata } = answer;
    const groups = groupsToEnter(metadata, node).map((group) => ({
      group,
      incarnation: metadata.routing.groups.get(group)?.incarnation ?? 0,
      founders: undefined,
      established: false,
    }));
    onEvent({ name: 'join.joined', nodes: memberCount(metadata), groups: groups.length });
    return { nodeId: node, metadata, groups };
  }

  async #ask(kind: typeof JOIN, address: string, signal: AbortSignal): Promise<JoinAnswer> {
    const { config, links, requests, incarnation, seeds } = this.#options;
    const link = await links.dialForJoin(address, signal, await seeds.memberBehind(address));
    try {
      if (link.hello.incarnation === incarnation) throw unexpected(address, 'leads back to this node itself');
      const question = {
        node: { ...this.#describe(config.nodeId ?? 0), spkiPins: [] },
        learnerOf: config.learnerGroups,
      };
      const answer = await requests.ask(link.request, address, kind, question, {
        timeoutMs: JOIN_ANSWER_TIMEOUT_MS,
        signal,
      });
      this.#checkAnswer(answer, address);
      return answer;
    } finally {
      link.close();
    }
  }

  /** Rejects an answer whose metadata does not list this node. */
  #checkAnswer({ node, metadata }: JoinAnswer, from: string): void {
    const self = metadata.topology.nodes.get(node);
    if (
      metadata.clusterId !== undefined &&
      self?.incarnation === this.#options.incarnation &&
      metadata.routing.groups.has(METADATA_GROUP)
    )
      return;
    throw unexpectedResponse(from, `${from} let this node in as node ${node}, and its topology does not say so`);
  }

  #describe(id: number): Omit<NodeInfo, 'state' | 'spkiPins'> {
    const { config, addresses, incarnation } = this.#options;
    return { id, name: config.nodeName, addresses, incarnation, voter: config.voter, versions: WIRE_VERSIONS };
  }
}

/** The code is JoinExhausted and not JoinNoSeeds, because a restart helps if the disk was only mounted late. */
function noOtherSeed(): FlotillaError<'JoinExhausted'> {
  return new FlotillaError('JoinExhausted', {
    message:
      'this node remembers no cluster, was told that there is one (existingCluster), and has no other seed to ask. Check that its disk is mounted',
    details: { attempts: 0 },
  });
}

/** The number of nodes that have not been removed. */
export function memberCount({ topology }: MetadataState): number {
  return [...topology.nodes.values()].filter(({ state }) => state !== 'decommissioned').length;
}
