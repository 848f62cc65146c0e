import { Role } from '@flotilla/raft-core';
import { METADATA_GROUP, type NodeMemory } from '@flotilla/routing';
import type { Runtime } from '@flotilla/runtime';
import { foundingEntry } from './bootstrap/founding.js';
import type { CheckedClusterConfig } from './cluster-config.js';
import type { AppliedConfChange, GroupObserver } from '../host/group/group-observer.js';
import type { LeaderChange } from '../host/group/group-status.js';
import type { Peers } from './peers.js';
import { FullMembers } from './members/full-members.js';
import { Introduction } from './members/registration.js';
import { KnownLeaders } from './leaders/known-leaders.js';
import { LeaderAnnouncements } from './leaders/leader-announcements.js';
import { LeaderBalancer } from './leaders/leader-balancer.js';
import { type Handover, LeadershipHandover } from './leaders/leadership-handover.js';
import { LevelRaiser } from './members/level-raiser.js';
import { MemberDecisions } from './members/member-decisions.js';
import { MembershipReports } from './placement/membership-reports.js';
import { MetadataGroup } from './metadata/metadata-group.js';
import { MetadataPulls } from './metadata/metadata-pulls.js';
import { PlacementDriver } from './placement/placement-driver.js';
import type { NodeFacts } from './placement/placement-input.js';
import { ReplicaCommands } from './placement/replica-commands.js';
import type { ReplicaKeeper } from './placement/replica-keeper.js';
import { StrayRemoval } from './members/stray-removal.js';
import { Rebalancer, type ReplaceRebalancerParts } from './rebalancer/rebalancer.js';
import { demoteVoter } from './placement/voter-demotion.js';
import type { ClusterView } from './metadata/cluster-view.js';
import { MetadataLeadership } from './metadata/metadata-leadership.js';
import type { MetadataReplica } from './metadata/metadata-replica.js';
import type { MetadataState } from './metadata/metadata-state.js';
import type { HostedGroups } from '../host/group-set/hosted-groups.js';
import type { ClusterEventListener } from './observability/cluster-event.js';
import { confChangeEvent } from './observability/conf-change-event.js';
import type { FirstSnapshots } from '../host/snapshot/first-snapshots.js';
import type { ClientTraffic } from './rebalancer/client-traffic.js';
import { factsOf } from './rebalancer/node-facts.js';
import { GroupRebuilder } from './repair/group-rebuilder.js';
import { SplitDriver } from './split/split-driver.js';

/** Election timeouts between two looks at the cluster levels that the members understand. */
const LEVEL_LOOK_ELECTIONS = 30;
/** Election timeouts after which a node without address and process is removed. */
const STRAY_ELECTIONS = 6;
/** Election timeouts in which a server that started without its disk can return with it. */
const STRAY_GRACE_ELECTIONS = 30;
/** Election timeouts after which leaders announce themselves again. */
const ANNOUNCE_ELECTIONS = 120;

/** Options for a `ControlPlane`. */
export interface ControlPlaneOptions {
  readonly runtime: Runtime;
  readonly config: CheckedClusterConfig;
  readonly incarnation: string;
  readonly addresses: readonly string[];
  readonly isRestored: boolean;
  readonly view: ClusterView;
  /** Group 0 on this node. */
  readonly replica: MetadataReplica;
  readonly groups: HostedGroups;
  readonly replicas: ReplicaKeeper;
  readonly firstSnapshots: FirstSnapshots;
  readonly traffic: ClientTraffic;
  readonly memory: () => NodeMemory | undefined;
  readonly peers: Peers;
  readonly rebalancerParts: ReplaceRebalancerParts | undefined;
  readonly onEvent: ClusterEventListener;
  /** Aborts when this node stops. */
  readonly stopping: AbortSignal;
}

/**
 * What decides about the cluster, and what each node adds to that. Group 0 holds the decisions: nodes, groups, where each group lives, the cluster level.
 *
 * - On the leader of group 0: `rebalancer` decides where groups should live, `placement` brings them there, leadership is spread, the cluster level is raised, strays are removed.
 * - On every node: what it leads is reported to group 0 and announced to the members, and changes of the cluster are sent to group 0's leader.
 */
export class ControlPlane implements GroupObserver {
  readonly leaders: KnownLeaders;
  readonly metadata: MetadataGroup;
  readonly commands: ReplicaCommands;
  readonly decisions: MemberDecisions;
  readonly placement: PlacementDriver;
  readonly rebalancer: Rebalancer;
  readonly announcements: LeaderAnnouncements;
  /** Members without memory for more data. */
  readonly fullMembers: FullMembers;
  readonly pulls: MetadataPulls;
  readonly #options: ControlPlaneOptions;
  readonly #leadership: MetadataLeadership;
  readonly #reports: MembershipReports;
  readonly #balancer: LeaderBalancer;
  readonly #levels: LevelRaiser;
  readonly #strays: StrayRemoval;
  readonly #splits: SplitDriver;
  readonly #rebuilder: GroupRebuilder;
  readonly #introduction: Introduction;
  #handingOver = false;

  constructor(options: ControlPlaneOptions) {
    const { runtime, config, view, replica, groups, replicas, peers, onEvent, stopping } = options;
    const { nodeId } = peers;
    const { electionTimeoutMs } = config;
    this.#options = options;

    // Group 0, and the way to its leader
    const leaders = new KnownLeaders(peers, view);
    this.#leadership = new MetadataLeadership({
      nodeId,
      runtime,
      groups,
      applied: replica,
      founding: foundingEntry(view.state),
      changed: () => this.placement.kick(),
      onEvent,
    });
    const metadata = new MetadataGroup({ view, leadership: this.#leadership, groups, leaders, peers });
    const commands = new ReplicaCommands({ runtime, groups, replicas, peers, view });
    this.leaders = leaders;
    this.metadata = metadata;
    this.commands = commands;

    // On group 0's leader
    this.placement = new PlacementDriver({ runtime, metadata, leaders, peers, commands });
    this.#balancer = new LeaderBalancer({
      runtime,
      nodeId,
      timing: { intervalMs: electionTimeoutMs, quietMs: 2 * electionTimeoutMs, penaltyMs: 10 * electionTimeoutMs },
      metadata,
      leaders,
      mayLead: (node) => (node === nodeId ? !this.#handingOver : peers.isAlive(node)),
      commands,
    });
    this.rebalancer = new Rebalancer({
      runtime,
      config,
      metadata,
      leaders,
      peers,
      groups,
      balancer: {
        weigh: (loads) => {
          this.#balancer.weigh(loads);
          this.placement.pace.weigh(loads);
        },
      },
      traffic: options.traffic,
      memory: options.memory,
      strays: () => this.#strays,
      replaceParts: options.rebalancerParts,
      onEvent,
    });
    // Several seeds may be addresses of this node. They stand for one member.
    const own = [...config.listen, ...(config.advertise ?? [])];
    const ownSeed = config.seeds.find((seed) => own.includes(seed));
    const levels = new LevelRaiser({
      runtime,
      intervalMs: LEVEL_LOOK_ELECTIONS * electionTimeoutMs,
      foundingIntervalMs: electionTimeoutMs,
      seeds: config.seeds.filter((seed) => seed === ownSeed || !own.includes(seed)),
      isRestored: options.isRestored,
      levelMax: config.maxClusterLevel,
      metadata,
      peers,
    });
    this.#levels = levels;
    const { loads } = this.rebalancer;
    const facts = async (): Promise<NodeFacts> => factsOf(await loads.read());
    const decisions = new MemberDecisions({ metadata, leaders, peers, levels, facts });
    this.decisions = decisions;
    const replacesVoters = config.replaceDeadAfterMs > 0;
    this.#strays = new StrayRemoval({
      runtime,
      intervalMs: STRAY_ELECTIONS * electionTimeoutMs,
      graceMs: Math.min(
        STRAY_GRACE_ELECTIONS * electionTimeoutMs,
        replacesVoters ? config.replaceDeadAfterMs : Infinity,
      ),
      replacesVoters,
      metadata,
      peers,
      decisions,
      onEvent,
    });

    // On every node
    this.#splits = new SplitDriver({ ...options, metadata, commands });
    this.#rebuilder = new GroupRebuilder({ ...options, metadata });
    this.#reports = new MembershipReports(runtime, groups, metadata);
    this.announcements = new LeaderAnnouncements({
      runtime,
      groups,
      leaders,
      peers,
      repeatMs: ANNOUNCE_ELECTIONS * electionTimeoutMs,
      learned: (group) => this.#leaderLearned(group),
    });
    this.fullMembers = new FullMembers(groups, peers);
    this.pulls = new MetadataPulls({ runtime, view, groups, peers, replicaPatienceMs: electionTimeoutMs });
    const { incarnation, addresses } = options;
    this.#introduction = new Introduction({
      runtime,
      incarnation,
      addresses,
      metadata,
      peers,
      onEvent,
      signal: stopping,
    });
  }

  start(): void {
    this.#balancer.start();
    this.rebalancer.start(this.#options.stopping);
    this.#levels.start();
    this.announcements.start();
    this.#splits.start();
    this.#rebuilder.start();
  }

  stop(): void {
    this.#leadership.stop();
    this.#balancer.stop();
    this.#levels.stop();
    this.announcements.stop();
    this.#strays.stop();
    this.placement.stop();
    this.#reports.stop();
  }

  // What the node is asked for

  /** Moves all leadership off this node, which is about to stop. Never rejects; takes at most `timeoutMs`. */
  async handOver(timeoutMs: number): Promise<Handover> {
    const { runtime, groups, peers } = this.#options;
    this.#handingOver = true;
    return new LeadershipHandover(runtime, groups, peers).run(timeoutMs).finally(() => {
      this.#handingOver = false;
    });
  }

  // What happens in the groups of this node

  leaderChanged(change: LeaderChange): void {
    const { group, leader, term, role } = change;
    const isAnother = this.leaders.changed(change);
    if (role === Role.Leader) {
      this.announcements.won(group, term);
      this.#reports.report(group);
    }
    if (group === METADATA_GROUP) this.#leadership.leaderChanged(change);
    if (!isAnother) return;
    this.#options.onEvent({ name: 'leader.changed', group, leader, term });
    this.#leaderLearned(group);
  }

  confChangeApplied(change: AppliedConfChange): void {
    this.#reports.applied(change);
    this.#options.onEvent(confChangeEvent(change));
    if (this.leaders.ofReplica(change.group) === this.#options.peers.nodeId) this.#reports.report(change.group);
  }

  groupRemoved(group: number): void {
    this.leaders.dropped(group);
    this.#reports.dropped(group);
  }

  #leaderLearned(group: number): void {
    this.#balancer.leaderChanged(group);
    this.placement.kick();
  }

  // What happens in the cluster

  /** Group 0 decided something. `changed` follows, once for all that was decided in a turn. */
  decided(state: MetadataState, previous: MetadataState): void {
    this.#strays.changed(state, previous);
    this.rebalancer.decided(state, previous);
  }

  /** What this node knows of the cluster changed. */
  changed(): void {
    for (const { group } of this.#options.groups.led()) this.#reports.report(group);
    this.#demoteVoters();
    this.#rebuilder.changed();
    this.placement.kick();
    this.#balancer.changed();
    this.rebalancer.changed();
  }

  /** Whether a heartbeat with these versions shows that this node knows all that the leader of group 0 does. */
  isUpToDate(from: number, topologyVersion: number, routingVersion: number): boolean {
    const { topology, routing } = this.metadata.state;
    if (topologyVersion > topology.version || routingVersion > routing.version) return false;
    return this.metadata.acting || this.leaders.leaderOf(METADATA_GROUP) === from;
  }

  /** This node serves, or the cluster changed since: tells the cluster what it does not know of this node. */
  introduce(): void {
    void this.#introduction.check();
  }

  /** A peer connected or reconnected, and may have missed earlier announcements. */
  peerConnected(node: number): void {
    this.announcements.connected(node);
    this.fullMembers.connected(node);
  }

  /** Another node is considered dead. */
  peerDead(node: number): void {
    // A node that is only silent will not announce its groups again when it is heard. Those elected in its place will.
    if (!this.#options.peers.isReachable(node)) this.leaders.hints.forgetNode(node);
    this.#demoteVoters();
    if (this.#mayLead(node)) this.#balancer.changed();
  }

  /** Another node is alive again. */
  peerAlive(node: number): void {
    if (this.#mayLead(node)) this.#balancer.changed();
    this.placement.nodeReturned(node);
    this.rebalancer.changed();
  }

  /** A node that never votes may come and go as often as it likes without delaying the leader balance. */
  #mayLead(node: number): boolean {
    return this.metadata.state.topology.nodes.get(node)?.voter !== false;
  }

  #demoteVoters(): void {
    const { groups, peers } = this.#options;
    for (const { group } of groups.led()) void demoteVoter(groups, group, this.metadata.state, peers);
  }
}
