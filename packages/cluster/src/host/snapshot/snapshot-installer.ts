import { encodeError, FlotillaError, toFlotillaError } from '@flotilla/errors';
import type { Message, Snapshot } from '@flotilla/raft-core';
import type { StoredSnapshot } from '@flotilla/storage';
import type { IncomingStream } from '@flotilla/transport';
import {
  decodeSnapshotStreamHeader,
  encodeSnapshotStreamAnswer,
  type SnapshotStreamAnswer,
  type SnapshotStreamHeader,
} from '@flotilla/wire';
import { Exclusive, Lanes } from '../async/task-queues.js';
import { overloaded } from '../errors.js';
import type { GroupSet } from '../group-set/group-set.js';
import type { Group } from '../group/group.js';
import type { AppendQueue } from '../log/append-queue.js';
import type { EpochMark } from '../peers/peer-network.js';
import type { SnapshotKeeper } from './snapshot-files.js';

/** Options for `SnapshotInstallation`. */
export interface SnapshotInstallationOptions {
  readonly groups: GroupSet;
  readonly keeper: SnapshotKeeper;
  readonly exclusive: Exclusive;
  readonly appends: AppendQueue;
  readonly epoch: EpochMark;
  /** The snapshot is in use. */
  readonly installed: (stored: StoredSnapshot) => void;
}

const NO_ERROR = new Uint8Array(0);

/**
 * Installs the snapshots that leaders send to followers that lag behind the log (paper, section 7). The order:
 *
 * 1. Receive: the content is written, verified and durable before the core hears of it.
 * 2. Step: the core steps the leader's MsgSnap, and accepts the snapshot or not. The leader gets its answer.
 * 3. Make durable: mark, hard state and the dropped log are one batch of the log.
 * 4. Restore: the state machine builds the new state aside and swaps it in.
 * 5. Confirm: the applied index moves to the snapshot's, and older snapshots are removed.
 */
export class SnapshotInstallation {
  readonly #options: SnapshotInstallationOptions;
  readonly #lanes: Lanes;
  /**
   * The next snapshot can arrive during a restore. If the older one finished last, it would replace the newer state
   * while the applied index stays at the newer one.
   */
  readonly #restores = new Exclusive();
  /** Received and not yet accepted, by group. */
  readonly #received = new Map<Group, StoredSnapshot>();

  constructor(options: SnapshotInstallationOptions) {
    this.#options = options;
    this.#lanes = new Lanes(options.keeper.options.receivesMax);
  }

  /** Takes a stream that a peer opened, and answers or aborts it. */
  receive(node: number, stream: IncomingStream): void {
    this.#answer(node, stream).then(
      (answer) => stream.answer(encodeSnapshotStreamAnswer(answer)),
      (error: unknown) => stream.abort(error instanceof Error ? error : new Error(String(error))),
    );
  }

  async #answer(node: number, stream: IncomingStream): Promise<SnapshotStreamAnswer> {
    const { groups, epoch, keeper, exclusive } = this.#options;
    const header = decodeSnapshotStreamHeader(stream.header);
    if (header.message.from !== node) throw wrongSender(node, header.message.from);
    epoch.observe(header.clusterEpoch);
    const group = groups.get(header.group);
    if (group === undefined || group.incarnation !== header.incarnation) return refused(0, notHeld(header));
    if (this.#lanes.isFull) {
      return refused(group.raw.term, overloaded('snapshots being received', keeper.options.receivesMax));
    }
    return this.#lanes.run(() => exclusive.run(group.id, () => this.#take(group, header, stream)));
  }

  async #take(group: Group, header: SnapshotStreamHeader, stream: IncomingStream): Promise<SnapshotStreamAnswer> {
    const { message } = header;
    const { snapshot } = message;
    const refusal = group.refusal();
    if (refusal !== undefined) return refused(group.raw.term, refusal);
    if (snapshot === undefined || message.term < group.raw.term) return refused(group.raw.term, behind(group, message));
    if (snapshot.index <= group.raw.commit) {
      // The snapshot is obsolete. The core tells the leader.
      group.step(message);
      group.wake();
      return { status: 'installed', term: group.raw.term, offset: 0, error: NO_ERROR };
    }
    const { index, term, confState } = snapshot;
    const received = await this.#options.keeper.receive(header, { index, term, confState }, stream);
    if (received.kind === 'complete') return this.#step(group, message, received.stored);
    return { status: 'resume', term: group.raw.term, offset: received.offset, error: NO_ERROR };
  }

  #step(group: Group, message: Message, stored: StoredSnapshot): SnapshotStreamAnswer {
    const refusal = group.refusal();
    if (refusal !== undefined) return refused(group.raw.term, refusal);
    this.#received.set(group, stored);
    const result = group.step(message);
    group.wake();
    if (result === 'ok') return { status: 'installed', term: group.raw.term, offset: 0, error: NO_ERROR };
    return refused(
      group.raw.term,
      new FlotillaError('MalformedFrame', {
        message: `the core of group ${group.id} refused the snapshot at ${stored.index}: ${result}`,
        details: { reason: result },
      }),
    );
  }

  /**
   * The core accepted a received snapshot, and this turn's batch has its mark: restores the state machine once that is
   * durable.
   */
  accepted(group: Group, snapshot: Snapshot): void {
    const stored = this.#received.get(group);
    this.#received.delete(group);
    if (stored === undefined || stored.index !== snapshot.index || stored.term !== snapshot.term) {
      group.fail(new Error(`the core accepted a snapshot at ${snapshot.index}, but its content was not received`));
      return;
    }
    this.#options.appends.whenDurable({
      durable: () => void this.#restores.run(group.id, () => this.#restore(group, stored)),
      failed: () => undefined,
    });
  }

  async #restore(group: Group, stored: StoredSnapshot): Promise<void> {
    const { keeper, installed } = this.#options;
    const { index, term, confState } = stored;
    const isWanted = (): boolean => group.state === 'running' && group.log.snapshotMark?.index === index;
    if (!isWanted()) return;
    try {
      await keeper.restore(stored, group.machine, 'background');
      group.installed({ index, term, confState });
    } catch (error) {
      group.fail(error, 'restoring a snapshot');
      return;
    }
    if (isWanted()) installed(stored);
  }
}

function refused(term: number, error: unknown): SnapshotStreamAnswer {
  return { status: 'refused', term, offset: 0, error: encodeError(toFlotillaError(error)) };
}

function wrongSender(node: number, named: number): FlotillaError<'MalformedFrame'> {
  return new FlotillaError('MalformedFrame', {
    message: `node ${node} sent a snapshot that names node ${named} as its sender`,
    details: { reason: 'sent in the name of another node' },
  });
}

function notHeld({ group, incarnation }: SnapshotStreamHeader): FlotillaError<'GroupNotFound'> {
  return new FlotillaError('GroupNotFound', {
    message: `this node holds no replica of group ${group} in incarnation ${incarnation}`,
    details: { group },
  });
}

function behind(group: Group, { term }: Message): FlotillaError<'NotLeader'> {
  const { leader } = group.raw;
  return new FlotillaError('NotLeader', {
    message: `group ${group.id} is in term ${group.raw.term} here, and the snapshot comes from a leader of term ${term}`,
    details: { group: group.id, ...(leader === 0 ? {} : { leader }) },
  });
}
