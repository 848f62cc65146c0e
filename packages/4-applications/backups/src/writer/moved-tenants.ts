// The copy of a tenant is listed by its group, but its segments by its key alone. A parent would take a tenant that
// has left for one that was removed, and drop the segments that the child needs.
import type { MomentSource } from '@flotilla/client/internal/backup';
import { tenantOfStoredKey, vshardOfTenant } from '@flotilla/tenants/internal';
import { COPY, type CopyEntry, copyPrefix, rangePrefix } from '../format/entries.js';
import type { IndexEntries } from '../store/index-entries.js';

/** Lists each copy under the group that has its tenant at a moment. Call it before any of its groups is copied. */
export function followSplits(entries: IndexEntries, { groups, vshards }: MomentSource['layout']): void {
  const known = entries.keysByPrefix('rc');
  // Tenants leave only for new groups, and those get their first range after this step.
  if (groups.every((group) => known.has(rangePrefix(group)))) return;
  for (const group of groups) {
    for (const stored of known.get(copyPrefix(group)) ?? []) {
      const owner = vshards[vshardOfTenant(tenantOfStoredKey(stored) as string)] as number;
      if (owner === group) continue;
      entries.set(copyPrefix(owner) + stored, COPY, entries.get(copyPrefix(group) + stored, COPY) as CopyEntry);
      entries.delete(copyPrefix(group) + stored);
    }
  }
}
