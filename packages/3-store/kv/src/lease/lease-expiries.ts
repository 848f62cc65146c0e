import type { LeaseExpireOperation } from '@flotilla/protocol';
import type { Lease } from './lease.js';

/** The most leases that one expiry ends, and the most keys that it deletes, unless a single lease has more. */
const EXPIRED_MAX = 1_000;

/** The commands that end these leases. */
export function expiriesOf(over: readonly Lease[]): LeaseExpireOperation[] {
  const expiries: LeaseExpireOperation[] = [];
  let leases: { readonly keyspace: number; readonly lease: number }[] = [];
  let keys = Infinity;
  for (const lease of over) {
    if (keys >= EXPIRED_MAX) {
      expiries.push({ kind: 'leaseExpire', leases: (leases = []) });
      keys = 0;
    }
    leases.push({ keyspace: lease.keyspace, lease: lease.id });
    keys += Math.max(1, lease.keys?.size ?? 0);
  }
  return expiries;
}
