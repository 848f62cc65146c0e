import { FlotillaError, isFlotillaError, toFlotillaError } from '@flotilla/errors';
import type { NodeInfo } from '@flotilla/routing';
import { type Deadline, delay, type Runtime, withDeadline } from '@flotilla/runtime';
import type { LogEngine, SnapshotStore } from '@flotilla/storage';
import type { Transport } from '@flotilla/transport';
import { FrameKind, frameKind, type Hello, WIRE_VERSIONS } from '@flotilla/wire';
import { untilAborted } from '../async/waits.js';
import type { GroupSpec } from '../group-set/group-set.js';
import { HostedGroups } from '../group-set/hosted-groups.js';
import type { Proposed } from '../group/completion-sink.js';
import type { GroupObserver, GroupTraceSink } from '../group/group-observer.js';
import {
  DEFAULT_GROUP_TIMING,
  DEFAULT_TICK_MS,
  type GroupLimits,
  type GroupRules,
  type GroupTiming,
} from '../group/group-options.js';
import { type HostLiveness, livenessTiming } from '../peers/host-liveness.js';
import { PeerLinks } from '../peers/peer-links.js';
import { PeerRequests } from '../peers/peer-requests.js';
import { RaftLoop } from '../raft-loop/raft-loop.js';
import type { SnapshotOptions } from '../snapshot/snapshot-options.js';
import type { StateMachine } from '../state-machine.js';
import { LeaderWaits, type ProposeOptions } from './leader-waits.js';
import { type LocalProposal, LocalProposals } from './local-proposals.js';
import type { MemberFolders } from './member-folders.js';
import { PROPOSE_TO_GROUP } from './proposal-request.js';
import type { ReplicaList } from './replica-list.js';
import { watchHosts } from './watch-hosts.js';

/** A disk without a cluster has no identity of its own: all members show this one. */
const NO_INCARNATION = '0'.repeat(16);
/** Wait before a request that was refused for now is sent again (ms). */
const RETRY_MS = 20;
const DEFAULT_TIMEOUT_MS = 10_000;
/** Members that are not connected, in one message. */
const MISSING_SHOWN_MAX = 4;
/** The epoch of a cluster that has no group 0. */
const NO_EPOCH = { current: (): number => 0, observe: (): void => undefined };

/** Options for a host of groups without a group 0. */
export interface StandaloneHostOptions {
  readonly id: number;
  /** Addresses of all nodes by id, this one included; read at each use. */
  readonly members: ReadonlyMap<number, string>;
  readonly clusterId: string;
  readonly transports: readonly Transport[];
  readonly log: LogEngine;
  readonly snapshots: SnapshotStore;
  readonly stateMachine: (group: number) => StateMachine;
  readonly runtime: Runtime;
  /** Whether idle groups sleep. The nodes then exchange heartbeats, so all of them must have this option. */
  readonly sleeps?: boolean;
  readonly tickMs?: number | undefined;
  readonly timing?: Partial<GroupTiming> | undefined;
  readonly rules?: Partial<GroupRules> | undefined;
  readonly limits?: Partial<GroupLimits> | undefined;
  readonly snapshotting?: Partial<SnapshotOptions> | undefined;
  readonly observer?: GroupObserver | undefined;
  readonly trace?: GroupTraceSink | undefined;
  readonly onFailed?: ((error: FlotillaError) => void) | undefined;
  /** Whether the node has one group only, so that it has failed when that group stops. */
  readonly failsWithGroup?: boolean;
  /** Learns which groups have a log, so that the loss of one is noticed at the next start. */
  readonly replicas?: ReplicaList | undefined;
  /** With it, a member that returns with another folder is refused. */
  readonly folders?: MemberFolders | undefined;
}

/** Links, groups and loop of a node whose members and placement its caller decides: what RaftNode and MultiRaft share. */
export class StandaloneHost {
  readonly groups: HostedGroups;
  readonly #options: StandaloneHostOptions;
  readonly #links: PeerLinks;
  readonly #requests: PeerRequests;
  readonly #data: RaftLoop;
  readonly #leaders: LeaderWaits;
  readonly #local: LocalProposals;
  readonly #liveness: HostLiveness | undefined;
  /** Members whose refusal was reported; 0 stands for all other nodes. */
  readonly #refused = new Set<number>();
  #isStopped = false;

  constructor(options: StandaloneHostOptions) {
    const { id, runtime, members, log, snapshots, tickMs, snapshotting } = options;
    this.#options = options;
    this.#requests = new PeerRequests({
      runtime,
      epoch: NO_EPOCH,
      carrier: (node) => ({ request: (body, signal) => this.#links.request(node, body, signal) }),
    });
    this.#requests.handle(PROPOSE_TO_GROUP, ({ group, command }, _from, signal) =>
      this.groups.proposeToGroup(group, command, { signal }),
    );
    const hostEpoch = Math.max(1, Math.floor(runtime.wallClock()));
    this.#links = this.#makeLinks(hostEpoch);
    const isAlive = (node: number): boolean => this.#liveness?.isAlive(node) === true;
    this.groups = new HostedGroups({
      nodeId: id,
      runtime,
      stateMachine: options.stateMachine,
      addresses: { addressOf: (node) => members.get(node) },
      observers: options.observer === undefined ? [] : [options.observer],
      ...given('hosts', options.sleeps === true ? { isAlive } : undefined),
      ...given('trace', options.trace),
      ...given('tickMs', tickMs),
      ...given('timing', options.timing),
      ...given('rules', options.rules),
      ...given('limits', options.limits),
    });
    this.#leaders = new LeaderWaits(this.groups);
    this.#local = new LocalProposals(runtime, this.groups, (proposal, error) => this.#notApplied(proposal, error));
    this.#data = new RaftLoop({
      groups: this.groups,
      log,
      snapshots,
      peers: this.#links.network(),
      runtime,
      ...given('tickMs', tickMs),
      ...given('snapshotting', snapshotting),
      onFailed: (error) => {
        this.#leaders.close(error);
        this.#failed(error);
      },
    });
    this.groups.observe({
      appliedTo: (group) => this.#saving(options.replicas?.established(group)),
      groupStopped: (group) => this.#groupStopped(group),
    });
    this.#liveness = options.sleeps === true ? this.#watchHosts(hostEpoch) : undefined;
  }

  /** A failure is never silent: without `onFailed`, it goes to the console. */
  #failed(error: FlotillaError): void {
    const { id, onFailed } = this.#options;
    if (onFailed === undefined) console.error(`flotilla: member ${id} failed:`, error);
    else onFailed(error);
  }

  /** A catalog that cannot be saved is a failed disk, as for the log. */
  #saving(save: Promise<void> | undefined): void {
    save?.catch((error: unknown) => {
      if (!this.#isStopped) this.#failed(toFlotillaError(error));
    });
  }

  #groupStopped(group: number): void {
    const { failsWithGroup, observer, id } = this.#options;
    const error = this.groups.set.get(group)?.refusal() as FlotillaError;
    // Outside of the loop's turn, since the program may stop the node.
    if (failsWithGroup === true) void Promise.resolve().then(() => this.#failed(error));
    else if (observer?.groupStopped === undefined) console.error(`flotilla: a group of member ${id} failed:`, error);
  }

  #checkFolders({ nodeId, folders: theirs }: Hello): void {
    const { id, folders } = this.#options;
    try {
      if (theirs !== undefined) this.#saving(folders?.check(nodeId, theirs));
    } catch (error) {
      if (isFlotillaError(error, 'UnknownIncarnation') && error.details.node === id) {
        for (const group of this.groups.groupIds()) this.groups.set.get(group)?.fail(error);
      }
      throw error;
    }
  }

  /** Refused nodes dial again and again, so each member is reported once. */
  #reportRefusal(peer: number, error: string): void {
    const { id, members } = this.#options;
    const key = members.has(peer) ? peer : 0;
    if (this.#refused.has(key) || this.#isStopped) return;
    this.#refused.add(key);
    console.warn(
      `flotilla: member ${id} refuses member ${peer}; compare their members, clusterId and folder: ${error}`,
    );
  }

  #watchHosts(hostEpoch: number): HostLiveness {
    const { runtime, tickMs = DEFAULT_TICK_MS } = this.#options;
    const { heartbeatTicks, electionTicks } = { ...DEFAULT_GROUP_TIMING, ...this.#options.timing };
    const timing = livenessTiming(heartbeatTicks * tickMs, electionTicks * tickMs);
    return watchHosts({ runtime, carrier: this.#links, timing, hostEpoch, data: this.#data });
  }

  #control(node: number, frame: Uint8Array): void {
    try {
      if (frameKind(frame) === FrameKind.HostHeartbeat) this.#liveness?.frame(node, frame);
    } catch (error) {
      this.#links.breakLink(node, toFlotillaError(error));
    }
  }

  #makeLinks(hostEpoch: number): PeerLinks {
    const { id, runtime, transports, members, clusterId } = this.#options;
    return new PeerLinks({
      runtime,
      transports,
      directory: (node) => memberInfo(node, members.get(node)),
      identity: () => ({
        clusterId,
        nodeId: id,
        incarnation: NO_INCARNATION,
        clusterEpoch: 0,
        hostEpoch,
        addresses: [members.get(id) ?? ''],
        levelMax: 1,
        clusterLevel: 1,
        folders: this.#options.folders?.known,
      }),
      checkMember: (hello) => this.#checkFolders(hello),
      onEvent: (event) => {
        if (event.name === 'peer.refused') this.#reportRefusal(event.peer, event.error);
      },
      serve: (from, body, signal) => this.#requests.serve(from, body, signal),
      control: (node, frame) => this.#control(node, frame),
      connected: (node, epoch) => this.#liveness?.connected(node, epoch),
      broken: (node, why) => (why === 'dropped' ? this.#liveness?.forget(node) : this.#liveness?.broken(node)),
      unreachable: (node) => this.#liveness?.unreachable(node),
      heard: (node) => this.#liveness?.heard(node),
      client: (connection) => connection.destroy(noClients()),
      epochSeen: () => undefined,
    });
  }

  /** Listens, recovers and opens `groups`, and dials the other members. @throws what listening and recovery throw; the host is then stopped */
  async start(groups: readonly GroupSpec[]): Promise<void> {
    this.#liveness?.start();
    try {
      await this.#links.listen(this.#options.members.get(this.#options.id) ?? '');
      await this.#data.start(groups);
    } catch (error) {
      await this.stop();
      throw error;
    }
    this.membersChanged();
  }

  /** Links this node with the nodes that `members` names now. */
  membersChanged(): void {
    const others = [...this.#options.members].filter(([id]) => id !== this.#options.id);
    this.#links.setPeers(others.map(([id, address]) => ({ id, addresses: [address] })));
  }

  /** Resolves with the leader of a group once this node knows one, by default however long that takes. */
  whenLeader(group: number, { signal, timeoutMs = Infinity }: ProposeOptions): Promise<number> {
    if (timeoutMs === Infinity) return this.#leaders.wait(group, signal);
    const expired = (): Error => this.#noLeader('whenLeader', group, timeoutMs);
    return untilAborted('waiting for a leader', signal, (resolve, reject) => {
      this.#withLeader(group, { ms: timeoutMs, signal, expired }, async (leader) => leader).then(resolve, reject);
    });
  }

  /** Resolves with the read index once this node has applied it. Waits through elections. */
  read(group: number, { signal: given, timeoutMs = DEFAULT_TIMEOUT_MS }: ProposeOptions): Promise<number> {
    const expired = (): Error => this.#noLeader('read', group, timeoutMs);
    const attempt = (_leader: number, signal: AbortSignal): Promise<number> => this.groups.readIndex(group, { signal });
    return untilAborted('a read', given, (resolve, reject) => {
      this.#withLeader(group, { ms: timeoutMs, signal: given, expired }, attempt).then(resolve, reject);
    });
  }

  /**
   * Proposes a command through the group's leader, wherever that is, and resolves once the leader applied it. Waits through elections. What was
   * refused for certain is sent again until `timeoutMs`; an unknown outcome is never repeated.
   */
  propose(group: number, command: Uint8Array, options: ProposeOptions = {}): Promise<Proposed> {
    const { signal, timeoutMs = DEFAULT_TIMEOUT_MS } = options;
    const isPlain = signal === undefined && Number.isFinite(timeoutMs) && timeoutMs > 0;
    if (!isPlain || this.groups.set.get(group)?.isLeader !== true) {
      return this.#proposeAnywhere({ group, command, timeoutMs }, timeoutMs, signal);
    }
    const deadline = this.#options.runtime.now() + timeoutMs;
    return new Promise((resolve) => this.#local.submit({ group, command, timeoutMs, deadline, resolve }));
  }

  async #notApplied(proposal: LocalProposal, error: FlotillaError | undefined): Promise<Proposed> {
    if (error === undefined) throw unanswered(proposal.group, proposal.timeoutMs);
    if (!isRefusedForNow(error)) throw error;
    return await this.#proposeAnywhere(proposal, Math.max(0, proposal.deadline - this.#options.runtime.now()));
  }

  /** @param ms The part of the timeout that is left. */
  #proposeAnywhere(
    { group, command, timeoutMs }: Pick<LocalProposal, 'group' | 'command' | 'timeoutMs'>,
    ms: number,
    given?: AbortSignal,
  ): Promise<Proposed> {
    let isSent = false;
    const expired = (): Error => (isSent ? unanswered(group, timeoutMs) : this.#noLeader('propose', group, timeoutMs));
    return this.#withLeader(group, { ms, signal: given, expired }, async (leader, signal) => {
      isSent = true;
      try {
        return await this.#proposeAt(leader, group, command, timeoutMs, signal);
      } catch (error) {
        isSent = !isRefusedForNow(error);
        throw error;
      }
    });
  }

  /** Runs `attempt` when a leader is known, and again after each refusal that another attempt may not meet. */
  #withLeader<T>(
    group: number,
    deadline: Deadline,
    attempt: (leader: number, signal: AbortSignal) => Promise<T>,
  ): Promise<T> {
    const { runtime } = this.#options;
    return withDeadline(runtime, deadline, async (signal) => {
      for (;;) {
        const leader = await this.#leaders.wait(group, signal);
        try {
          return await attempt(leader, signal);
        } catch (error) {
          if (!isRefusedForNow(error)) throw error;
        }
        await delay(runtime, RETRY_MS, signal);
      }
    });
  }

  #noLeader(operation: string, group: number, ms: number): FlotillaError<'Timeout'> {
    const missing = this.#links.report().filter(({ connected }) => !connected);
    const why = missing.map(({ node, error }) => `. Member ${node} is not connected: ${error ?? 'no answer yet'}`);
    const outcome = operation === 'propose' ? '; the proposal was not applied' : '';
    return new FlotillaError('Timeout', {
      message: `group ${group} had no reachable leader for ${ms} ms${outcome}${why.slice(0, MISSING_SHOWN_MAX).join('')}`,
      details: { operation, ms },
      outcome: 'definite',
    });
  }

  #proposeAt(
    leader: number,
    group: number,
    command: Uint8Array,
    timeoutMs: number,
    signal: AbortSignal,
  ): Promise<Proposed> {
    if (leader === this.#options.id) return this.groups.proposeToGroup(group, command, { signal });
    return this.#requests.call(leader, PROPOSE_TO_GROUP, { group, command }, { timeoutMs, signal, group });
  }

  /** Fails what waits with Shutdown, waits for the write in flight and closes all connections. Idempotent. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    this.#leaders.close();
    this.#local.stop();
    this.#liveness?.stop();
    await this.#data.stop();
    await this.#links.close();
  }
}

/** Whether another attempt may succeed, and this one certainly did nothing. */
function isRefusedForNow(error: unknown): boolean {
  if (!isFlotillaError(error) || error.outcome !== 'definite') return false;
  return ['NotLeader', 'NotReady', 'Unreachable', 'ProposalDropped'].includes(error.code);
}

function unanswered(group: number, ms: number): FlotillaError<'Timeout'> {
  return new FlotillaError('Timeout', {
    message: `group ${group} did not answer a proposal within ${ms} ms; it may still be applied`,
    details: { operation: 'propose', ms },
    outcome: 'unknown',
  });
}

function memberInfo(id: number, address: string | undefined): NodeInfo | undefined {
  if (address === undefined) return undefined;
  return {
    id,
    name: undefined,
    addresses: [address],
    state: 'active',
    incarnation: NO_INCARNATION,
    voter: true,
    versions: WIRE_VERSIONS,
    spkiPins: [],
  };
}

function given<K extends string, V>(key: K, value: V | undefined): Partial<Record<K, V>> {
  return value === undefined ? {} : ({ [key]: value } as Record<K, V>);
}

function noClients(): FlotillaError<'UnexpectedResponse'> {
  return new FlotillaError('UnexpectedResponse', {
    message: 'this node serves Raft groups only, not clients',
    details: { from: 'raft node' },
  });
}
