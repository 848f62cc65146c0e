import { type StoredPair, toOneByteString } from '@flotilla/protocol/internal';
import { recordIn, tenantOfStoredKey, type TenantRecord } from '@flotilla/tenants/internal';

/** A tenant whose record is among the pairs of a group. */
export interface ListedTenant {
  /** Its qualified key. */
  readonly key: string;
  /** The stored key of its record, as a one-byte string. */
  readonly stored: string;
  readonly record: TenantRecord;
}

export function tenantOfPair(pair: StoredPair): ListedTenant | undefined {
  const record = recordIn(pair.value);
  if (record === undefined) return undefined;
  const stored = toOneByteString(pair.key);
  const key = tenantOfStoredKey(stored);
  return key === undefined ? undefined : { key, stored, record };
}
