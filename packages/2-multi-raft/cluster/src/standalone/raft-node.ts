import { checkNoneUnset, checkOptions, FLAG, type FlotillaError, type GuardedOptions } from '@flotilla/errors/internal';
import type { Runtime } from '@flotilla/runtime';
import type { LogEngine, NodeStorage, SnapshotStore } from '@flotilla/storage';
import type { Transport } from '@flotilla/transport';
import { encodeSessionEnvelope } from '@flotilla/wire';
import { firstRoster } from '../host/catalog/roster.js';
import { argumentError } from '../host/errors.js';
import type { WaitOptions } from '../host/group-set/hosted-groups.js';
import type { GroupStatus } from '../host/group/group-status.js';
import { checkedProposal, checkStateMachine, checkWait, TIMED } from '../host/options/argument-checks.js';
import { refuseOption } from '../host/options/option-checks.js';
import { CALL_OPTIONS, type CommandCallOptions } from '../host/session/keyed-command.js';
import type { CallOptions } from '../host/session/retries.js';
import { decodeSessionResult } from '../host/session/session-result.js';
import { KeyedSessionLayer } from '../host/session/keyed-session-layer.js';
import type { Applicant } from './group-admission.js';
import { GroupCalls } from './group-calls.js';
import { openGroupFolder, saveRoster } from './group-folder.js';
import { type GroupMember, GroupMembers } from './group-members.js';
import { GroupQueries } from './group-queries.js';
import type { ProposeOptions } from './leader-waits.js';
import type { WantedChange } from './member-steps.js';
import { checkNodeId, ONLY_GROUP as GROUP } from './members.js';
import type { NodeSetup, RunningNode } from './node-parts.js';
import { StandaloneNode } from './standalone-node.js';
import type { StandaloneOptions } from './standalone-options.js';
import type { StateMachine } from '../host/state-machine.js';

/**
 * Options for a RaftNode. `stop` closes `storage` and `transports`. It leaves `log`, `snapshots` and `transport` open,
 * so that nodes can share a transport.
 */
export interface RaftNodeOptions extends StandaloneOptions {
  /**
   * The URLs of the members by id, including this node. The founders of a group all list the same ids. After a change
   * of members, the former list and the new one both work.
   */
  readonly members: ReadonlyMap<number, string>;
  /**
   * With an empty folder, waits for `addMember` or `replaceMember` and never founds a group (default false). `members`
   * must list a running member besides this one. It may stay set at later starts.
   */
  readonly join?: boolean;
  /**
   * Keeps sessions in the log and the snapshots, which `call` needs (default false). It is fixed when the group is
   * founded, and the same on all members.
   */
  readonly exactlyOnce?: boolean;
  /** Log and snapshots of this node alone. Closed by `stop`. */
  readonly storage?: NodeStorage;
  /** Transports for the members' URLs. Closed by `stop`. */
  readonly transports?: readonly Transport[];
  /** Instead of `transports`; its owner closes it. */
  readonly transport?: Transport;
  /** Instead of `storage`, with `snapshots`; its owner closes it. */
  readonly log?: LogEngine;
  /** Instead of `storage`, with `log`; its owner closes it. */
  readonly snapshots?: SnapshotStore;
  /** A state machine in its initial state. The snapshot and the log are replayed into it. */
  readonly stateMachine: StateMachine;
  /** 32 lower-case hexadecimal digits that tell groups of the same ids apart (default: made from the ids). */
  readonly clusterId?: string;
  /**
   * The node takes no part any more: its disk failed, its state machine threw or returned an invalid result
   * (GroupStopped, with the `cause`), its folder is not the one that the others know, or it was removed. Default: the
   * error goes to the console.
   */
  readonly onFailed?: (error: FlotillaError) => void;
}

/** Without it, a member with an empty folder founds a group. */
export const JOIN_OPTION: GuardedOptions = { join: 'found a group together with the listed members' };

/** A command that was applied. */
export interface Submitted {
  readonly index: number;
  readonly term: number;
  /** What the state machine returned: this node's for `submit`, the leader's for `propose`. */
  readonly result: Uint8Array;
}

/** Status of the group on this node, without the fields that only matter with many groups. */
export type RaftNodeStatus = Omit<GroupStatus, 'group' | 'vshardCount' | 'incarnation'>;

/**
 * A single Raft group whose members the program lists and changes: no group 0 and no routing.
 *
 * With `storage`, the folder records its member and the group's members, and `start` refuses others. A member that lost
 * its disk must not return under its id, since it may have voted: it stops when it connects to a member that knew its
 * former folder. `replaceMember` repairs that.
 */
export class RaftNode extends StandaloneNode {
  readonly #options: RaftNodeOptions;
  /** Both are set by `start`. */
  #members!: GroupMembers;
  #calls!: GroupCalls;
  #queries!: GroupQueries;

  /**
   * @throws InvalidArgument if `id` is not a member, an id is not a positive safe integer, or storage or transport are
   * missing or given twice; InvalidConfig for an unknown option or an impossible value
   */
  constructor(options: RaftNodeOptions) {
    super(options, ['transport', 'log', 'snapshots', 'join', 'exactlyOnce']);
    checkParts(options);
    checkNoneUnset(options, JOIN_OPTION);
    checkOptions(options, { join: FLAG, exactlyOnce: FLAG });
    checkStateMachine('stateMachine', options.stateMachine);
    for (const name of ['join', 'exactlyOnce'] as const) if (options[name] === true) requireStorage(name, options);
    if (options.join === true && options.members.size < 2)
      refuseOption('members', 'with join: true, it must list a member of the group besides this one');
    this.#options = options;
  }

  protected override async openFolder(runtime: Runtime, stopping: AbortSignal): Promise<NodeSetup> {
    const { id, members, storage, transport, log, snapshots, stateMachine, clusterId } = this.#options;
    const { transports = [transport as Transport], join = false, exactlyOnce = false } = this.#options;
    const applicant: Applicant = { id, members, clusterId, join, exactlyOnce, runtime, transports, stopping };
    const folder = storage && (await openGroupFolder(storage, applicant));
    const roster = folder === undefined ? firstRoster(members.keys(), false) : folder.roster;
    const changing = new GroupMembers(applicant, roster, async (next) => folder && saveRoster(folder, next));
    this.#members = changing;
    return {
      isSingleGroup: true,
      clusterId: () => changing.clusterId,
      members: changing.addresses,
      changing,
      transports,
      log: folder?.log ?? (log as LogEngine),
      claimed: [GROUP],
      snapshots: storage?.snapshots ?? (snapshots as SnapshotStore),
      stateMachine: () => (exactlyOnce ? new KeyedSessionLayer(stateMachine) : stateMachine),
      specs: [{ group: GROUP, incarnation: 0, founders: roster?.founders.includes(id) ? roster.founders : undefined }],
      replicas: folder?.replicas,
      folders: folder?.folders,
      stored: folder,
      folderId: folder?.folders.known.get(id),
    };
  }

  protected override assembled(running: RunningNode<NodeSetup>): void {
    this.#members.attach(running);
    this.#calls = new GroupCalls(running, this.#members, this.#options.exactlyOnce === true);
    this.#queries = new GroupQueries(running);
  }

  /**
   * Applies a command exactly once, from any member, and resolves with its result. Unlike `propose`, it also retries
   * when an answer is lost. It needs the option `exactlyOnce`.
   *
   * Rejects with InvalidConfig, InvalidArgument, LimitExceeded, Timeout, SessionExpired, GroupStopped, Aborted or
   * Shutdown. If `outcome` is `unknown`, the command is applied once or never.
   */
  async call(command: Uint8Array, options: CommandCallOptions = {}): Promise<Uint8Array> {
    const own = checkedProposal(command, options, CALL_OPTIONS);
    if (this.#options.exactlyOnce !== true)
      refuseOption('exactlyOnce', 'call needs a group that was founded with exactlyOnce: true; otherwise use propose');
    this.runningParts();
    return this.#calls.call(own, options);
  }

  /**
   * Asks the `query` method of this node's state machine, after a `read`: the answer is linearizable. Rejects as `read`
   * does, or with InvalidArgument if that method is missing or throws.
   */
  async query(question: Uint8Array, options: CallOptions = {}): Promise<Uint8Array> {
    this.runningParts();
    return this.#queries.query(GROUP, question, options);
  }

  /**
   * Proposes a command from any member: waits until a leader is known, forwards the command to it and resolves once the
   * leader applied it. A definite refusal is retried until `timeoutMs`; an unknown outcome never is.
   *
   * Rejects with Timeout, Overloaded, LimitExceeded, InvalidArgument, ProposalOutcomeUnknown, ConnectionClosed,
   * GroupStopped, Aborted or Shutdown; `outcome` says whether the command may still be applied.
   */
  async propose(command: Uint8Array, options?: ProposeOptions): Promise<Submitted> {
    const own = checkedProposal(command, options, TIMED);
    return this.#submitted(await this.runningParts().leader.propose(GROUP, this.#entry(own), options));
  }

  /**
   * Resolves with the id of the leader once this node knows one. It waits without a limit, unless `timeoutMs` is given.
   * Rejects with NotReady, GroupStopped, Timeout, Aborted or Shutdown.
   */
  async whenLeader(options: ProposeOptions = {}): Promise<number> {
    checkWait(options, TIMED);
    return this.runningParts().leader.whenLeader(GROUP, options);
  }

  /**
   * Proposes a command on the leader and resolves once it was applied here. Rejects with NotLeader (`details.leader`
   * and `.address` say where to ask), Overloaded, LimitExceeded, InvalidArgument, ProposalDropped, GroupStopped or
   * StorageFailed (definite: not applied, and never will be), or with ProposalOutcomeUnknown, Aborted or Shutdown
   * (unknown).
   */
  async submit(command: Uint8Array, options: WaitOptions = {}): Promise<Submitted> {
    const own = checkedProposal(command, options);
    return this.#submitted(await this.runningParts().groups.proposeToGroup(GROUP, this.#entry(own), options));
  }

  #entry(command: Uint8Array): Uint8Array {
    return this.#options.exactlyOnce === true ? encodeSessionEnvelope({ kind: 'bare', command }) : command;
  }

  #submitted({ index, term, result }: Submitted): Submitted {
    return { index, term, result: this.#options.exactlyOnce === true ? decodeSessionResult(result) : result };
  }

  /**
   * Resolves once a read of this node's state machine is linearizable: it shows all that was acknowledged before the
   * call. Works on followers too, and waits for a leader as `propose` does. Resolves with the read index. An
   * asynchronous `apply` may be under way then, so use `query` with such a machine.
   *
   * Rejects with Timeout, Overloaded, GroupStopped, Aborted or Shutdown.
   */
  async read(options: ProposeOptions = {}): Promise<number> {
    checkWait(options, TIMED);
    return this.runningParts().leader.read(GROUP, options);
  }

  /**
   * Hands leadership, which this node must have, to another member. Rejects with NotLeader, Timeout or InvalidArgument.
   */
  async transferLeadership(to: number, options: WaitOptions = {}): Promise<void> {
    checkWait(options);
    await this.runningParts().groups.transferLeadership(GROUP, to, options);
  }

  /** The members as this node knows them, by id. Works without a leader. @throws NotReady, Shutdown */
  members(): readonly GroupMember[] {
    this.runningParts();
    return this.#members.list();
  }

  /**
   * Adds a member, from any member. Start the new one with an empty folder and `join: true`, before or after the call.
   * Resolves once it has caught up and votes. After a Timeout (default 60,000 ms) it stays without a vote: call again
   * to go on, or remove it.
   *
   * Rejects with InvalidArgument, NodeIdCollision if the id is or was in use, Timeout, GroupStopped, Aborted or
   * Shutdown.
   */
  async addMember(id: number, address: string, options: CallOptions = {}): Promise<void> {
    checkNodeId('id', id);
    return this.#change('addMember', { add: { id, address }, remove: undefined }, options);
  }

  /**
   * Removes a member for good, from any member. A leader hands over first. If the member runs, it stops and calls its
   * `onFailed`. Rejects as `addMember` does, or with UnsafeMembershipChange if no majority would be left.
   */
  async removeMember(id: number, options: CallOptions = {}): Promise<void> {
    checkNodeId('id', id);
    return this.#change('removeMember', { add: undefined, remove: id }, options);
  }

  /**
   * Adds a member as `addMember` does, and removes another in the step that gives the new one its vote. The address may
   * be that of the old member, as after a lost disk. Rejects as `removeMember` does.
   */
  async replaceMember(oldId: number, newId: number, address: string, options: CallOptions = {}): Promise<void> {
    checkNodeId('oldId', oldId);
    checkNodeId('newId', newId);
    if (oldId === newId) throw argumentError('newId', `must differ from ${oldId}: the old member may have voted`);
    return this.#change('replaceMember', { add: { id: newId, address }, remove: oldId }, options);
  }

  #change(operation: string, wanted: WantedChange, options: CallOptions): Promise<void> {
    checkWait(options, TIMED);
    requireStorage(operation, this.#options);
    this.runningParts();
    return this.#calls.changeMembers(operation, wanted, options);
  }

  /** State of the group on this node. @throws NotReady before `start`, Shutdown after `stop` */
  status(): RaftNodeStatus {
    const {
      group: _group,
      vshardCount: _vshardCount,
      incarnation: _incarnation,
      ...status
    } = this.runningParts().groups.status(GROUP);
    return status;
  }
}

function requireStorage(what: string, { storage }: RaftNodeOptions): void {
  if (storage === undefined) refuseOption('storage', `${what} needs it in the place of log and snapshots`);
}

/** Requires either `storage` or `log` and `snapshots`, and either `transports` or `transport`. */
function checkParts({ storage, log, snapshots, transport, transports }: RaftNodeOptions): void {
  const hasOld = log !== undefined && snapshots !== undefined;
  const hasAnyOld = log !== undefined || snapshots !== undefined;
  if (storage === undefined ? !hasOld : hasAnyOld)
    throw argumentError('storage', 'give either storage, or log and snapshots');
  if ((transport === undefined) === (transports === undefined))
    throw argumentError('transports', 'give either transports or transport');
}
