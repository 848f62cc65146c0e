import { Role } from '@flotilla/raft-core';
import { fittingGroups, METADATA_GROUP } from '@flotilla/routing/internal';
import type { AppliedConfChange, GroupObserver } from '../../host/group/group-observer.js';
import type { LeaderChange } from '../../host/group/group-status.js';
import type { HeartbeatPayload, HostState } from '../../host/peers/host-liveness.js';
import type { FirstSnapshots } from '../../host/snapshot/first-snapshots.js';
import { FirstReplicas, type FirstReplicasOptions } from '../bootstrap/first-replicas.js';
import { foundingEntry } from '../bootstrap/founding.js';
import { MetadataGroup } from '../control/metadata-group.js';
import { MetadataLeadership } from '../control/metadata-leadership.js';
import { ReconcileLoop, type Step } from '../control/reconcile-loop.js';
import type { ClusterEvent } from '../events/cluster-event.js';
import { KnownLeaders } from '../leaders/known-leaders.js';
import { announceLeaders } from '../leaders/leader-announcements.js';
import { LeaderBalancer } from '../leaders/leader-balancer.js';
import { LeaderPreference } from '../leaders/leader-preference.js';
import { type Handover, LeadershipHandover } from '../leaders/leadership-handover.js';
import { SlowServers } from '../rebalancer/slow-servers.js';
import { endCordons, reportCordons } from '../members/cordons.js';
import { DeadServers } from '../members/dead-servers.js';
import { FullMembers } from '../members/full-members.js';
import { foundersOf, raiseClusterLevel } from '../members/level-raising.js';
import { MemberDecisions } from '../members/member-decisions.js';
import { reportPauses } from '../placement/move-pause.js';
import { registerNode, type Registration } from '../members/registration.js';
import { StrayRemoval } from '../members/stray-removal.js';
import type { MetadataStateMachine } from '../metadata/metadata-state-machine.js';
import { StartCatchUp } from '../progress/start-catch-up.js';
import { SteadyPresence } from '../progress/steady-presence.js';
import { ThirdPlaces } from '../progress/third-places.js';
import { ThirdVoterWait, type ThirdVoterWaitOptions } from '../progress/third-voter-wait.js';
import { TrailingVoters } from '../progress/trailing-voters.js';
import { reportMemberships } from '../placement/membership-reports.js';
import { PlacementDriver } from '../placement/placement-driver.js';
import { ReplicaCommands } from '../placement/replica-commands.js';
import type { ReplicaKeeper } from '../placement/replica-keeper.js';
import { demoteVoters } from '../placement/voter-demotion.js';
import { CopyErrors } from '../rebalancer/copy-errors.js';
import { factsOf, inputOfLoads } from '../rebalancer/node-facts.js';
import { NODE_LOAD, type NodeLoad } from '../rebalancer/node-load.js';
import { loadThresholdsOf } from '../rebalancer/rebalance-settings.js';
import { Rebalancer, type RebalancerOptions } from '../rebalancer/rebalancer.js';
import { GroupRebuilder } from '../repair/group-rebuilder.js';
import { SplitDriver } from '../split/split-driver.js';

/** Options for a `ControlPlane`. */
export interface ControlPlaneOptions
  extends
    Omit<
      RebalancerOptions,
      'metadata' | 'leaders' | 'strays' | 'balancer' | 'measured' | 'copyErrors' | 'presence' | 'preparation'
    >,
    Pick<FirstReplicasOptions, 'surveySeeds'>,
    Pick<ThirdVoterWaitOptions, 'isRestart'>,
    Registration {
  readonly replicas: ReplicaKeeper;
  readonly firstSnapshots: FirstSnapshots;
}

/**
 * Brings the cluster to the state that group 0 describes: its members, where each group lives, and the cluster level.
 * Everything that happens wakes one `ReconcileLoop`, and each step finds out by itself whether it has work.
 */
export class ControlPlane implements GroupObserver {
  readonly loop: ReconcileLoop;
  readonly leaders: KnownLeaders;
  readonly metadata: MetadataGroup;
  readonly commands: ReplicaCommands;
  readonly decisions: MemberDecisions;
  readonly rebalancer: Rebalancer;
  readonly splits: SplitDriver;
  readonly deadServers: DeadServers;
  /** Members without memory for more data. */
  readonly fullMembers: FullMembers;
  readonly catchUp: StartCatchUp;
  readonly thirdPlaces: ThirdPlaces;
  readonly thirdVoter: ThirdVoterWait;
  readonly trailing: TrailingVoters;
  readonly #options: ControlPlaneOptions;
  readonly #preference: LeaderPreference | undefined;
  readonly #leadership: MetadataLeadership;
  readonly #copyErrors: CopyErrors;
  readonly #presence: SteadyPresence;
  readonly #steps: readonly Step[];
  #handingOver = false;

  constructor(options: ControlPlaneOptions) {
    const { runtime, config, view, groups, peers } = options;
    const { nodeId } = peers;
    const loop = new ReconcileLoop(runtime);
    const leaders = new KnownLeaders(peers, view);
    const leadership = new MetadataLeadership({
      ...options,
      nodeId,
      applied: () => (groups.stateMachine(METADATA_GROUP) as MetadataStateMachine).state,
      founding: foundingEntry(view.state),
      loneFounderLevel: foundersOf(config) <= 1 ? config.maxClusterLevel : undefined,
      wake: () => loop.wake(),
    });
    const metadata = new MetadataGroup({ ...options, leadership, leaders });
    const commands = new ReplicaCommands(options);
    const copyErrors = new CopyErrors(runtime);
    const presence = new SteadyPresence(options);
    const context = { ...options, metadata, leaders, commands, copyErrors, presence };

    const placement = new PlacementDriver({ ...context, openFailed: copyErrors.note.bind(copyErrors) });
    const preference = leaderPreferenceOf(options);
    const balancer = new LeaderBalancer({
      ...context,
      nodeId,
      electionTimeoutMs: config.electionTimeoutMs,
      thresholds: loadThresholdsOf(config),
      preference,
      mayLead: (node) => (node === nodeId ? !this.#handingOver : peers.isAlive(node) && !presence.unsteady().has(node)),
    });
    const decisions = new MemberDecisions({
      ...context,
      facts: async () => factsOf(await this.rebalancer.loads.read()),
    });
    const strays = new StrayRemoval(context, decisions, () => {
      this.rebalancer.requestSweep();
      loop.wake();
    });
    this.deadServers = new DeadServers(context, decisions);
    const weigh = (loads: ReadonlyMap<number, number>): void => {
      balancer.weigh(loads);
      placement.pace.weigh(loads);
    };
    const slow = new SlowServers();
    const measured = (loads: readonly NodeLoad[]): void => {
      balancer.noteDisks(loads);
      const { state } = metadata;
      const change = slow.judge(state, loads, runtime.now());
      if (change === undefined) return;
      // If this fails, the next sweep decides again.
      metadata.propose({ kind: 'cordon', ...change, topologyVersion: state.topology.version }).catch(() => undefined);
    };
    this.splits = new SplitDriver(context);
    const rebalancer = new Rebalancer({
      ...context,
      preparation: this.splits.preparation,
      balancer: { weigh, pin: balancer.pin.bind(balancer) },
      strays: () => strays,
      moveErrorOf: (group) => placement.errorOf(group),
      measured,
    });
    const firstReplicas = new FirstReplicas(context);
    const repairs = new GroupRebuilder(context);
    const thirdPlaces = new ThirdPlaces({
      ...options,
      fittingGroups: async () => fittingGroups(inputOfLoads(view.state, await rebalancer.loads.read()), nodeId),
    });
    this.thirdPlaces = thirdPlaces;
    this.thirdVoter = new ThirdVoterWait({
      ...options,
      thirdPlaces,
      cannotWrite: () => options.health().cannotWrite === true,
      catchUp: (node, group) => commands.catchUp(node, group, { signal: options.stopping }),
    });
    this.catchUp = new StartCatchUp({ ...options, thirdPlaces });
    this.trailing = new TrailingVoters(options);

    this.#steps = [
      // On every node
      registerNode(context, options),
      announceLeaders(context),
      reportMemberships(context),
      demoteVoters(context),
      reportCordons(options.onEvent),
      reportPauses(options.onEvent),
      (pass) => this.splits.reconcile(pass),
      (pass) => repairs.reconcile(pass),
      (pass) => this.catchUp.reconcile(pass),
      (pass) => this.thirdVoter.reconcile(pass),
      (pass) => this.trailing.reconcile(pass),
      (pass) => presence.reconcile(pass),
      (pass) => this.deadServers.reconcile(pass),
      // On the leader of group 0
      (pass) => leadership.reconcile(pass),
      (pass) => placement.reconcile(pass),
      (pass) => firstReplicas.reconcile(pass),
      (pass) => balancer.reconcile(pass),
      (pass) => rebalancer.reconcile(pass),
      (pass) => strays.reconcile(pass),
      endCordons(context),
      raiseClusterLevel(context),
    ];
    this.#options = options;
    this.#preference = preference;
    this.#leadership = leadership;
    this.#copyErrors = copyErrors;
    this.#presence = presence;
    this.loop = loop;
    this.leaders = leaders;
    this.metadata = metadata;
    this.commands = commands;
    this.decisions = decisions;
    this.rebalancer = rebalancer;
    this.fullMembers = new FullMembers(groups, peers);
    view.watch((state, previous) => loop.wake({ kind: 'metadata', state, previous }));
  }

  /** Reconciles until the node stops. Call it when the local groups are open. `first` run before all other steps. */
  start(first: readonly Step[]): void {
    this.loop.run([...first, ...this.#steps], this.#options.stopping);
  }

  /** Moves all leadership off this node, which is about to stop. Never rejects; takes at most `timeoutMs`. */
  async handOver(timeoutMs: number): Promise<Handover> {
    const handover = new LeadershipHandover({
      ...this.#options,
      trailing: this.trailing,
      presence: this.#presence,
      preference: this.#preference,
    });
    this.#handingOver = true;
    return handover.run(timeoutMs).finally(() => {
      this.#handingOver = false;
    });
  }

  /** Whether a heartbeat with these versions shows that this node knows all that the leader of group 0 does. */
  isUpToDate(from: number, { topologyVersion, routingVersion }: HeartbeatPayload): boolean {
    const { topology, routing } = this.metadata.state;
    if (topologyVersion > topology.version || routingVersion > routing.version) return false;
    return this.metadata.acting || this.leaders.leaderOf(METADATA_GROUP) === from;
  }

  // Events of the local groups

  leaderChanged(change: LeaderChange): void {
    const { group, leader, term, role } = change;
    const isNewLeader = this.leaders.changed(change);
    if (role === Role.Leader) this.loop.wake({ kind: 'elected', group, term });
    if (group === METADATA_GROUP) this.#leadership.leaderChanged(change);
    if (!isNewLeader) return;
    this.#options.onEvent({ name: 'leader.changed', group, leader, term });
    this.loop.wake({ kind: 'leader', group });
  }

  confChangeApplied(change: AppliedConfChange): void {
    this.#options.onEvent(confChangeEvent(change));
    this.loop.wake({ kind: 'conf-change', group: change.group, index: change.index });
  }

  appliedTo(group: number): void {
    this.loop.applied(group);
  }

  snapshotSent(group: number, peer: number, error: Error | undefined, isOwnFault?: boolean): void {
    this.#copyErrors.note(group, peer, error, isOwnFault);
  }

  groupStopped(group: number): void {
    this.leaders.stopped(group);
    this.loop.wake();
  }

  groupReopened(): void {
    this.loop.wake();
  }

  groupRemoved(group: number): void {
    this.leaders.dropped(group);
    this.loop.wake({ kind: 'replica-removed', group });
  }

  // Events of other members

  /** A peer connected or reconnected. */
  peerConnected(node: number): void {
    this.fullMembers.connected(node);
    this.loop.wake({ kind: 'peer-connected', node });
  }

  peerChanged(node: number, state: HostState): void {
    // A node that is only silent will not announce its groups again when it is heard. Those elected in its place will.
    if (state === 'dead' && !this.#options.peers.isReachable(node)) this.leaders.hints.forgetNode(node);
    this.loop.wake({ kind: `peer-${state}`, node });
  }
}

/** The event of a conf change that was applied. */
function confChangeEvent(change: AppliedConfChange): ClusterEvent {
  const { group, before, after, targets } = change;
  const isJoint = after.votersOutgoing.length > 0;
  const wasJoint = before.votersOutgoing.length > 0;
  const type = isJoint ? 'joint' : wasJoint ? 'leave-joint' : 'simple';
  return { name: 'conf_change.applied', group, type, target: targets, peers: after.voters };
}

function leaderPreferenceOf({ config, peers }: ControlPlaneOptions): LeaderPreference | undefined {
  const { leaderPreference: preference, electionTimeoutMs, label } = config;
  if (preference.length === 0) return undefined;
  const labelsOf = async (node: number): Promise<readonly string[]> =>
    node === peers.nodeId ? label : (await peers.call(node, NODE_LOAD, undefined)).labels;
  return new LeaderPreference({ preference, electionTimeoutMs, labelsOf });
}
