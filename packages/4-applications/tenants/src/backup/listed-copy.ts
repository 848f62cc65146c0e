import type { CopyStep } from '../format/file-pieces.js';
import { damagedTenant } from '../format/tenant-errors.js';

/**
 * Copies a tenant whose record a stale backup has read. If the tenant is missing, it was removed, or the replica has
 * crashed meanwhile and has not applied its last entries again. A backup must not take the second for the first.
 *
 * @param hasGoneBack Whether the replica is now behind the revision at which the record was read
 * @throws {FlotillaError} StorageCorrupt if the replica has forgotten the tenant
 */
export async function* listedCopy(
  key: string,
  copy: () => AsyncIterable<CopyStep>,
  hasGoneBack: () => Promise<boolean>,
): AsyncGenerator<CopyStep, void, undefined> {
  let isMissing = false;
  for await (const step of copy()) {
    isMissing = step.kind === 'missing';
    if (!isMissing) yield step;
  }
  if (!isMissing) return;
  if (await hasGoneBack()) throw damagedTenant(key, '', 'its replica has restarted without its last changes');
  // The replica may have caught up only just now.
  yield* copy();
}
