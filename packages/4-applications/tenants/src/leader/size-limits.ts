import { CHUNK_LIMITS } from '../format/change-encoder.js';
import { PAGE_BYTES } from '../format/page-sums.js';
import { noSpace } from '../format/tenant-errors.js';
import type { FreeSpace } from './free-space.js';
import type { PreparedTenant } from './prepared-tenant.js';
import type { RunSpec, SizeLimit } from './runner.js';

/** What a delete may add when only the reserve of a disk is left: 4 MiB. */
const DELETE_IN_RESERVE_PAGES = 1_024;

/** How far a run may let a tenant grow, by `tenantBytesMax` and by the free space of its replicas. */
export class SizeLimits {
  readonly #space: FreeSpace;
  readonly #pagesMax: number;

  constructor(space: FreeSpace, tenantBytesMax: number) {
    this.#space = space;
    this.#pagesMax = Math.floor(tenantBytesMax / PAGE_BYTES);
  }

  of({ group, record }: PreparedTenant): SizeLimit {
    const pages = record?.pages ?? 0;
    const own: SizeLimit = { pages: this.#pagesMax, quota: 'tenant', pagesAfterDelete: 2 * this.#pagesMax };
    if (!this.#space.isFull(group)) return own;
    const growth = this.#space.mayUseReserve(group) ? DELETE_IN_RESERVE_PAGES : 0;
    const pagesAfterDelete = Math.min(pages + growth, own.pagesAfterDelete);
    return pages < own.pages ? { pages, quota: 'disk', pagesAfterDelete } : { ...own, pagesAfterDelete };
  }

  ofRun(tenant: PreparedTenant): Pick<RunSpec, 'limit' | 'growthPagesMax'> {
    return { limit: this.of(tenant), growthPagesMax: this.#space.growthPagesMax };
  }

  /** Counts the bytes by which a file grows. @throws {FlotillaError} QuotaExceeded */
  take(bytes: number, hasSpace: boolean): void {
    if (bytes <= 0) return;
    if (!hasSpace) throw noSpace('disk', bytes, 0);
    // Empty pages take far more space in the file than in the log. A large change reserves its own space.
    this.#space.logged(Math.min(bytes, CHUNK_LIMITS.pages * PAGE_BYTES));
  }
}
