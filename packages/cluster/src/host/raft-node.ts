import type { FlotillaError } from '@flotilla/errors';
import type { Runtime } from '@flotilla/runtime';
import type { LogEngine, NodeStorage, SnapshotStore } from '@flotilla/storage';
import type { Transport } from '@flotilla/transport';
import { argumentError } from './errors.js';
import type { WaitOptions } from './group-set/hosted-groups.js';
import type { GroupStatus } from './group/group-status.js';
import { checkProposal, checkStateMachine, checkWait, TIMED } from './options/argument-checks.js';
import type { ProposeOptions } from './standalone/leader-waits.js';
import { clusterIdOf } from './standalone/members.js';
import { claimFolder } from './standalone/standalone-catalog.js';
import { type NodeSetup, StandaloneNode } from './standalone/standalone-node.js';
import type { StandaloneOptions } from './standalone/standalone-options.js';
import type { StateMachine } from './state-machine.js';

/** The one group of a RaftNode. */
const GROUP = 1;

/**
 * Options for a RaftNode. `stop` closes `storage` and `transports`. It leaves `log`, `snapshots` and `transport` open,
 * so that nodes can share a transport.
 */
export interface RaftNodeOptions extends StandaloneOptions {
  /** The URLs of all members by id, including this node. Ids are permanent and the same on all nodes. */
  readonly members: ReadonlyMap<number, string>;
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
   * (GroupStopped, with the `cause`), or its folder is not the one that the others know. Default: the error goes to the
   * console.
   */
  readonly onFailed?: (error: FlotillaError) => void;
}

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
 * A single Raft group with fixed members: no group 0, routing or join.
 *
 * With `storage`, the folder records its member and the group's members, and `start` refuses others. A member that lost
 * its disk must not return under its id, since it may have voted: it stops when it connects to a member that knew its
 * former folder.
 */
export class RaftNode extends StandaloneNode {
  readonly #options: RaftNodeOptions;

  /**
   * @throws InvalidArgument if `id` is not a member, an id is not a positive safe integer, or storage or transport are
   * missing or given twice; InvalidConfig for an unknown option or an impossible value
   */
  constructor(options: RaftNodeOptions) {
    super(options, ['transport', 'log', 'snapshots']);
    checkParts(options);
    checkStateMachine('stateMachine', options.stateMachine);
    this.#options = options;
  }

  protected override async openFolder(runtime: Runtime): Promise<NodeSetup> {
    const { members, storage, transport, transports, log, snapshots, stateMachine, clusterId } = this.#options;
    const founders = [...members.keys()].sort((a, b) => a - b);
    const claim = { id: this.id, clusterId, only: { group: GROUP, founders } };
    const catalog = storage === undefined ? undefined : await claimFolder(storage.catalog, claim, runtime);
    return {
      isSingleGroup: true,
      clusterId: clusterId ?? clusterIdOf(founders),
      members,
      transports: transports ?? [transport as Transport],
      log: (await storage?.log(0)) ?? (log as LogEngine),
      claimed: [GROUP],
      snapshots: storage?.snapshots ?? (snapshots as SnapshotStore),
      stateMachine: () => stateMachine,
      specs: [{ group: GROUP, incarnation: 0, founders }],
      replicas: catalog?.replicas,
      folders: catalog?.folders,
    };
  }

  /**
   * Proposes a command from any member: waits until a leader is known, forwards the command to it and resolves once the
   * leader applied it. A definite refusal is retried until `timeoutMs`; an unknown outcome never is.
   *
   * Rejects with Timeout, Overloaded, LimitExceeded, InvalidArgument, ProposalOutcomeUnknown, ConnectionClosed,
   * GroupStopped, Aborted or Shutdown; `outcome` says whether the command may still be applied.
   */
  async propose(command: Uint8Array, options: ProposeOptions = {}): Promise<Submitted> {
    checkProposal(command, options, TIMED);
    const { index, term, result } = await this.runningParts().leader.propose(GROUP, command, options);
    return { index, term, result };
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
    checkProposal(command, options);
    const { index, term, result } = await this.runningParts().groups.proposeToGroup(GROUP, command, options);
    return { index, term, result };
  }

  /**
   * Resolves once a read of this node's state machine is linearizable: it shows all that was acknowledged before the
   * call. Works on followers too, and waits for a leader as `propose` does. Resolves with the read index.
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

/** Requires either `storage` or `log` and `snapshots`, and either `transports` or `transport`. */
function checkParts({ storage, log, snapshots, transport, transports }: RaftNodeOptions): void {
  const hasOld = log !== undefined && snapshots !== undefined;
  const hasAnyOld = log !== undefined || snapshots !== undefined;
  if (storage === undefined ? !hasOld : hasAnyOld)
    throw argumentError('storage', 'give either storage, or log and snapshots');
  if ((transport === undefined) === (transports === undefined))
    throw argumentError('transports', 'give either transports or transport');
}
