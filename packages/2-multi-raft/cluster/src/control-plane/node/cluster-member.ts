import { type FlotillaError, removedFromCluster, toFlotillaError } from '@flotilla/errors/internal';
import { METADATA_GROUP } from '@flotilla/routing';
import type { Timer } from '@flotilla/runtime';
import type { HeldGroup } from '../../host/catalog/host-catalog.js';
import { nodeStops } from '../../host/errors.js';
import type { GroupObserver } from '../../host/group/group-observer.js';
import type { ReachableVoters } from '../../host/group/group-status.js';
import { belowLevel } from '../../host/peers/hello-validation.js';
import { HostLiveness, livenessTiming } from '../../host/peers/host-liveness.js';
import type { RaftLoop } from '../../host/raft-loop/raft-loop.js';
import { GenerationKeeper } from '../../host/session/generation-keeper.js';
import { SessionExpiry } from '../../host/session/session-expiry.js';
import { damageEvent } from '../events/damage-event.js';
import { serveAccessChanges } from '../admin/access-commands.js';
import { ManualMoves } from '../admin/manual-moves.js';
import { MemberCommands } from '../admin/member-commands.js';
import { RepairCommands } from '../admin/repair-commands.js';
import { foundingEntry } from '../bootstrap/founding.js';
import type { NodeCatalog } from '../bootstrap/node-catalog.js';
import { MetadataPulls } from '../control/metadata-pulls.js';
import { MetadataSaves } from '../control/metadata-saves.js';
import { Peers } from '../control/peers.js';
import type { Pass } from '../control/reconcile-loop.js';
import { KnownGenerations } from '../leaders/known-generations.js';
import { CLUSTER_LEVEL, levelSupport } from '../metadata/cluster-level.js';
import type { MetadataState } from '../metadata/metadata-state.js';
import { isBelowServingLevel } from '../metadata/serving-gate.js';
import { LeaderlessGroups } from '../progress/leaderless-groups.js';
import { ReplicaKeeper } from '../placement/replica-keeper.js';
import { ControlPlane, type ControlPlaneOptions } from './control-plane.js';
import { type DataPlaneOptions, newDataPlane } from './data-plane.js';
import { answerRequests } from './member-handlers.js';
import { VshardRequests } from './vshard-requests.js';

/** Options for a `ClusterMember`: those of its node, and what the node has once it belongs to a cluster. */
export interface ClusterMemberOptions
  extends
    DataPlaneOptions,
    Omit<
      ControlPlaneOptions,
      'data' | 'groups' | 'peers' | 'replicas' | 'firstSnapshots' | 'stopping' | 'isReady' | 'health'
    > {
  readonly nodeId: number;
  readonly hostEpoch: number;
  readonly catalog: NodeCatalog;
  /** The replicas that the catalog lists. */
  readonly held: readonly HeldGroup[];
  readonly observers: GroupObserver;
  /**
   * Called when this node begins to serve, and after each later change of the metadata. It serves once group 0 has
   * applied something here, or at once without a replica of group 0.
   */
  readonly ready: () => void;
}

/** A node's speed is judged by its writes and freezes within this time (ms). */
const HEALTH_WINDOW_MS = 120_000;
/** Time between attempts to save the catalog on a full disk (ms). */
const CATALOG_RETRY_MS = 2_000;

/**
 * A node as a member of its cluster. The data plane replicates groups, and the control plane decides where they live
 * and who leads them. Both use the list of local replicas and the liveness of the other nodes.
 */
export class ClusterMember {
  readonly data: RaftLoop;
  readonly control: ControlPlane;
  /** The changes of the cluster that an operator can ask this node for. */
  readonly admin: {
    readonly members: MemberCommands;
    readonly moves: ManualMoves;
    readonly repairs: RepairCommands;
    readonly changeAccess: ReturnType<typeof serveAccessChanges>;
  };
  readonly replicas: ReplicaKeeper;
  readonly liveness: HostLiveness;
  readonly leaderless: LeaderlessGroups;
  readonly peers: Peers;
  readonly vshards: VshardRequests;
  readonly generations: KnownGenerations;
  readonly #options: ClusterMemberOptions;
  readonly #metadataSaves: MetadataSaves;
  readonly #pulls: MetadataPulls;
  readonly #expiry: SessionExpiry;
  readonly #generationKeeper: GenerationKeeper;
  readonly #abort = new AbortController();
  #isStarted = false;
  /** Whether group 0 has applied anything here since the start, or has left this node. */
  #hasMetadata = false;
  /** Why the catalog could not be saved, since it last could. */
  #catalogProblem: string | undefined;
  #catalogRetry: Timer | undefined;
  #ready = false;
  #stopping: Promise<void> | undefined;

  constructor(options: ClusterMemberOptions) {
    const { runtime, config, nodeId, view, links, requests, held } = options;
    const stopping = this.#abort.signal;
    this.#options = options;
    this.#metadataSaves = new MetadataSaves({
      save: (state) => this.#saveMetadata(state),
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
    const data = newDataPlane(options, peers);
    const { groups, firstSnapshots } = data;
    this.#expiry = new SessionExpiry({ groups, runtime });
    this.generations = new KnownGenerations({ groups, peers, view });
    this.#generationKeeper = new GenerationKeeper({
      groups,
      runtime,
      isHeld: () => isBelowServingLevel(view.state),
      scanned: (led) => this.generations.announce(led),
    });
    const replicas = new ReplicaKeeper({
      host: groups,
      view,
      held,
      save: (changed) => this.#saving(options.catalog.saveGroups(changed)),
      failed: (error) => this.#catalogFailed(error),
    });
    this.#pulls = new MetadataPulls({ runtime, view, groups, peers, replicaWaitMs: config.electionTimeoutMs });
    const isReady = (): boolean => this.#ready;
    const context = {
      ...options,
      data,
      groups,
      firstSnapshots,
      replicas,
      peers,
      stopping,
      isReady,
      health: () => this.#health(),
    };
    this.control = new ControlPlane(context);
    const { metadata, leaders, commands, decisions, rebalancer } = this.control;
    const { loads, sizes } = rebalancer;
    const changeAccess = serveAccessChanges({
      runtime,
      config,
      view,
      peers,
      leaders,
      metadata,
      spiffeId: options.spiffeId,
    });
    this.admin = {
      changeAccess,
      members: new MemberCommands({ view, leaders, decisions, changeAccess }),
      moves: new ManualMoves({
        view,
        metadata,
        preparation: this.control.splits.preparation,
        leaders,
        commands,
        loads,
        sizes,
        stopping,
      }),
      repairs: new RepairCommands({ runtime, metadata, groups, peers, loads, stopping }),
    };
    this.vshards = new VshardRequests({ ...context, leaders });
    this.leaderless = new LeaderlessGroups({
      ...context,
      hasLeader: (group) => this.servingLeader(group) !== undefined,
      hasQuorum: (group) => this.hasQuorum(group),
    });
    this.peers = peers;
    this.data = data;
    this.replicas = replicas;
    for (const observer of [this.control, this.#observer(), options.observers]) groups.observe(observer);
    answerRequests({ ...context, requests }, this.control);
  }

  #health(): ReturnType<ControlPlaneOptions['health']> {
    const sinceMs = this.#options.runtime.now() - HEALTH_WINDOW_MS;
    return {
      stopped: this.data.healing.stoppedReplicas(),
      writeMs: this.data.writeMsSince(sinceMs),
      freezes: this.liveness.freezes.since(sinceMs).length,
      // A node without replicas writes no log, and notices a full disk only at its catalog.
      cannotWrite: this.data.isSilent || this.#catalogProblem !== undefined,
    };
  }

  #newLiveness(): HostLiveness {
    const { runtime, config, links, view, epoch, hostEpoch } = this.#options;
    const { heartbeatMs, electionTimeoutMs } = config;
    return new HostLiveness({
      runtime,
      links,
      timing: livenessTiming(heartbeatMs, electionTimeoutMs),
      payload: () => ({
        hostEpoch,
        clusterEpoch: epoch.current(),
        topologyVersion: view.state.topology.version,
        routingVersion: view.state.routing.version,
      }),
      isSilent: () => this.data.isSilent,
      delayed: (node) => this.data.groups.hostDelayed(node),
      changed: (node, state) => {
        this.data.groups.hostChanged(node, state);
        this.control.peerChanged(node, state);
      },
      onHeartbeat: (node, heartbeat) => {
        epoch.observe(heartbeat.clusterEpoch);
        this.#pulls.onHeartbeat(node, heartbeat);
        if (this.control.isUpToDate(node, heartbeat)) this.replicas.viewConfirmed();
      },
    });
  }

  #observer(): GroupObserver {
    const { onEvent } = this.#options;
    return {
      appliedTo: (group) => {
        this.replicas.established(group);
        if (group === METADATA_GROUP) this.#metadataArrived();
      },
      snapshotSent: (group, peer, error) => {
        if (error === undefined) onEvent({ name: 'snapshot.sent', group, peer });
        else onEvent({ name: 'snapshot.failed', group, peer, error: error.message });
      },
      commandsSlowed: (group) => onEvent({ name: 'snapshot.commands_slowed', group }),
      groupStopped: (group, error) => onEvent({ name: 'group.stopped', group, error: error.message }),
      groupReopened: (group, source) => onEvent({ name: source === 'own' ? 'group.reopened' : 'group.rebuilt', group }),
      filesSetAside: (group, path) => onEvent({ name: 'group.files_kept', group, path }),
      damageFound: (damage, failure) => onEvent(damageEvent(damage, failure)),
      groupAdded: (group) => onEvent({ name: 'group.added', group }),
      groupRemoved: (group) => {
        onEvent({ name: 'group.removed', group });
        // A node without group 0 has nothing to wait for.
        if (group === METADATA_GROUP) this.#metadataArrived();
      },
    };
  }

  /** Recovers and opens the groups, and begins to take part. A founder campaigns at once. */
  async start(): Promise<void> {
    const { view, links, config, epoch, held } = this.#options;
    const { groups } = this.data;
    view.watch((state) => epoch.observe(state.epoch));
    await this.data.start(held, { established: held.filter((each) => each.established).map(({ group }) => group) });
    this.replicas.start();
    if (foundingEntry(view.state) !== undefined) groups.campaignAll();
    links.setPeers(this.peers.all());
    links.setSeeds(config.seeds);
    // Catch up on connections that were accepted before the groups were open.
    for (const { id } of this.peers.all()) {
      const hostEpoch = links.hostEpochOf(id);
      if (hostEpoch !== undefined) this.peerConnected(id, hostEpoch);
    }
    this.liveness.start();
    this.control.start([
      (pass) => this.#metadataSaves.reconcile(pass),
      (pass) => this.#followMetadata(pass),
      (pass) => this.leaderless.reconcile(pass),
    ]);
    this.#isStarted = true;
    // A restored snapshot counts as applied: no entry may follow it for a long time.
    const mustWait = groups.hasGroup(METADATA_GROUP) && groups.status(METADATA_GROUP).appliedIndex === 0;
    if (this.#hasMetadata || !mustWait) this.#metadataArrived();
  }

  /** Stops the member. Pending calls fail with Shutdown. Idempotent. */
  stop(): Promise<void> {
    this.#stopping ??= this.#stop();
    return this.#stopping;
  }

  async #stop(): Promise<void> {
    this.#abort.abort(nodeStops());
    this.#catalogRetry?.cancel();
    this.#metadataSaves.flush();
    this.liveness.stop();
    this.#expiry[Symbol.dispose]();
    this.#generationKeeper[Symbol.dispose]();
    await this.data.stop();
    await this.replicas.stop();
  }

  get #isStopped(): boolean {
    return this.#abort.signal.aborted;
  }

  #metadataArrived(): void {
    this.#hasMetadata = true;
    if (!this.#isStarted || this.#ready || this.#isStopped) return;
    this.#ready = true;
    this.#options.ready();
    this.control.loop.wake();
  }

  /** Brings links, promotions and local replicas in line with new metadata. */
  #followMetadata(pass: Pass): void {
    if (!pass.changes.some(({ kind }) => kind === 'metadata')) return;
    const eviction = this.#eviction();
    if (eviction !== undefined) {
      this.#options.failed(eviction);
      return;
    }
    this.#options.links.setPeers(this.peers.all());
    this.data.reconsiderPromotions();
    this.replicas.reconcile();
    if (this.#ready) this.#options.ready();
  }

  /** The error if the cluster no longer accepts this node. */
  #eviction(): FlotillaError | undefined {
    const { nodeId, view, config } = this.#options;
    const { topology, level } = view.state;
    if (topology.nodes.get(nodeId)?.state === 'decommissioned') return removedFromCluster(nodeId);
    return level > config.maxClusterLevel ? belowLevel(nodeId, level, config.maxClusterLevel) : undefined;
  }

  #saveMetadata(state: MetadataState): void {
    // `#saving` reports a failure, and tries again.
    this.#saving(this.#options.catalog.saveMetadata(state)).catch(() => undefined);
  }

  async #saving(save: Promise<void>): Promise<void> {
    try {
      await save;
      this.#catalogProblem = undefined;
    } catch (error) {
      this.#catalogFailed(error);
      throw error;
    }
  }

  /** A failed catalog accepts no more writes. The node stops, since its next start would miss all later changes. */
  #catalogFailed(error: unknown): void {
    if (this.#isStopped) return;
    const failure = toFlotillaError(error);
    // A full disk fails every retry, many times in a second.
    if (failure.message !== this.#catalogProblem)
      this.#options.onEvent({ name: 'catalog.save_failed', error: failure.message });
    this.#catalogProblem = failure.message;
    if (failure.code === 'StorageFailed') return this.#options.failed(failure);
    // Only a save that succeeds shows that the disk has room again.
    this.#catalogRetry ??= this.#options.runtime.setTimer(CATALOG_RETRY_MS, () => {
      this.#catalogRetry = undefined;
      this.#saveMetadata(this.#options.view.state);
    });
  }

  /** The first usable connection to the node was made. */
  peerConnected(node: number, hostEpoch: number): void {
    this.liveness.connected(node, hostEpoch);
    this.control.peerConnected(node);
  }

  // Status

  /**
   * The number of a group's voters, and of those that are alive, this node included; undefined for an unknown group.
   */
  reachableVoters(group: number): ReachableVoters | undefined {
    const { groups } = this.data;
    const placement = this.#options.view.state.routing.groups.get(group);
    const voters = groups.hasGroup(group) ? groups.status(group).members : placement?.voters;
    if (voters === undefined) return undefined;
    const reachable = voters.filter((node) => this.peers.isAlive(node)).length;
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
    return leader !== undefined && this.peers.isAlive(leader) && this.hasQuorum(group) ? leader : undefined;
  }

  /** Members that keep the cluster from its next level. */
  levelHeldBackBy(): readonly number[] {
    const { topology, level } = this.#options.view.state;
    if (level >= CLUSTER_LEVEL) return [];
    return levelSupport(topology, CLUSTER_LEVEL, (node) => this.peers.understoodLevelOf(node)).heldBackBy;
  }
}
