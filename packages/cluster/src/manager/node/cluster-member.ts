import { type FlotillaError, toFlotillaError } from '@flotilla/errors';
import { METADATA_GROUP } from '@flotilla/routing';
import { ManualMoves } from '../admin/manual-moves.js';
import { MemberCommands } from '../admin/member-commands.js';
import { RepairCommands } from '../admin/repair-commands.js';
import { foundingEntry } from '../bootstrap/founding.js';
import type { ClusterMemberOptions } from '../cluster-member-options.js';
import { ControlPlane } from './control-plane.js';
import type { RaftLoop } from '../../host/raft-loop/raft-loop.js';
import type { GroupObserver } from '../../host/group/group-observer.js';
import type { ReachableVoters } from '../../host/group/group-status.js';
import { belowLevel, removedFromCluster } from '../../host/peers/hello-validation.js';
import { HostLiveness, livenessTiming } from '../../host/peers/host-liveness.js';
import { Peers } from '../control/peers.js';
import { answerRequests } from './member-handlers.js';
import { memberDataPlane } from '../member-data-plane.js';
import { ReplicaKeeper } from '../placement/replica-keeper.js';
import { CLUSTER_LEVEL, levelOutlook } from '../metadata/cluster-level.js';
import type { Pass } from '../control/reconcile-loop.js';
import { MetadataPulls } from '../control/metadata-pulls.js';
import { MetadataReplica } from '../metadata/metadata-replica.js';
import { MetadataSaves } from '../control/metadata-saves.js';
import { ReadinessLatch } from '../metadata/readiness-latch.js';
import { SessionExpiry } from '../../host/session/session-expiry.js';
import { nodeStops } from '../../host/errors.js';

/**
 * A node as a member of its cluster, in two parts. The data plane replicates: groups, log, loop, snapshots. The control plane decides where groups live
 * and who leads them. Between the two stand `replicas`, the list of groups that this node holds, and the liveness of other nodes, which both need.
 */
export class ClusterMember {
  readonly data: RaftLoop;
  readonly control: ControlPlane;
  /** The changes of the cluster that an operator can ask this node for. */
  readonly admin: { readonly members: MemberCommands; readonly moves: ManualMoves; readonly repairs: RepairCommands };
  readonly replicas: ReplicaKeeper;
  readonly liveness: HostLiveness;
  readonly peers: Peers;
  readonly #options: ClusterMemberOptions;
  readonly #metadataSaves: MetadataSaves;
  readonly #pulls: MetadataPulls;
  readonly #expiry: SessionExpiry;
  readonly #latch = new ReadinessLatch();
  readonly #abort = new AbortController();
  #ready = false;
  #stopping: Promise<void> | undefined;

  constructor(options: ClusterMemberOptions) {
    const { runtime, config, nodeId, view, links, requests, held } = options;
    const stopping = this.#abort.signal;
    this.#options = options;
    this.#metadataSaves = new MetadataSaves({
      // `#saving` reports a failure. What a full disk refused is saved with the next change.
      save: (state) => void this.#saving(options.catalog.saveMetadata(state)).catch(() => undefined),
      offer: (state) => options.catalog.offerMetadata(state),
    });
    this.liveness = this.#newLiveness();
    const peers = new Peers({
      nodeId,
      view,
      links,
      liveness: this.liveness,
      requests,
      levelMax: config.maxClusterLevel,
      stopping,
    });
    const replica = new MetadataReplica(view, options.metadataStateMachine);
    const data = memberDataPlane(options, peers, replica);
    const { groups, firstSnapshots } = data;
    this.#expiry = new SessionExpiry({ groups, runtime });
    const replicas = new ReplicaKeeper({
      host: groups,
      view,
      held,
      save: (changed) => this.#saving(options.catalog.saveGroups(changed)),
      failed: (error) => this.#catalogFailed(error),
    });
    this.#pulls = new MetadataPulls({ runtime, view, groups, peers, replicaPatienceMs: config.electionTimeoutMs });
    const isReady = (): boolean => this.#ready;
    this.control = new ControlPlane({
      ...options,
      replica,
      groups,
      firstSnapshots,
      replicas,
      peers,
      stopping,
      isReady,
    });
    const { metadata, leaders, commands, decisions, rebalancer } = this.control;
    const { loads, sizes } = rebalancer;
    this.admin = {
      members: new MemberCommands({ view, leaders, decisions }),
      moves: new ManualMoves({ view, metadata, leaders, commands, loads, sizes, stopping }),
      repairs: new RepairCommands({ runtime, metadata, groups, peers, loads, stopping }),
    };
    this.peers = peers;
    this.data = data;
    this.replicas = replicas;
    for (const observer of [this.control, this.#observer(), options.observers]) groups.observe(observer);
    answerRequests(this, options);
  }

  #newLiveness(): HostLiveness {
    const { runtime, config, links, view, epoch, hostEpoch } = this.#options;
    const { heartbeatMs, electionTimeoutMs } = config;
    return new HostLiveness({
      runtime,
      carrier: links,
      timing: livenessTiming(heartbeatMs, electionTimeoutMs),
      facts: () => ({
        hostEpoch,
        clusterEpoch: epoch.current(),
        topologyVersion: view.state.topology.version,
        routingVersion: view.state.routing.version,
      }),
      isSilent: () => this.data.isSilent,
      suspected: (node) => {
        this.data.groups.hostSuspected(node);
        this.control.loop.wake({ kind: 'peer-suspected', node });
      },
      dead: (node) => {
        this.data.groups.hostDead(node);
        this.control.peerDead(node);
      },
      alive: (node) => {
        this.data.groups.hostAlive(node);
        this.control.loop.wake({ kind: 'peer-alive', node });
      },
      beat: (node, { clusterEpoch, topologyVersion, routingVersion }) => {
        epoch.observe(clusterEpoch);
        this.#pulls.heard(node, topologyVersion, routingVersion);
        if (this.control.isUpToDate(node, topologyVersion, routingVersion)) this.replicas.viewConfirmed();
      },
    });
  }

  #observer(): GroupObserver {
    const { onEvent } = this.#options;
    return {
      appliedTo: (group) => {
        this.replicas.established(group);
        if (group === METADATA_GROUP) this.#latch.open();
      },
      snapshotSent: (group, peer, error) => {
        if (error === undefined) onEvent({ name: 'snapshot.sent', group, peer });
        else onEvent({ name: 'snapshot.failed', group, peer, error: error.message });
      },
      groupStopped: (group, error) => onEvent({ name: 'group.stopped', group, error: error.message }),
      groupAdded: (group) => onEvent({ name: 'group.added', group }),
      groupRemoved: (group) => {
        onEvent({ name: 'group.removed', group });
        // A node without group 0 has nothing to wait for.
        if (group === METADATA_GROUP) this.#latch.open();
      },
    };
  }

  /** Recovers and opens the groups, and begins to take part. A founder campaigns at once. */
  async start(): Promise<void> {
    const { view, links, config, epoch, held } = this.#options;
    const { groups } = this.data;
    view.watch((state) => epoch.observe(state.epoch));
    await this.data.start(held);
    this.replicas.start();
    if (foundingEntry(view.state) !== undefined) groups.campaignAll();
    links.setPeers(this.peers.all());
    links.setSeeds(config.seeds);
    // Connections that were accepted before there were groups to tell.
    for (const { id } of this.peers.all()) {
      const hostEpoch = links.hostEpochOf(id);
      if (hostEpoch !== undefined) this.peerConnected(id, hostEpoch);
    }
    this.liveness.start();
    this.control.start([(pass) => this.#metadataSaves.reconcile(pass), (pass) => this.#followMetadata(pass)]);
    if (!groups.hasGroup(METADATA_GROUP)) return this.#becomeReady();
    // A restored snapshot was applied too, and nothing may follow it for long.
    if (groups.status(METADATA_GROUP).appliedIndex > 0) this.#latch.open();
    this.#latch.whenOpen(() => this.#becomeReady());
  }

  /** Stops taking part; what waits fails with Shutdown. Idempotent. */
  stop(): Promise<void> {
    this.#stopping ??= this.#stop();
    return this.#stopping;
  }

  async #stop(): Promise<void> {
    this.#abort.abort(nodeStops());
    this.#metadataSaves.flush();
    this.liveness.stop();
    this.#expiry[Symbol.dispose]();
    await this.data.stop();
    await this.replicas.stop();
  }

  get #isStopped(): boolean {
    return this.#abort.signal.aborted;
  }

  /** Whether this node serves. */
  get isReady(): boolean {
    return this.#ready;
  }

  #becomeReady(): void {
    if (this.#ready || this.#isStopped) return;
    this.#ready = true;
    this.#options.ready();
    this.control.loop.wake();
  }

  /** Brings links, promotions and local replicas in line with new metadata. */
  #followMetadata(pass: Pass): void {
    if (!pass.changes.some(({ kind }) => kind === 'metadata')) return;
    const expulsion = this.#expulsion();
    if (expulsion !== undefined) {
      this.#options.failed(expulsion);
      return;
    }
    this.#options.links.setPeers(this.peers.all());
    this.data.reconsiderPromotions();
    this.replicas.reconcile();
    if (this.#ready) this.#options.ready();
  }

  /** Why this node is not a member any more; undefined: it is one. */
  #expulsion(): FlotillaError | undefined {
    const { nodeId, view, config } = this.#options;
    const { topology, level } = view.state;
    if (topology.nodes.get(nodeId)?.state === 'decommissioned') return removedFromCluster(nodeId);
    return level > config.maxClusterLevel ? belowLevel(nodeId, level, config.maxClusterLevel) : undefined;
  }

  async #saving(save: Promise<void>): Promise<void> {
    try {
      await save;
    } catch (error) {
      this.#catalogFailed(error);
      throw error;
    }
  }

  /** A failed catalog accepts no more writes. The node stops, since its next start would miss all later changes. */
  #catalogFailed(error: unknown): void {
    if (this.#isStopped) return;
    const failure = toFlotillaError(error);
    this.#options.onEvent({ name: 'catalog.save_failed', error: failure.message });
    if (failure.code === 'StorageFailed') this.#options.failed(failure);
  }

  // Connections to other members

  /** The first usable connection to the node was made. */
  peerConnected(node: number, hostEpoch: number): void {
    this.liveness.connected(node, hostEpoch);
    this.control.peerConnected(node);
  }

  /** The last usable connection to the node broke. */
  peerBroken(node: number, why: 'reset' | 'dropped'): void {
    if (why === 'dropped') this.liveness.forget(node);
    else this.liveness.broken(node);
  }

  // Status

  /** How many voters a group has, and how many of them this node can reach, itself included; undefined: it knows no such group. */
  reachableVoters(group: number): ReachableVoters | undefined {
    const { groups } = this.data;
    const placement = this.#options.view.state.routing.groups.get(group);
    const voters = groups.hasGroup(group) ? groups.status(group).members : placement?.voters;
    if (voters === undefined) return undefined;
    const reachable = voters.filter((node) => node === this.peers.nodeId || this.peers.isAlive(node)).length;
    return { voters: voters.length, reachable };
  }

  /** Whether a majority of the group's voters is reachable. */
  hasQuorum(group: number): boolean {
    const { voters = 0, reachable = 0 } = this.reachableVoters(group) ?? {};
    return reachable > voters / 2;
  }

  /** The leader of a group, if it can serve. Learners and other nodes remember a leader long after it has failed. */
  servingLeader(group: number): number | undefined {
    const { groups } = this.data;
    const leader = groups.hasGroup(group) ? groups.status(group).leader : this.control.leaders.leaderOf(group);
    const isAlive = leader !== undefined && (leader === this.peers.nodeId || this.peers.isAlive(leader));
    return isAlive && this.hasQuorum(group) ? leader : undefined;
  }

  /** Members that keep the cluster from its next level. */
  levelHeldBackBy(): readonly number[] {
    const { topology, level } = this.#options.view.state;
    if (level >= CLUSTER_LEVEL) return [];
    return levelOutlook(topology, CLUSTER_LEVEL, (node) => this.peers.understoodLevelOf(node)).heldBackBy;
  }
}
