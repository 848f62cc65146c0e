import { linkKey } from '@flotilla/console/run/cluster-state';
import type { MessageKind, ReplicaFacts, Role, RunEvent } from '@flotilla/console/run/run-event';
import type { LinkState } from '@flotilla/console/run/run-plan';
import { type Message, MessageType, Role as CoreRole, type TraceEvent, TraceKind } from '@flotilla/raft-core';
import type { Observation, ObservedReplica, Observer } from '@flotilla/simulator';
import { ObservedCluster } from '@flotilla/simulator/internal';
import { loggedEntry } from './describe-command.js';

const ROLES: Readonly<Record<CoreRole, Role>> = {
  [CoreRole.Follower]: 'follower',
  [CoreRole.Candidate]: 'candidate',
  [CoreRole.Leader]: 'leader',
  [CoreRole.PreCandidate]: 'pre-candidate',
};

const KINDS: Readonly<Partial<Record<MessageType, MessageKind>>> = {
  [MessageType.App]: 'append',
  [MessageType.AppResp]: 'append-reply',
  [MessageType.Vote]: 'vote',
  [MessageType.VoteResp]: 'vote-reply',
  [MessageType.PreVote]: 'pre-vote',
  [MessageType.PreVoteResp]: 'pre-vote-reply',
  [MessageType.Heartbeat]: 'heartbeat',
  [MessageType.HeartbeatResp]: 'heartbeat-reply',
  [MessageType.Snap]: 'snapshot',
  [MessageType.TimeoutNow]: 'hand-over',
};

/** The kinds of heartbeats that carry the context of a read. */
const READ_KINDS: typeof KINDS = {
  [MessageType.Heartbeat]: 'read-check',
  [MessageType.HeartbeatResp]: 'read-check-reply',
};

/** A message in flight between two servers. */
interface Carried {
  readonly from: string;
  readonly to: string;
  readonly group: number;
  readonly message: Message;
}

/** A message that was sent and has not arrived. */
interface Pending extends Carried {
  readonly id: number;
  readonly sentMs: number;
}

/**
 * Maximum number of arrivals kept before their sends are reported. The workers of a live cluster report independently.
 */
const EARLY_MAX = 100;

/** A message that has not arrived by then never will: a slow link takes less (ms). */
const LOST_AFTER_MS = 300;

/**
 * Turns observations of the simulator into events of a run. Group 0 is left out: it holds the cluster's own metadata.
 * Says nothing until `begin`, and then first what there is.
 */
export class RunRecorder implements Observer {
  readonly #emit: (event: RunEvent) => void;
  readonly #now: () => number;
  readonly #nameInTopology: (nodeId: number) => string | undefined;
  readonly #stallMs: number;
  readonly #showsReads: boolean;
  readonly #observed = new ObservedCluster();
  /** Names of computers by the ids that their nodes have, or had. */
  readonly #names = new Map<number, string>();
  /** Groups whose members were reported. */
  readonly #announced = new Set<number>();
  readonly #cut = new Set<string>();
  #pending: Pending[] = [];
  readonly #early: Carried[] = [];
  #messages = 0;
  #begun = false;

  constructor(options: {
    /** Virtual ms since the run began. */
    readonly now: () => number;
    readonly emit: (event: RunEvent) => void;
    /** The name that the cluster knows for a node that has not said anything yet. */
    readonly nameInTopology: (nodeId: number) => string | undefined;
    /** How long a busy computer may delay a server (ms). Default 0, as in virtual time. */
    readonly stallMs?: number;
    /** Whether heartbeats that confirm a read are told apart from the others. */
    readonly showsReads?: boolean;
  }) {
    this.#showsReads = options.showsReads ?? false;
    this.#stallMs = options.stallMs ?? 0;
    this.#now = options.now;
    this.#emit = options.emit;
    this.#nameInTopology = options.nameInTopology;
  }

  /** Tells the state as it is, and from now on everything that happens. */
  begin(): void {
    this.#begun = true;
    for (const computer of this.#observed.computers.values()) {
      this.#process(computer.name, computer.isUp ? 'up' : 'down');
      for (const replica of computer.replicas.values()) if (replica.group.id > 0) this.#recordReplica(replica);
    }
    for (const { id } of this.#observed.groups.values()) this.#members(id);
  }

  /** Takes in what happened. */
  observe(observation: Observation): void {
    this.#observed.observe(observation);
    if ('replica' in observation) this.#names.set(observation.replica.nodeId, observation.replica.node);
    switch (observation.kind) {
      case 'node-started':
        return this.#process(observation.node, 'up');
      case 'node-ended':
        return this.#ended(observation.node, observation.how === 'wiped');
      default:
    }
    if (!('replica' in observation) || observation.replica.group === 0) return;
    const { node, group } = observation.replica;
    if (observation.kind === 'trace') this.#traced(node, group, observation.event);
    else if (observation.kind === 'message-leaves') this.#sent(node, group, observation.message);
    else if (observation.kind === 'conf-change') this.#members(group);
    else if (observation.kind === 'group-dropped') this.#event({ kind: 'closed', node, group });
  }

  /** A link changed. What a cut link carries is lost. */
  link(a: string, b: string, state: LinkState): void {
    if (state === 'cut') this.#cut.add(linkKey(a, b));
    else this.#cut.delete(linkKey(a, b));
    this.#event({ kind: 'link', a, b, state });
    this.#early.length = 0;
    if (state === 'cut') this.#lose(({ from, to }) => linkKey(from, to) === linkKey(a, b));
  }

  /** A process was paused or resumed. */
  paused(node: string, isPaused: boolean): void {
    this.#process(node, isPaused ? 'paused' : 'up');
  }

  #event(event: DistributiveOmit<RunEvent, 'atMs'>): void {
    // Messages in flight at the start are recorded, so that their arrivals are not matched with later sends.
    if (this.#begun) this.#emit({ atMs: this.#now(), ...event } as RunEvent);
  }

  #process(node: string, state: 'up' | 'down' | 'paused'): void {
    this.#event({ kind: 'process', node, nodeId: this.#observed.computers.get(node)?.nodeId ?? 0, state });
  }

  #ended(node: string, isWiped: boolean): void {
    this.#process(node, 'down');
    this.#early.length = 0;
    this.#lose(({ to }) => to === node);
    if (!isWiped) return;
    // No node of this cluster is left, and the next cluster reuses its ids.
    if ([...this.#observed.computers.values()].every(({ nodeId }) => nodeId === 0)) this.#names.clear();
    for (const { id } of this.#observed.groups.values()) if (id > 0) this.#event({ kind: 'closed', node, group: id });
  }

  #traced(node: string, group: number, event: TraceEvent): void {
    const replica = this.#observed.subject;
    if (replica === undefined) return;
    switch (event.kind) {
      case TraceKind.NodeStarted:
        // The child of a split begins with its members, and never applies a change that names them.
        if (!this.#announced.has(group)) this.#members(group);
        return this.#recordReplica(replica);
      case TraceKind.RoleChanged:
      case TraceKind.VoteCast:
        return this.#event({ kind: 'replica', node, group, facts: this.#facts(replica) });
      case TraceKind.ConfigurationSwitched:
        // A replica that begins tells its configuration, which may be older than what others have applied.
        if (replica.group.configuration === undefined) this.#members(group);
        return;
      case TraceKind.CommitAdvanced:
        return this.#event({ kind: 'replica', node, group, facts: { commit: event.commit } });
      case TraceKind.EntriesAppended:
        return this.#log(replica, event.firstIndex);
      case TraceKind.LogRestored:
      case TraceKind.SnapshotRestored:
      case TraceKind.SnapshotRestoreStarted:
        return this.#recordReplica(replica);
      case TraceKind.MessageSent:
        // Snapshots travel as streams, and are not among the messages that leave.
        if (event.message.type === MessageType.Snap) this.#sent(node, group, event.message);
        return;
      case TraceKind.MessageReceived:
        return this.#received(node, group, event.message);
      default:
    }
  }

  #facts({ role, term, vote, commit }: ObservedReplica): ReplicaFacts {
    return { role: ROLES[role], term, vote: vote === 0 ? '' : this.#nameOf(vote), commit };
  }

  #recordReplica(replica: ObservedReplica): void {
    const { computer, group } = replica;
    this.#event({ kind: 'replica', node: computer.name, group: group.id, facts: this.#facts(replica) });
    this.#log(replica, replica.log.firstIndex);
  }

  #log({ computer, group, log }: ObservedReplica, from: number): void {
    const entries = log.entries.slice(Math.max(0, from - log.firstIndex));
    this.#event({
      kind: 'log',
      node: computer.name,
      group: group.id,
      first: log.firstIndex,
      from,
      entries: entries.map((entry) => loggedEntry(entry, (id) => this.#memberName(id))),
    });
  }

  #members(id: number): void {
    const group = this.#observed.groups.get(id);
    const configuration = group?.configuration ?? [...(group?.replicas.values() ?? [])][0]?.configuration;
    if (id === 0 || configuration === undefined) return;
    if (configuration.voters.length > 0) this.#announced.add(id);
    const names = (ids: readonly number[]): string[] => ids.map((nodeId) => this.#memberName(nodeId));
    const voters = [...new Set([...configuration.voters, ...configuration.votersOutgoing])];
    this.#event({ kind: 'members', group: id, voters: names(voters), learners: names(configuration.learners) });
  }

  #sent(from: string, group: number, message: Message): void {
    const to = this.#names.get(message.to);
    if (to === undefined || to === from) return;
    const id = ++this.#messages;
    const { type, term, index, logTerm, commit, reject, entries, context } = message;
    const readKind = this.#showsReads && context > 0 && !reject ? READ_KINDS[type] : undefined;
    this.#event({
      kind: 'sent',
      message: {
        id,
        from,
        to,
        group,
        kind: readKind ?? KINDS[type] ?? 'other',
        term,
        index,
        logTerm,
        commit,
        refused: reject,
        entries: entries.map((entry) => loggedEntry(entry, (nodeId) => this.#memberName(nodeId))),
      },
    });
    const isUp = this.#observed.computers.get(to)?.isUp === true;
    if (!isUp || this.#cut.has(linkKey(from, to))) return this.#event({ kind: 'lost', message: id });
    if (isAboutRest(message)) return this.#event({ kind: 'received', message: id });
    const sentMs = this.#now();
    const carried: Carried = { from, to, group, message };
    const early = this.#early.findIndex((arrived) => isSame(arrived, carried));
    if (early >= 0) {
      this.#early.splice(early, 1);
      return this.#event({ kind: 'received', message: id });
    }
    this.#pending.push({ ...carried, id, sentMs });
    // A server that has no replica of the group yet drops the message silently.
    this.#lose((pending) => pending.sentMs < sentMs - LOST_AFTER_MS - this.#stallMs);
  }

  /** Connections keep the order, so an arrival belongs to the oldest matching send. */
  #received(to: string, group: number, message: Message): void {
    const from = this.#names.get(message.from);
    if (from === undefined || from === to) return;
    const carried: Carried = { from, to, group, message };
    const matches = (sent: Pending): boolean => isSame(sent, carried);
    // A node that has just started drops pre-votes unseen, and the candidate repeats them unchanged.
    const at =
      message.type === MessageType.PreVote ? this.#pending.findLastIndex(matches) : this.#pending.findIndex(matches);
    const [sent] = at < 0 ? [] : this.#pending.splice(at, 1);
    if (sent !== undefined) {
      // A much earlier message on this link is lost, however slow the receiver is.
      this.#lose((each) => each.from === from && each.to === to && each.sentMs < sent.sentMs - LOST_AFTER_MS);
      return this.#event({ kind: 'received', message: sent.id });
    }
    this.#early.push(carried);
    if (this.#early.length > EARLY_MAX) this.#early.shift();
  }

  #lose(isLost: (pending: Pending) => boolean): void {
    for (const { id } of this.#pending.filter(isLost)) this.#event({ kind: 'lost', message: id });
    this.#pending = this.#pending.filter((pending) => !isLost(pending));
  }

  #nameOf(nodeId: number): string {
    return this.#names.get(nodeId) ?? this.#nameInTopology(nodeId) ?? `node ${nodeId}`;
  }

  /** A computer that lost its disk has been two members: the younger one has the higher id. */
  #memberName(nodeId: number): string {
    const name = this.#nameOf(nodeId);
    const isOld = [...this.#names].some(([id, other]) => id > nodeId && other === name);
    return isOld ? `old ${name}` : name;
  }
}

type DistributiveOmit<T, K extends PropertyKey> = T extends unknown ? Omit<T, K> : never;

/**
 * By marked heartbeats an idle group agrees to stop its clocks. The host takes them, so that no core tells of their
 * arrival.
 */
function isAboutRest({ type, reject }: Message): boolean {
  return reject && (type === MessageType.Heartbeat || type === MessageType.HeartbeatResp);
}

function isSame(one: Carried, other: Carried): boolean {
  if (one.from !== other.from || one.to !== other.to || one.group !== other.group) return false;
  const [a, b] = [one.message, other.message];
  return (
    a.type === b.type &&
    a.term === b.term &&
    a.index === b.index &&
    a.commit === b.commit &&
    a.reject === b.reject &&
    a.context === b.context &&
    a.entries.length === b.entries.length
  );
}
