import { DiskStates } from './disk-states.js';
import { type SnapshotContext, SnapshotFiles } from './snapshot-files.js';
import { SnapshotInstaller } from './snapshot-installer.js';
import { SnapshotReceiver } from './snapshot-receiver.js';
import { SnapshotSender } from './snapshot-sender.js';
import { SnapshotTaker } from './snapshot-taker.js';
import { TransferRoom } from './transfer-room.js';

/** The sizes of a replica's newest snapshot, and of the part of another that has arrived, in bytes. */
export interface SnapshotSizes {
  readonly stored: number;
  readonly received: number;
  /** The part that is written of one that is being taken for a peer. */
  readonly prepared: number;
  /** Why the last one has found no space on this node. */
  readonly shortage: string | undefined;
}

/**
 * The snapshots of a node: stored in `files`, taken by `taker`, and moved between nodes by `sender` and `installer`.
 */
export class Snapshots {
  readonly context: SnapshotContext;
  readonly files: SnapshotFiles;
  readonly disk: DiskStates;
  readonly room: TransferRoom;
  readonly taker: SnapshotTaker;
  readonly sender: SnapshotSender;
  readonly installer: SnapshotInstaller;
  readonly #receiver: SnapshotReceiver;

  constructor(context: SnapshotContext) {
    this.context = context;
    this.files = new SnapshotFiles(context, (group) => this.sender.oldestSending(group));
    this.disk = new DiskStates(context);
    this.sender = new SnapshotSender(context, this.files, () => this.taker);
    this.room = new TransferRoom(
      context,
      (group) => this.#receiver.isReceiving(group) || context.groups.set.get(group)?.delivery.isInstalling === true,
    );
    this.taker = new SnapshotTaker(context, this.files, this.sender, this.disk, this.room);
    this.#receiver = new SnapshotReceiver(context, this.room);
    this.installer = new SnapshotInstaller(context, this.files, this.#receiver, this.disk);
  }

  sizesOf(group: number): SnapshotSizes {
    const written = this.files.writtenBytes(group);
    return {
      stored: this.files.newest.get(group)?.size ?? 0,
      received: this.#receiver.receivedBytes(group),
      prepared: written > 0 && this.sender.isSending(group) ? written : 0,
      shortage: this.room.shortageOf(group),
    };
  }

  /** Aborts the transfers of a group, in both directions. */
  abortTransfers(group: number): void {
    this.sender.drop(group);
    this.#receiver.drop(group);
    this.room.forgetShortage(group);
  }

  /** Aborts the transfers of a group, then removes all its snapshots, and its state on disk. */
  async drop(group: number): Promise<void> {
    this.abortTransfers(group);
    await this.files.exclusive.run(group, () => this.files.removeAll(group));
    await this.disk.remove(group);
  }

  /** Aborts all snapshot work. Resolves when no write is in flight. */
  async stop(): Promise<void> {
    this.taker.stop();
    this.#receiver.stop();
    await Promise.all([this.sender.stop(), this.files.stop()]);
    await this.disk.stop();
  }
}
