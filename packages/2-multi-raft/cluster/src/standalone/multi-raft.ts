import { check, FlotillaError, FUNCTION, LIST, record } from '@flotilla/errors/internal';
import type { Runtime } from '@flotilla/runtime';
import type { NodeStorage } from '@flotilla/storage';
import type { Transport } from '@flotilla/transport';
import { argumentError } from '../host/errors.js';
import type { ConfChanged, WaitOptions } from '../host/group-set/hosted-groups.js';
import type { Proposed } from '../host/group/completion-sink.js';
import type { GroupStatus, PeerProgress } from '../host/group/group-status.js';
import { checkedProposal, checkWait, TIMED } from '../host/options/argument-checks.js';
import { refuseOption } from '../host/options/option-checks.js';
import { FormerFolders } from './former-folders.js';
import { FounderChecks } from './founder-checks.js';
import { GroupQueries } from './group-queries.js';
import { LeftGroups } from './left-groups.js';
import type { ProposeOptions } from './leader-waits.js';
import { confChangeOf, type MemberChange } from './member-change.js';
import type { MemberFolders } from './member-folders.js';
import { checkNodeId, clusterIdFromText, ownAddress } from './members.js';
import { PeerReplicas } from './peer-replicas.js';
import { ReplicaChanges } from './replica-changes.js';
import type { ReplicaList } from './replica-list.js';
import { readFolder } from './standalone-catalog.js';
import type { NodeSetup, RunningNode } from './node-parts.js';
import { StandaloneNode } from './standalone-node.js';
import type { StandaloneOptions } from './standalone-options.js';
import type { StateMachine } from '../host/state-machine.js';

/** Options for a MultiRaft. `stop` closes `storage` and `transports`. */
export interface MultiRaftOptions extends StandaloneOptions {
  /**
   * All nodes that share groups with this one, itself included, with the URLs at which they listen. `setMembers`
   * replaces the list.
   */
  readonly members: ReadonlyMap<number, string>;
  /** Log, snapshots and catalog of this node alone. Closed by `stop`. */
  readonly storage: NodeStorage;
  /** Transports for the members' URLs. Closed by `stop`. */
  readonly transports: readonly Transport[];
  /** Makes an empty state machine for a group; called each time the group is opened. */
  readonly stateMachine: (group: number) => StateMachine;
  /** The group that holds a vShard, for `proposeToVshard`; undefined: none does. */
  readonly groupOfVshard?: (vshard: number) => number | undefined;
  /** 32 lower-case hexadecimal digits, the same on all nodes: nodes of another cluster are refused. */
  readonly clusterId?: string;
  /**
   * The node takes no part any more: its disk failed, or its folder is not the one that the others know. A single group
   * that stops goes to `observer.groupStopped`. Default of both: the error goes to the console.
   */
  readonly onFailed?: (error: FlotillaError) => void;
}

interface MultiRaftSetup extends NodeSetup {
  readonly replicas: ReplicaList;
  readonly folders: MemberFolders;
  readonly leftGroups: LeftGroups;
}

const DEFAULT_CLUSTER_ID = /* @__PURE__ */ clusterIdFromText('MultiRaft');

/** Status of a group on this node. */
export type MultiRaftStatus = Omit<GroupStatus, 'vshardCount' | 'incarnation'>;

/**
 * Many Raft groups on one node. The caller decides where each group lives; there is no group 0, no join and no
 * rebalancing. All groups share one log, one durable write and one connection to each peer. Idle groups quiesce.
 *
 * The catalog remembers the groups of this node: `start` reopens them. A node whose disk was lost must not come back
 * under its id while a group lists it, since it may have voted: it stops when it meets a node that knew its former
 * folder. `joinGroup` and `changeMembers` replace it.
 */
export class MultiRaft extends StandaloneNode<MultiRaftSetup> {
  readonly #options: MultiRaftOptions;
  readonly #members: Map<number, string>;
  /** The calls of `addGroup` that are under way, by group. */
  readonly #adding = new Map<number, Promise<void>>();
  /** Groups that had gone on without this node at `addGroup`. It joins one when a leader has added it again. */
  readonly #skipped = new Set<number>();
  /** These are set by `start`. */
  #peers!: PeerReplicas;
  #founders!: FounderChecks;
  #changes!: ReplicaChanges;
  #formerFolders!: FormerFolders;
  #queries!: GroupQueries;

  /**
   * @throws InvalidArgument if `id` is not a member, or an id is not a positive safe integer; InvalidConfig for an
   * unknown option or an impossible value
   */
  constructor(options: MultiRaftOptions) {
    super(options, ['groupOfVshard']);
    record('storage', options.storage);
    check('transports', options.transports, LIST);
    check('stateMachine', options.stateMachine, FUNCTION);
    this.#options = options;
    this.#members = new Map(options.members);
  }

  protected override async openFolder(runtime: Runtime): Promise<MultiRaftSetup> {
    const { storage, transports, stateMachine, clusterId } = this.#options;
    const { record: stored, claim } = await readFolder(storage.catalog, { id: this.id, clusterId }, runtime);
    if (stored.roster?.hasSessions === true)
      refuseOption('storage', 'the folder belongs to a RaftNode with exactlyOnce: true; open it as before');
    const { catalog, replicas, folders, starts } = await claim();
    const specs = replicas.all;
    return {
      isSingleGroup: false,
      clusterId: () => clusterId ?? DEFAULT_CLUSTER_ID,
      members: this.#members,
      transports,
      // With an empty catalog, a log that holds groups is another node's. Otherwise an unlisted group was being
      // removed.
      claimed: specs.length === 0 ? [] : undefined,
      log: await storage.log(0),
      snapshots: storage.snapshots,
      stateMachine,
      specs,
      replicas,
      folders,
      stored: { catalog, starts },
      leftGroups: new LeftGroups(stored.leftGroups ?? [], (left) => catalog.saveLeftGroups(left)),
      folderId: folders.known.get(this.id),
      guard: {
        connected: (node) => {
          this.#formerFolders.connected(node);
          this.#peers.connected(node);
        },
        forgetFolders: () => this.#formerFolders.forget(),
        mayHear: (node, group) => this.#founders.mayHear(node, group),
        leaderCalls: (group) => {
          if (this.#skipped.delete(group)) this.runningParts().watchSave(this.joinGroup(group));
        },
      },
    };
  }

  protected override assembled(running: RunningNode<MultiRaftSetup>): void {
    const { runtime, stopping, setup } = running;
    const { transports, clusterId = DEFAULT_CLUSTER_ID } = this.#options;
    const prober = { id: this.id, members: this.#members, runtime, transports, stopping, clusterId };
    this.#peers = new PeerReplicas(running, prober, setup.replicas);
    this.#founders = new FounderChecks(running, setup, this.#peers);
    this.#changes = new ReplicaChanges(running, this.#members, this.#peers, this.#founders);
    this.#formerFolders = new FormerFolders(running, setup.folders, setup.replicas);
    this.#queries = new GroupQueries(running);
  }

  /**
   * Replaces the list of nodes: connects to new ones and disconnects from those that are missing.
   * @throws InvalidArgument if this node is missing
   */
  setMembers(members: ReadonlyMap<number, string>): void {
    const own = ownAddress(this.id, members);
    if (own !== this.#members.get(this.id)) throw argumentError('members', 'the own address is fixed at start');
    const running = this.runningParts();
    this.#members.clear();
    for (const [id, address] of members) this.#members.set(id, address);
    running.linkMembers();
  }

  /**
   * Founds a group on this node. Call it on each of the first `voters` with the same list. If the group is held, it
   * only checks the list, so a program may call it at every start. To add a member, use `changeMembers`. If the
   * group has gone on without this node, the node opens a replica only when the leader adds it again.
   *
   * Rejects with InvalidArgument for bad ids or a list without this node; with InvalidConfig if the group exists with
   * other founders, here or on a listed node; with UnknownIncarnation if this node has lost its folder; and with
   * StorageFailed.
   */
  async addGroup(group: number, voters: readonly number[]): Promise<void> {
    checkGroup(group);
    check('voters', voters, LIST);
    for (const voter of voters) checkNodeId('voters', voter);
    if (!voters.includes(this.id)) throw argumentError('voters', `must include this node, ${this.id}`);
    const founders = [...new Set(voters)].sort((a, b) => a - b);
    this.#partsToAddTo();
    const adding = this.#add(group, founders);
    this.#adding.set(group, adding);
    await adding.finally(() => this.#adding.get(group) === adding && this.#adding.delete(group));
  }

  async #add(group: number, founders: readonly number[]): Promise<void> {
    const opening = await this.#founders.check(group, founders);
    const { groups, setup } = this.#partsToAddTo();
    if (opening === 'skip') return void this.#skipped.add(group);
    if (opening === 'join') return this.joinGroup(group);
    await setup.replicas.add(group, founders, () => {
      groups.addGroup(group, founders);
      this.#founders.confirm(group, founders);
    });
  }

  #partsToAddTo(): RunningNode<MultiRaftSetup> {
    const running = this.runningParts();
    const refusal = running.folderRefusal();
    if (refusal !== undefined) throw refusal;
    return running;
  }

  /**
   * Opens an empty replica of a group that exists on other nodes. It fills once the group's leader adds this node
   * (`changeMembers`). Does nothing if the group is held.
   *
   * If this node was a voter of the group before, all members must have applied its removal. A member that missed it
   * could be elected by the empty replica.
   */
  async joinGroup(group: number): Promise<void> {
    checkGroup(group);
    const { groups, setup } = this.#partsToAddTo();
    await setup.replicas.add(group, undefined, () => groups.addGroupAsLearner(group, [], [this.id]));
  }

  /**
   * Deletes this node's replica of a group with its data. Remove the node from the group first (`changeMembers`), or
   * the quorum misses a member.
   */
  async removeGroup(group: number): Promise<void> {
    // An earlier call of `addGroup` takes effect first.
    if (this.#adding.has(group)) await Promise.allSettled([this.#adding.get(group)]);
    const { groups, setup } = this.runningParts();
    this.#skipped.delete(group);
    const noted = this.#founders.leave(group);
    const prepare = (): Promise<void> => noted.then(() => groups.prepareRemoval(group));
    await Promise.all([noted, setup.replicas.remove(group, () => groups.removeGroup(group), prepare)]);
  }

  /**
   * Changes the members of a group that this node leads, and resolves once the change is applied. Several changes take
   * effect together. A majority of the new voters must be connected and hold the group, so call `joinGroup` first. Once
   * it has resolved, the replica of a removed voter may be deleted.
   *
   * Rejects with NotLeader, InvalidArgument for an unknown voter, UnsafeMembershipChange, ConfChangeInProgress or
   * ConfChangeInvalid (all definite), or as `propose`.
   */
  async changeMembers(
    group: number,
    changes: readonly MemberChange[],
    options: WaitOptions = {},
  ): Promise<ConfChanged> {
    check('changes', changes, LIST);
    checkWait(options);
    this.runningParts();
    return this.#changes.change(group, confChangeOf(changes), options);
  }

  /**
   * Proposes a command to a group that this node holds: waits until a leader is known, forwards the command to it and
   * resolves once the leader applied it. A definite refusal is retried until `timeoutMs`; an unknown outcome never is.
   *
   * Rejects with GroupNotFound, Timeout, Overloaded, LimitExceeded, InvalidArgument, ProposalOutcomeUnknown,
   * ConnectionClosed, Aborted or Shutdown.
   */
  propose(group: number, command: Uint8Array, options?: ProposeOptions): Promise<Proposed> {
    // An async function would cost each proposal a second promise.
    try {
      const own = checkedProposal(command, options, TIMED);
      return this.runningParts().leader.propose(group, own, options);
    } catch (error) {
      return Promise.reject(error as Error);
    }
  }

  /**
   * Proposes a command to the group that holds a vShard, by `groupOfVshard`. Rejects with VShardNotMapped, or as
   * `propose`.
   */
  async proposeToVshard(vshard: number, command: Uint8Array, options: ProposeOptions = {}): Promise<Proposed> {
    const group = this.#options.groupOfVshard?.(vshard);
    if (group === undefined)
      throw new FlotillaError('VShardNotMapped', {
        message: `groupOfVshard names no group for vShard ${vshard}`,
        details: { vshard },
      });
    return this.propose(group, command, options);
  }

  /**
   * Resolves once a read of this node's state machine is linearizable: it shows all that was acknowledged before the
   * call. Works on followers too, and waits for a leader as `propose` does.
   */
  async read(group: number, options: ProposeOptions = {}): Promise<number> {
    checkWait(options, TIMED);
    return this.runningParts().leader.read(group, options);
  }

  /**
   * Asks the `query` method of the group's state machine, after a `read` and between two batches: the answer is
   * linearizable. Rejects as `read` does, or with InvalidArgument if that method is missing or throws.
   */
  async query(group: number, question: Uint8Array, options: ProposeOptions = {}): Promise<Uint8Array> {
    this.runningParts();
    return this.#queries.query(group, question, options);
  }

  /**
   * Resolves with the id of the group's leader once this node knows one. Rejects with GroupNotFound, GroupStopped,
   * Aborted, Shutdown, or Timeout if `timeoutMs` is given.
   */
  async whenLeader(group: number, options: ProposeOptions = {}): Promise<number> {
    checkWait(options, TIMED);
    return this.runningParts().leader.whenLeader(group, options);
  }

  /**
   * Hands the leadership of a group, which this node must have, to another voter. Rejects with NotLeader, Timeout or
   * InvalidArgument.
   */
  async transferLeadership(group: number, to: number, options: WaitOptions = {}): Promise<void> {
    checkWait(options);
    await this.runningParts().groups.transferLeadership(group, to, options);
  }

  /** Groups held, ascending. */
  groupIds(): readonly number[] {
    return this.runningParts().groups.groupIds();
  }

  /** State of one group on this node. @throws GroupNotFound, NotReady before `start`, Shutdown after `stop` */
  status(group: number): MultiRaftStatus {
    const {
      vshardCount: _vshardCount,
      incarnation: _incarnation,
      ...status
    } = this.runningParts().groups.status(group);
    return status;
  }

  /** State of all groups held, by id. */
  statuses(): readonly MultiRaftStatus[] {
    return this.groupIds().map((group) => this.status(group));
  }

  /** The replication progress of each member, by id; undefined if this node does not lead the group. */
  progress(group: number): ReadonlyMap<number, PeerProgress> | undefined {
    return this.runningParts().groups.progress(group);
  }
}

function checkGroup(group: number): void {
  if (Number.isSafeInteger(group) && group >= 0) return;
  throw argumentError('group', `must be an integer ≥ 0, got ${String(group)}`);
}
