import { FlotillaError } from '@flotilla/errors';
import { invalidArgument } from '@flotilla/errors/internal';
import type { BackupPart } from '@flotilla/kv/internal/backup';
import { TIMER_PREFIX } from '@flotilla/machine-format/internal';
import { toOneByteString } from '@flotilla/protocol/internal';
import { noteChecksums } from '../files/received-file.js';
import { PAGE_BYTES, PageChecksums } from '../format/page-sums.js';
import { tenantName } from '../format/tenant-errors.js';
import { decodeRecord, storedKeyOfTenant } from '../format/tenant-record.js';

/** Where the pages of a tenant go. */
export interface PageTarget {
  write(position: number, bytes: Uint8Array): Promise<void>;
  resize(size: number): Promise<void>;
}

/**
 * Writes the file of one tenant, and resolves to the ids of its timers. It reads the whole backup, since a later part
 * may replace an earlier one. Rejects with InvalidArgument if the backup lacks the tenant, and with StorageCorrupt.
 *
 * @param name That of the backup, for errors
 */
export async function extractTenant(
  parts: AsyncIterable<BackupPart>,
  name: string,
  key: string,
  target: PageTarget,
): Promise<readonly string[]> {
  const timerPrefix = storedKeyOfTenant(key) + TIMER_PREFIX;
  let timers: string[] = [];
  let state: 'missing' | 'begun' | 'whole' | 'damaged' = 'missing';
  let [group, ownGroup, checksums] = [0, -1, new PageChecksums()];
  for await (const part of parts) {
    if (part.kind === 'group') ({ group } = part);
    if (part.kind === 'head' || (part.kind === 'group' && group === ownGroup)) [state, timers] = ['missing', []];
    for (const pair of part.kind === 'pairs' ? part.pairs : []) {
      const stored = toOneByteString(pair.key);
      if (!stored.startsWith(timerPrefix)) continue;
      timers.push(stored.slice(timerPrefix.length));
      ownGroup = group;
    }
    if (part.kind !== 'tenant') continue;
    const { block } = part;
    if ((block.kind === 'begin' || block.kind === 'damaged') && block.key === key) {
      [state, ownGroup, checksums] = [block.kind === 'begin' ? 'begun' : 'damaged', group, new PageChecksums()];
      await target.resize(0);
    } else if (state !== 'begun') continue;
    else if (block.kind === 'pages') {
      noteChecksums(checksums, block);
      await target.write((block.page - 1) * PAGE_BYTES, block.bytes);
    } else if (block.kind === 'end') {
      const { pages, sum } = decodeRecord(block.record);
      state = checksums.sum(pages) === sum ? 'whole' : 'damaged';
      await target.resize(pages * PAGE_BYTES);
    } else state = 'missing';
  }
  if (state === 'whole') return timers;
  if (state !== 'damaged') throw invalidArgument('key', `${tenantName(key)} is not in the backup ${name}`);
  const reason = `it has no good copy of ${tenantName(key)}`;
  throw new FlotillaError('StorageCorrupt', {
    message: `the backup ${name} cannot be used: ${reason}. Use another one`,
    details: { path: name, offset: 0, reason },
  });
}
