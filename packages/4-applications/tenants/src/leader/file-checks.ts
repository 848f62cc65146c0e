// If a command read a damaged page, its change would carry the damage to all replicas. So a leader checks a file
// before it first uses it, and replaces one that is damaged. The runner checks a small file whenever it opens it.
import { invariant, isFlotillaError } from '@flotilla/errors';
import { turn } from '@flotilla/runtime';
import { SMALL_PAGES_MAX } from '../format/page-sums.js';
import { isLockedTenant } from '../format/tenant-errors.js';
import { renewFile } from '../healing/file-replacement.js';
import type { Mending } from '../healing/mending.js';
import type { TenantReplica } from '../replica/tenant-replica.js';
import type { TenantMember } from '../tenant-member.js';
import { changedMeanwhile, isUnchanged, type PreparedTenant } from './prepared-tenant.js';
import type { Run } from './runner.js';

/** The first call of a tenant waits until its file is checked, if that takes about a second or less. */
const AWAITED_CHECK_PAGES_MAX = 65_536;

/** Starts runs only on files that are neither damaged nor locked. */
export class FileChecks {
  readonly #member: TenantMember;
  readonly #mending: Mending;
  /** The large tenants that this member has used. */
  readonly #used = new WeakMap<TenantReplica, Set<string>>();
  /** The paths of the files that an abandoned thread may still have locked. */
  readonly #locked = new Set<string>();

  constructor(member: TenantMember, mending: Mending) {
    this.#member = member;
    this.#mending = mending;
  }

  /** If the runner finds damage, the file is checked and mended, and it runs once more. */
  async run(tenant: PreparedTenant, run: () => Promise<Run>): Promise<Run> {
    const { key, replica } = tenant;
    this.#checkAtFirstUse(tenant);
    for (let mayRepeat = true; ; mayRepeat = false) {
      if (replica.files.isDoubted(key)) await this.#mending.mend(replica, key);
      if (this.#locked.size > 0) await this.#unlock(tenant);
      if (!isUnchanged(tenant)) throw changedMeanwhile();
      const isReadable = replica.isCaughtUp && !replica.large.isUnfinished(key);
      invariant(isReadable, 'a run reads only a file that matches its record');
      try {
        return await run();
      } catch (error) {
        if (!isUnchanged(tenant)) throw changedMeanwhile();
        const isOfFile = isFlotillaError(error, 'StorageCorrupt') || isFlotillaError(error, 'StorageFailed');
        if (!isOfFile || !mayRepeat) throw error;
        if (isLockedTenant(error)) this.noteLocked(replica.files.pathsOf(key).file);
        else replica.files.doubt(key);
      }
    }
  }

  noteLocked(path: string): void {
    this.#locked.add(path);
  }

  /** SQLite locks a file and not its name, so an equal file under that name is free. */
  async #unlock({ replica, key, record }: PreparedTenant): Promise<void> {
    const { file } = replica.files.pathsOf(key);
    if (this.#locked.has(file) && record !== undefined) await renewFile(this.#member, replica, key);
    this.#locked.delete(file);
  }

  #checkAtFirstUse({ replica, key, record }: PreparedTenant): void {
    if (record === undefined || record.pages <= SMALL_PAGES_MAX) return;
    const used = this.#used.get(replica) ?? new Set();
    if (used.has(key)) return;
    this.#used.set(replica, used.add(key));
    if (record.pages <= AWAITED_CHECK_PAGES_MAX) replica.files.doubt(key);
    // It is checked beside its first calls. After a failure, the next pass over all files does it.
    else void Promise.allSettled([this.#mending.check(replica, key, () => turn(this.#member.runtime))]);
  }
}
