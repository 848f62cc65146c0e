import {
  encodeError,
  type FlotillaError,
  isFlotillaError,
  malformedFrame,
  overloaded,
  toFlotillaError,
} from '@flotilla/errors/internal';
import type { Message, Snapshot } from '@flotilla/raft-core';
import type { StoredSnapshot } from '@flotilla/storage';
import type { IncomingStream } from '@flotilla/transport';
import {
  decodeSnapshotStreamHeader,
  encodeSnapshotStreamAnswer,
  type SnapshotStreamAnswer,
  type SnapshotStreamHeader,
} from '@flotilla/wire/internal';
import { KeyedMutex, Semaphore } from '../async/task-queues.js';
import { asError, groupNotFound, wrongLeader } from '../errors.js';
import type { Group } from '../group/group.js';
import { isOnDisk } from '../group/machine-checks.js';
import type { DiskStates } from './disk-states.js';
import type { SnapshotContext, SnapshotFiles } from './snapshot-files.js';
import type { Received, SnapshotReceiver } from './snapshot-receiver.js';

const NO_ERROR = new Uint8Array(0);
/** Smaller states are replaced without waiting for other groups. */
const LARGE_STATE_BYTES = 1_048_576;

/**
 * Installs the snapshots that leaders send to followers that lag behind the log (paper, section 7). The order:
 *
 * 1. Receive: the content is written, verified and durable before the core sees it.
 * 2. Step: the core steps the leader's MsgSnap, and accepts the snapshot or not. The leader gets its answer.
 * 3. Make durable: mark, hard state and the dropped log are one batch of the log.
 * 4. Restore: the state machine builds the new state aside and swaps it in.
 * 5. Confirm: the applied index moves to the snapshot's, and older snapshots are removed.
 */
export class SnapshotInstaller {
  readonly #context: SnapshotContext;
  readonly #files: SnapshotFiles;
  readonly #receiver: SnapshotReceiver;
  readonly #disk: DiskStates;
  readonly #slots: Semaphore;
  /**
   * The next snapshot can arrive during a restore. If the older one finished last, it would replace the newer state
   * while the applied index stays at the newer one.
   */
  readonly #restores = new KeyedMutex();
  /** A state is in memory twice while it is replaced, so large ones take turns. */
  readonly #largeRestores = new Semaphore(1);
  /** Received and not yet accepted, by group. */
  readonly #received = new Map<Group, StoredSnapshot>();
  /** The stopped replicas that wait for a snapshot, and the lowest index that is of use to each. */
  readonly #expected = new Map<Group, number>();

  constructor(context: SnapshotContext, files: SnapshotFiles, receiver: SnapshotReceiver, disk: DiskStates) {
    this.#disk = disk;
    this.#context = context;
    this.#files = files;
    this.#receiver = receiver;
    this.#slots = new Semaphore(context.options.receivesMax);
  }

  /** Takes a stream that a peer opened, and answers or aborts it. */
  receive(node: number, stream: IncomingStream): void {
    this.#answer(node, stream).then(
      (answer) => stream.answer(encodeSnapshotStreamAnswer(answer)),
      (error: unknown) => stream.abort(asError(error)),
    );
  }

  /**
   * While `ask` runs, stores a snapshot at `index` or later for a replica that has stopped. Its core sees nothing of
   * it.
   */
  async expect(stopped: Group, index: number, ask: () => Promise<void>): Promise<void> {
    this.#expected.set(stopped, index);
    await ask().finally(() => this.#expected.delete(stopped));
  }

  /** Resolves when no snapshot is being restored into the state machine of a group. */
  settled(group: number): Promise<void> {
    return this.#restores.run(group, () => Promise.resolve());
  }

  async #answer(node: number, stream: IncomingStream): Promise<SnapshotStreamAnswer> {
    const { groups, epoch, options, peers } = this.#context;
    const header = decodeSnapshotStreamHeader(stream.header);
    if (header.message.from !== node) throw wrongSender(node, header.message.from);
    epoch.observe(header.clusterEpoch);
    const group = peers.mayHear?.(node, header.group) === false ? undefined : groups.set.get(header.group);
    if (group === undefined || group.incarnation !== header.incarnation) return refused(0, notHeld(header));
    if (this.#slots.isFull) {
      return refused(group.raw.term, overloaded('snapshots being received', options.receivesMax));
    }
    return this.#slots.run(() => this.#files.exclusive.run(group.id, () => this.#store(group, header, stream)));
  }

  async #store(group: Group, header: SnapshotStreamHeader, stream: IncomingStream): Promise<SnapshotStreamAnswer> {
    const { message } = header;
    const { snapshot } = message;
    const refusal = group.refusal();
    if (snapshot !== undefined && snapshot.index >= (this.#expected.get(group) ?? Infinity)) {
      return this.#receive(group, header, snapshot, stream, () => installed(group));
    }
    if (refusal !== undefined) return refused(group.raw.term, refusal);
    if (snapshot === undefined || message.term < group.raw.term)
      return refused(group.raw.term, staleTerm(group, message));
    if (snapshot.index <= group.raw.commit) {
      // The snapshot is obsolete. The core tells the leader.
      group.step(message);
      group.wake();
      return installed(group);
    }
    return this.#receive(group, header, snapshot, stream, (stored) => this.#step(group, message, stored));
  }

  async #receive(
    group: Group,
    header: SnapshotStreamHeader,
    { index, term, confState }: Snapshot,
    stream: IncomingStream,
    complete: (stored: StoredSnapshot) => SnapshotStreamAnswer,
  ): Promise<SnapshotStreamAnswer> {
    let received: Received;
    try {
      received = await this.#receiver.receive(header, { index, term, confState }, stream);
    } catch (error) {
      // A broken stream would not tell the sender that there is nothing to resume.
      if (isFlotillaError(error, 'StorageFull')) return refused(group.raw.term, error);
      throw error;
    }
    if (received.kind === 'partial')
      return { status: 'resume', term: group.raw.term, offset: received.offset, error: NO_ERROR };
    this.#files.newest.set(group.id, received.stored);
    return complete(received.stored);
  }

  #step(group: Group, message: Message, stored: StoredSnapshot): SnapshotStreamAnswer {
    const refusal = group.refusal();
    if (refusal !== undefined) return refused(group.raw.term, refusal);
    this.#received.set(group, stored);
    const result = group.step(message);
    group.wake();
    if (result === 'ok') return installed(group);
    const reason = `the core of group ${group.id} refused the snapshot at ${stored.index}: ${result}`;
    return refused(group.raw.term, malformedFrame(result, { message: reason }));
  }

  /**
   * Call it when the core has accepted a received snapshot. Restores the state machine once this turn's batch, which
   * holds the mark, is durable.
   */
  accepted(group: Group, snapshot: Snapshot): void {
    const stored = this.#received.get(group);
    this.#received.delete(group);
    if (stored === undefined || stored.index !== snapshot.index || stored.term !== snapshot.term) {
      group.fail(new Error(`the core accepted a snapshot at ${snapshot.index}, but its content was not received`));
      return;
    }
    this.#context.appends.whenDurable({
      durable: () => void this.#restores.run(group.id, () => this.#restore(group, stored)),
      failed: () => undefined,
    });
  }

  async #restore(group: Group, stored: StoredSnapshot): Promise<void> {
    const { index, term, confState } = stored;
    const isWanted = (): boolean => group.state === 'running' && group.log.snapshotMark?.index === index;
    if (!isWanted()) return;
    try {
      const restore = (): Promise<void> => this.#files.restore(stored, group.machine, 'background');
      if (isOnDisk(group.machine)) await this.#disk.install(stored, group.machine, isWanted);
      else await ((group.machine.bytes ?? 0) < LARGE_STATE_BYTES ? restore() : this.#largeRestores.run(restore));
      group.installed({ index, term, confState });
    } catch (error) {
      group.fail(error, 'restoring a snapshot');
      return;
    }
    if (isWanted()) this.#files.pruneSoon(group, index);
  }
}

function installed({ raw }: Group): SnapshotStreamAnswer {
  return { status: 'installed', term: raw.term, offset: 0, error: NO_ERROR };
}

function refused(term: number, error: unknown): SnapshotStreamAnswer {
  return { status: 'refused', term, offset: 0, error: encodeError(toFlotillaError(error)) };
}

function wrongSender(node: number, named: number): FlotillaError<'MalformedFrame'> {
  const message = `node ${node} sent a snapshot that names node ${named} as its sender`;
  return malformedFrame('sent in the name of another node', { message });
}

function notHeld({ group, incarnation }: SnapshotStreamHeader): FlotillaError<'GroupNotFound'> {
  return groupNotFound(group, `this node holds no replica of group ${group} in incarnation ${incarnation}`);
}

function staleTerm(group: Group, { term }: Message): FlotillaError<'NotLeader'> {
  const { leader } = group.raw;
  return wrongLeader(
    { group: group.id, ...(leader === 0 ? {} : { leader }) },
    `group ${group.id} is in term ${group.raw.term} here, and the snapshot comes from a leader of term ${term}`,
  );
}
