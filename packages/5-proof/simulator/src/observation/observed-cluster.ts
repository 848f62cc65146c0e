import { type Entry, EntryType, MessageType, type TraceEvent, TraceKind } from '@flotilla/raft-core';
import type { GroupWrite, LogBatch } from '@flotilla/storage';
import { DiskImage } from './disk-image.js';
import type { Observation, ObservationOf, ReplicaId } from './observation.js';
import { ObservedGroup, ObservedComputer, ObservedReplica } from './observed-state.js';

/**
 * The cluster as reconstructed from observations: each replica's state, each disk's durable contents, and the committed
 * history. Later reports never overwrite that history, so invariants can compare them with it.
 */
export class ObservedCluster {
  /** All computers by name, in the order in which they were first seen. */
  readonly computers: Map<string, ObservedComputer> = new Map();
  /** All groups by id, in the order in which they were first seen. */
  readonly groups: Map<number, ObservedGroup> = new Map();
  /** How many observations there were. */
  observations = 0;
  /** The replica of the current observation, if it has one. */
  subject: ObservedReplica | undefined = undefined;
  /** The computer of the current observation, if it has one. */
  computer: ObservedComputer | undefined = undefined;

  observe(observation: Observation): void {
    this.observations++;
    this.subject = undefined;
    this.computer = undefined;
    switch (observation.kind) {
      case 'trace':
        return this.#traced(observation.replica, observation.event);
      case 'message-leaves':
        return this.#sent(observation);
      case 'state':
      case 'group-opened':
        this.#subject(observation.replica);
        return;
      case 'conf-change':
        return this.#reconfigured(observation);
      case 'applied':
        return this.#applied(observation);
      case 'restored':
        return this.#restored(observation.replica);
      case 'watermark':
        return this.#watermarkMoved(observation);
      case 'group-dropped':
        return this.#dropped(observation.replica);
      case 'group-stopped':
        this.#subject(observation.replica).stopped = observation.error;
        return;
      case 'append':
        return this.#submitted(observation);
      case 'durable':
        return this.#durable(observation);
      case 'recovered':
        return this.#recovered(observation);
      case 'node-started':
        return this.#started(observation);
      case 'node-ended':
        return this.#ended(observation);
      case 'polled':
        this.#computer(observation.node).figures = observation.figures;
        return;
      case 'cluster-event':
        this.#computer(observation.node);
        if (observation.event.name === 'split.begun') this.#reserved(observation.event.child);
        return;
      case 'acknowledged':
    }
  }

  /** Finds or creates a computer. */
  #computer(name: string): ObservedComputer {
    let computer = this.computers.get(name);
    if (computer === undefined) this.computers.set(name, (computer = new ObservedComputer(name)));
    this.computer = computer;
    return computer;
  }

  #group(id: number): ObservedGroup {
    let group = this.groups.get(id);
    if (group === undefined) this.groups.set(id, (group = new ObservedGroup(id)));
    return group;
  }

  #subject({ node, life, nodeId, group: id }: ReplicaId): ObservedReplica {
    const computer = this.#computer(node);
    let replica = computer.replicas.get(id);
    if (replica === undefined) {
      const group = this.#group(id);
      replica = new ObservedReplica(computer, group, life, nodeId);
      computer.replicas.set(id, replica);
      group.replicas.set(node, replica);
    }
    this.subject = replica;
    return replica;
  }

  /** A dropped leader sends a last heartbeat to wake its followers. That does not make it a replica again. */
  #sent({ replica, message }: ObservationOf<'message-leaves'>): void {
    const isHeld = this.#computer(replica.node).replicas.has(replica.group);
    if (isHeld || message.type !== MessageType.Heartbeat) this.#subject(replica);
  }

  /** A child starts from a snapshot at index 1 of term 1, which no leader of its own has committed. */
  #reserved(child: number): void {
    const group = this.#group(child);
    if (group.committed.lastIndex > 0) return;
    group.committed.extend(1, 1);
    group.foundingEntries = 1;
  }

  // The core

  #traced(id: ReplicaId, event: TraceEvent): void {
    // The core of a stopped replica is silent, so this is the core of its successor.
    if (this.#subject(id).stopped !== undefined) this.#dropped(id);
    const replica = this.#subject(id);
    switch (event.kind) {
      case TraceKind.RoleChanged:
        replica.previousTerm = replica.term;
        replica.previousVote = replica.vote;
        replica.term = event.term;
        replica.vote = event.vote;
        replica.role = event.role;
        replica.leader = event.leader;
        return;
      case TraceKind.VoteCast:
        replica.previousTerm = replica.term;
        replica.previousVote = replica.vote;
        if (event.type === MessageType.Vote) replica.vote = event.from;
        return;
      case TraceKind.LeaderForgotten:
        replica.leader = 0;
        return;
      case TraceKind.ConfigurationSwitched:
        replica.configuration = event.configuration;
        return;
      case TraceKind.EntriesAppended:
        replica.previousLastIndex = replica.log.lastIndex;
        noteFounding(replica, event.entries);
        replica.log.append(event.entries);
        register(replica, event.entries);
        return;
      case TraceKind.CommitAdvanced:
        return this.#committed(replica, event.commit);
      case TraceKind.AppliedAdvanced:
        replica.previousApplied = replica.applied;
        replica.applied = event.applied;
        return;
      case TraceKind.SnapshotRestoreStarted:
        replica.previousLastIndex = replica.log.lastIndex;
        replica.log.reset(event.snapshotIndex, event.snapshotTerm);
        replica.snapshotIndex = event.snapshotIndex;
        replica.isRestoring = true;
        return this.#committed(replica, event.snapshotIndex);
      case TraceKind.NodeStarted:
        return this.#coreStarted(replica, event);
      default:
    }
  }

  /** A core starts from its disk's contents. An invariant checks that they match. */
  #coreStarted(replica: ObservedReplica, event: Extract<TraceEvent, { kind: typeof TraceKind.NodeStarted }>): void {
    const { computer, group } = replica;
    replica.nodeId = event.id;
    replica.isStarted = true;
    computer.nodeId = event.id;
    const image = this.#imageOf(computer, group.id);
    this.#registerDisk(computer, image);
    if (event.lastIndex > 0) replica.log.copy(image.log);
    replica.log.compact(Math.min(event.firstIndex - 1, replica.log.lastIndex));
    register(replica, replica.log.entries);
    replica.snapshotIndex = event.lastIndex > 0 ? (image.snapshotMark?.index ?? 0) : 0;
    replica.previousLastIndex = replica.log.lastIndex;
    replica.term = event.term;
    replica.vote = event.vote;
    replica.applied = event.applied;
    replica.watermark = event.applied;
    replica.previousWatermark = event.applied;
    replica.machineIndex = event.applied;
    replica.commit = 0;
    this.#committed(replica, event.commit);
    replica.previousCommit = event.commit;
  }

  /** Records the first report of each commit. An invariant compares later ones with it. */
  #committed(replica: ObservedReplica, commit: number): void {
    const { committed } = replica.group;
    replica.previousCommit = replica.commit;
    replica.commit = commit;
    for (let index = committed.lastIndex + 1; index <= commit; index++) {
      committed.extend(replica.log.termAt(index), replica.term);
    }
    for (let index = replica.previousCommit + 1; index <= commit; index++) {
      committed.learn(index, replica.log.termAt(index));
    }
  }

  // The state machine

  #applied({ replica: id, commands }: ObservationOf<'applied'>): void {
    const replica = this.#subject(id);
    const last = commands[commands.length - 1];
    replica.previousMachineIndex = replica.machineIndex;
    if (last !== undefined) replica.machineIndex = last.index;
  }

  /** At startup this is called twice: before and after the core reports its position. */
  #restored(id: ReplicaId): void {
    const replica = this.#subject(id);
    replica.previousMachineIndex = replica.machineIndex;
    replica.machineIndex = replica.snapshotIndex;
    replica.isRestoring = false;
  }

  #watermarkMoved({ replica: id, index }: ObservationOf<'watermark'>): void {
    const replica = this.#subject(id);
    replica.previousWatermark = replica.watermark;
    replica.watermark = index;
  }

  #reconfigured({ replica: id, change }: ObservationOf<'conf-change'>): void {
    const { group } = this.#subject(id);
    if (change.index >= group.foundingEntries) {
      group.configurations.add({ index: change.index, configuration: change.after });
    }
  }

  #dropped(id: ReplicaId): void {
    const replica = this.#subject(id);
    replica.computer.replicas.delete(id.group);
    if (replica.group.replicas.get(id.node) === replica) replica.group.replicas.delete(id.node);
  }

  // The disk

  #imageOf(computer: ObservedComputer, group: number): DiskImage {
    let image = computer.disk.get(group);
    if (image === undefined) {
      computer.disk.set(group, (image = new DiskImage(group)));
      this.#registerDisk(computer, image);
    }
    return image;
  }

  /** Registers the image as the disk of the computer's node, replacing any earlier one. */
  #registerDisk({ nodeId }: ObservedComputer, image: DiskImage): void {
    if (nodeId === 0) return;
    const { disks } = this.#group(image.group);
    const former = disks.get(nodeId);
    if (former === image) return;
    image.former = former?.isGone === true ? former : former?.former;
    disks.set(nodeId, image);
  }

  #submitted({ node, batch, shortLogs = [] }: ObservationOf<'append' | 'durable'>): void {
    const computer = this.#computer(node);
    // A batch is submitted again after a full disk.
    if (computer.inFlight.includes(batch)) computer.inFlight = computer.inFlight.filter((other) => other !== batch);
    computer.inFlight.push(batch);
    for (const write of batch) {
      const mark = write.resetLog === true ? write.snapshotMark : undefined;
      const group = this.groups.get(write.group);
      if (mark?.index === 1 && group?.foundingEntries === 1)
        group.configurations.add({ index: 1, configuration: mark.confState });
      const replica = computer.replicas.get(write.group);
      if (replica === undefined) continue;
      if (write.snapshotMark !== undefined) {
        replica.snapshotIndex = Math.max(replica.snapshotIndex, write.snapshotMark.index);
      }
      if (write.compactTo !== undefined && !shortLogs.includes(write.group))
        replica.log.compact(Math.min(write.compactTo, replica.log.lastIndex));
    }
  }

  #durable({ node, batch }: ObservationOf<'append' | 'durable'>): void {
    const computer = this.#computer(node);
    // Writes complete in order, so all earlier ones are durable too.
    const at = computer.inFlight.indexOf(batch);
    const done: readonly LogBatch[] = at < 0 ? [batch] : computer.inFlight.splice(0, at + 1);
    for (const each of done) for (const write of each) this.#written(computer, write);
  }

  #written(computer: ObservedComputer, write: GroupWrite): void {
    if (write.removed === true) {
      const lost = computer.disk.get(write.group);
      if (lost !== undefined) lost.isGone = true;
      computer.disk.delete(write.group);
      const { removed: _removed, group: _group, ...rest } = write;
      if (Object.keys(rest).length === 0) return;
    }
    this.#imageOf(computer, write.group).apply(write);
  }

  #recovered({ node, groups }: ObservationOf<'recovered'>): void {
    const computer = this.#computer(node);
    computer.diskBefore = new Map(computer.disk);
    computer.inFlightBefore = computer.inFlight;
    computer.inFlight = [];
    computer.disk.clear();
    for (const group of groups) {
      const image = new DiskImage(group.group);
      image.recovered(group);
      computer.disk.set(group.group, image);
      this.#registerDisk(computer, image);
    }
    for (const [group, image] of computer.diskBefore) image.isGone = !computer.disk.has(group);
    if (computer.isPutBack) computer.diskBefore = new Map(computer.disk);
    computer.isPutBack = false;
  }

  // The process

  #started({ node, life }: ObservationOf<'node-started'>): void {
    const computer = this.#computer(node);
    this.#closeAll(computer);
    computer.life = life;
    computer.isUp = true;
    computer.figures = undefined;
  }

  #ended({ node, how }: ObservationOf<'node-ended'>): void {
    const computer = this.#computer(node);
    this.#closeAll(computer);
    computer.isUp = false;
    computer.ended = how;
    computer.figures = undefined;
    if (how !== 'wiped' && how !== 'put-back') return;
    for (const image of computer.disk.values()) image.isGone = true;
    computer.disk.clear();
    computer.inFlight = [];
    computer.isPutBack = how === 'put-back';
    if (how === 'wiped') computer.nodeId = 0;
  }

  #closeAll(computer: ObservedComputer): void {
    for (const replica of computer.replicas.values()) {
      if (replica.group.replicas.get(computer.name) === replica) replica.group.replicas.delete(computer.name);
    }
    computer.replicas.clear();
  }
}

/** Records entries as the reference for later observations of the same index and term. */
function register({ group, log }: ObservedReplica, entries: readonly Entry[]): void {
  for (const entry of entries) group.entries.register(entry, log.termAt(entry.index - 1));
}

function noteFounding({ group, log, term }: ObservedReplica, entries: readonly Entry[]): void {
  if (entries[0]?.index !== 1 || log.lastIndex > 0 || term !== 1) return;
  let founding = 0;
  while (entries[founding]?.type === EntryType.ConfChange && entries[founding]?.term === 1) founding++;
  if (founding === entries.length) group.foundingEntries = founding;
}
