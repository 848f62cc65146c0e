import {
  type ChildCopy,
  copyAtOnce,
  type CopyTarget,
  type Deletion,
  type DiskForks,
  DiskSplits,
  type StateMachine,
} from '@flotilla/cluster/internal';
import type { Split, SplitHistory } from '@flotilla/routing';
import { PAGE_BYTES } from '../format/page-sums.js';
import { vshardOfTenant } from '../format/tenant-record.js';
import type { TenantReplica } from '../replica/tenant-replica.js';
import { leftFoldersOf } from './files-of-vshards.js';
import { type AdoptFork, TenantCopy } from './tenant-copy.js';

/** What the forks need of the machines of tenants. */
export interface ForkedMachines {
  /** The parent's present replica. */
  readonly parent: () => TenantReplica;
  /** The same, or undefined while it is closed. */
  readonly opened: () => TenantReplica | undefined;
  readonly folderOf: (child: StateMachine) => string;
  readonly adopt: AdoptFork;
}

/** Splits a group of tenants. docs/internals/splits.md has the rules. */
export class TenantForks implements DiskForks {
  readonly Steps: DiskForks['Steps'] = DiskSplits;
  readonly #machines: ForkedMachines;
  /** The splits whose files are known to be gone. A start and a snapshot bring a new history. */
  #deleted: SplitHistory | undefined;

  constructor(machines: ForkedMachines) {
    this.#machines = machines;
  }

  isBusy({ vshards }: Split): boolean {
    return this.#machines.parent().large.all.some(({ key }) => vshards.includes(vshardOfTenant(key)));
  }

  bytesToCopy({ vshards }: Split): number {
    const leaving = new Set(vshards);
    let pages = 0;
    for (const [key, record] of this.#machines.parent().directory.all())
      if (leaving.has(vshardOfTenant(key))) pages += record.pages;
    return pages * PAGE_BYTES;
  }

  copy({ vshards }: Split, target: CopyTarget): ChildCopy {
    return new TenantCopy(this.#machines.parent(), vshards, target, this.#machines.adopt);
  }

  fill(child: number, machine: StateMachine, held: AsyncIterable<Uint8Array>): Promise<void> {
    const [{ splits }, folder] = [this.#machines.parent().directory.store, this.#machines.folderOf(machine)];
    return copyAtOnce(this, splits, { child, machine, folder, held, checkpoint: undefined });
  }

  get hasLeftovers(): boolean {
    const replica = this.#machines.opened();
    if (replica === undefined) return false;
    const { splits } = replica.directory.store;
    if (splits === this.#deleted) return false;
    if (leftFoldersOf(replica.files, splits).length > 0) return true;
    this.#deleted = splits;
    return false;
  }

  async deleteLeftovers(deletion: Deletion): Promise<void> {
    const replica = this.#machines.parent();
    const folders = leftFoldersOf(replica.files, replica.directory.store.splits);
    // The log has their pages too, and the removal of a tenant from the child would not reach those.
    replica.removedAt = deletion.index;
    // A replay from an earlier checkpoint would need the files.
    await deletion.checkpoint();
    for (const { path } of folders) {
      // Closing all connections at the fork would hold up the calls of the tenants that stay.
      await deletion.step(() => replica.releaseFolder(path));
      await replica.files.disk.removeFolder(path);
    }
    await replica.files.disk.sync([replica.files.folder]);
  }
}
