import { STEP_PAGES } from '../healing/file-reading.js';

/** The copies of so many small tenants are on their way together. */
const BATCH_MAX = 8;

/**
 * Groups the tenants that a backup copies together, in their order. A member serves 64 copies at once. A tenant above
 * 512 KiB occupies one slot until it is copied, so a backup takes those one at a time.
 */
export function* batchesOfCopies<Tenant extends { readonly pages: number }>(
  tenants: readonly Tenant[],
): Generator<Tenant[], void, undefined> {
  let small: Tenant[] = [];
  for (const tenant of tenants) {
    const isLarge = tenant.pages > STEP_PAGES;
    if (small.length === BATCH_MAX || (isLarge && small.length > 0)) {
      yield small;
      small = [];
    }
    if (isLarge) yield [tenant];
    else small.push(tenant);
  }
  if (small.length > 0) yield small;
}
