import { FlotillaError } from '@flotilla/errors';
import type { Runtime } from '@flotilla/runtime';
import { systemRuntime } from '@flotilla/runtime/system';
import type { LogEngine, NodeStorage, SnapshotStore } from '@flotilla/storage';
import type { Transport } from '@flotilla/transport';
import { closeAll } from './async/waits.js';
import { argumentError } from './errors.js';
import type { WaitOptions } from './group-set/hosted-groups.js';
import type { GroupObserver, GroupTraceSink } from './group/group-observer.js';
import type { GroupLimits, GroupRules, GroupTiming } from './group/group-options.js';
import type { GroupStatus } from './group/group-status.js';
import { LogGuard } from './log/log-guard.js';
import { checkProposal, checkStateMachine, checkWait, TIMED } from './options/argument-checks.js';
import type { SnapshotOptions } from './snapshot/snapshot-options.js';
import type { ProposeOptions } from './standalone/leader-waits.js';
import { clusterIdOf, ownAddress } from './standalone/members.js';
import { claimFolder } from './standalone/standalone-catalog.js';
import { StandaloneHost } from './standalone/standalone-node.js';
import { checkStandaloneOptions } from './standalone/standalone-options.js';
import type { StateMachine } from './state-machine.js';

/** The one group of a RaftNode. */
const GROUP = 1;

/**
 * Options for a RaftNode. `stop` closes `storage` and `transports`. It leaves `log`, `snapshots` and `transport` open,
 * so that nodes can share a transport.
 */
export interface RaftNodeOptions {
  /** This node: a key of `members`. */
  readonly id: number;
  /** The URLs of all members by id, including this node. Ids are permanent and the same on all nodes. */
  readonly members: ReadonlyMap<number, string>;
  /** Log and snapshots of this node alone. Closed by `stop`. */
  readonly storage?: NodeStorage;
  /** Carriers for the members' URLs. Closed by `stop`. */
  readonly transports?: readonly Transport[];
  /** Instead of `transports`; its owner closes it. */
  readonly transport?: Transport;
  /** Instead of `storage`, with `snapshots`; its owner closes it. */
  readonly log?: LogEngine;
  /** Instead of `storage`, with `log`; its owner closes it. */
  readonly snapshots?: SnapshotStore;
  /** A state machine in its initial state. The snapshot and the log are replayed into it. */
  readonly stateMachine: StateMachine;
  /** Clock, timers and randomness (default: those of the machine). */
  readonly runtime?: Runtime;
  /** 32 lower-case hexadecimal digits that tell groups of the same ids apart (default: made from the ids). */
  readonly clusterId?: string;
  /** Length of a tick (default 50 ms); elections and heartbeats are counted in ticks. */
  readonly tickMs?: number;
  readonly timing?: Partial<GroupTiming>;
  readonly rules?: Partial<GroupRules>;
  readonly limits?: Partial<GroupLimits>;
  readonly snapshotting?: Partial<SnapshotOptions>;
  readonly observer?: GroupObserver;
  /** Receives the core's trace events, for tests and tools. The group id is 1. */
  readonly trace?: GroupTraceSink;
  /**
   * The node takes no part any more: its disk failed, its state machine made a mistake (GroupStopped, with the `cause`),
   * or its folder is not the one that the others know. Default: the error goes to the console.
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

/** Status of the group on this node, without what only many groups have. */
export type RaftNodeStatus = Omit<GroupStatus, 'group' | 'vshardCount' | 'incarnation'>;

/**
 * A single Raft group with fixed members: no group 0, routing or join.
 *
 * With `storage`, the folder records its member and the group's members, and `start` refuses others. A member that lost
 * its disk must not return under its id, since it may have voted: it stops when it meets one that knew its former folder.
 */
export class RaftNode implements AsyncDisposable {
  readonly id: number;
  readonly #options: RaftNodeOptions;
  #host: StandaloneHost | undefined;
  #stopping: Promise<void> | undefined;
  #isStarted = false;

  /**
   * @throws InvalidArgument if `id` is not a member, an id is not a positive safe integer, or storage or transport are
   * missing or given twice; InvalidConfig for an unknown option or an impossible value
   */
  constructor(options: RaftNodeOptions) {
    checkStandaloneOptions(options, ['transport', 'log', 'snapshots']);
    ownAddress(options.id, options.members);
    checkParts(options);
    checkStateMachine('stateMachine', options.stateMachine);
    this.id = options.id;
    this.#options = options;
  }

  /**
   * Recovers what log and snapshots hold, listens, dials the other members and takes part. Resolves when this node
   * runs, which is before a leader is known.
   *
   * Rejects with AddressInUse, StorageCorrupt, StorageFailed, IncompatibleVersion or InvalidConfig.
   */
  async start(): Promise<void> {
    if (this.#isStopped) throw stopped();
    if (this.#isStarted) throw argumentError('start', 'a node starts once');
    this.#isStarted = true;
    try {
      const founders = [...this.#options.members.keys()].sort((a, b) => a - b);
      const host = await this.#makeHost(founders);
      if (this.#isStopped) throw stopped();
      this.#host = host;
      await host.start([{ group: GROUP, incarnation: 0, founders }]);
    } catch (error) {
      await this.stop();
      throw error;
    }
  }

  async #makeHost(founders: readonly number[]): Promise<StandaloneHost> {
    const { storage, transport, transports, log, snapshots, stateMachine, clusterId, ...rest } = this.#options;
    const { id, members, runtime = systemRuntime } = rest;
    const claim = { id, clusterId, only: { group: GROUP, founders } };
    const catalog = storage === undefined ? undefined : await claimFolder(storage.catalog, claim, runtime);
    return new StandaloneHost({
      ...rest,
      ...catalog,
      runtime,
      clusterId: clusterId ?? clusterIdOf(members.keys()),
      transports: transports ?? [transport as Transport],
      log: new LogGuard((await storage?.log(0)) ?? (log as LogEngine), catalog?.replicas.withLog ?? [], [GROUP]),
      snapshots: storage?.snapshots ?? (snapshots as SnapshotStore),
      stateMachine: () => stateMachine,
      failsWithGroup: true,
    });
  }

  /**
   * Proposes a command from any member: waits until a leader is known, forwards the command to it and resolves once the
   * leader applied it. A refusal that is certain is retried until `timeoutMs`; an unknown outcome never is.
   *
   * Rejects with Timeout, Overloaded, LimitExceeded, InvalidArgument, ProposalOutcomeUnknown, ConnectionClosed,
   * GroupStopped, Aborted or Shutdown; `outcome` says whether the command may still be applied.
   */
  async propose(command: Uint8Array, options: ProposeOptions = {}): Promise<Submitted> {
    checkProposal(command, options, TIMED);
    const { index, term, result } = await this.#running().propose(GROUP, command, options);
    return { index, term, result };
  }

  /**
   * Resolves with the id of the leader once this node knows one. It waits without a limit, unless `timeoutMs` is given.
   * Rejects with NotReady, GroupStopped, Timeout, Aborted or Shutdown.
   */
  async whenLeader(options: ProposeOptions = {}): Promise<number> {
    checkWait(options, TIMED);
    return this.#running().whenLeader(GROUP, options);
  }

  /**
   * Proposes a command on the leader and resolves once it was applied here. Rejects with NotLeader (`details.leader`
   * and `.address` say where to ask), Overloaded, LimitExceeded, InvalidArgument, ProposalDropped, GroupStopped or
   * StorageFailed (definite: not applied, and never will be), or with ProposalOutcomeUnknown, Aborted or Shutdown
   * (unknown).
   */
  async submit(command: Uint8Array, options: WaitOptions = {}): Promise<Submitted> {
    checkProposal(command, options);
    const { index, term, result } = await this.#running().groups.proposeToGroup(GROUP, command, options);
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
    return this.#running().read(GROUP, options);
  }

  /**
   * Hands leadership, which this node must have, to another member. Rejects with NotLeader, Timeout or InvalidArgument.
   */
  async transferLeadership(to: number, options: WaitOptions = {}): Promise<void> {
    checkWait(options);
    await this.#running().groups.transferLeadership(GROUP, to, options);
  }

  /** State of the group on this node. @throws NotReady before `start`, Shutdown after `stop` */
  status(): RaftNodeStatus {
    const {
      group: _group,
      vshardCount: _vshardCount,
      incarnation: _incarnation,
      ...status
    } = this.#running().groups.status(GROUP);
    return status;
  }

  /**
   * Closes connections, fails pending requests with Shutdown, waits for the write in flight, then closes `storage` and
   * `transports`. Idempotent.
   */
  stop(): Promise<void> {
    this.#stopping ??= this.#stop();
    return this.#stopping;
  }

  async #stop(): Promise<void> {
    const { storage, transports = [] } = this.#options;
    try {
      await this.#host?.stop();
    } finally {
      await closeAll(storage === undefined ? transports : [storage, ...transports]);
    }
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.stop();
  }

  get #isStopped(): boolean {
    return this.#stopping !== undefined;
  }

  #running(): StandaloneHost {
    if (this.#isStopped) throw stopped();
    if (this.#host?.groups.hasGroup(GROUP) === true) return this.#host;
    throw new FlotillaError('NotReady', {
      message: 'the node has not started: await start() first',
      details: { reason: 'not started' },
    });
  }
}

/** Each part comes once: storage by `storage` or by `log` and `snapshots`, transport by `transports` or `transport`. */
function checkParts({ storage, log, snapshots, transport, transports }: RaftNodeOptions): void {
  const hasOld = log !== undefined && snapshots !== undefined;
  const hasAnyOld = log !== undefined || snapshots !== undefined;
  if (storage === undefined ? !hasOld : hasAnyOld)
    throw argumentError('storage', 'give either storage, or log and snapshots');
  if ((transport === undefined) === (transports === undefined))
    throw argumentError('transports', 'give either transports or transport');
}

function stopped(): FlotillaError<'Shutdown'> {
  return new FlotillaError('Shutdown', { message: 'the node was stopped', details: {}, outcome: 'definite' });
}
