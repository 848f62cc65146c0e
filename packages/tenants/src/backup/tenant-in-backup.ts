import { FlotillaError } from '@flotilla/errors';
import { invalidArgument } from '@flotilla/errors/internal';
import type { BackupPart } from '@flotilla/kv/internal/backup';
import type { Put } from '@flotilla/machine/internal';
import { keyWithSuffix, MAILBOX } from '@flotilla/machine-format/internal';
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

/** What a backup has of a tenant beside its file. */
export interface ExtractedTenant {
  /** When the backup was begun, in ms since 1970. */
  readonly backupAtMs: number;
  /** Its timers and its mailbox. */
  readonly keys: readonly Put[];
}

/**
 * Writes the file of one tenant. It reads the whole backup, since a later part may replace an earlier one. Rejects with
 * InvalidArgument if the backup lacks the tenant, and with StorageCorrupt.
 *
 * @param name That of the backup, for errors
 */
export async function extractTenant(
  parts: AsyncIterable<BackupPart>,
  name: string,
  key: string,
  target: PageTarget,
): Promise<ExtractedTenant> {
  const head = storedKeyOfTenant(key);
  const mailbox = keyWithSuffix(head, MAILBOX);
  let [keys, backupAtMs] = [[] as Put[], 0];
  let state: 'missing' | 'begun' | 'whole' | 'damaged' = 'missing';
  let [group, ownGroup, checksums] = [0, -1, new PageChecksums()];
  for await (const part of parts) {
    if (part.kind === 'group') ({ group } = part);
    if (part.kind === 'head' || (part.kind === 'group' && group === ownGroup)) [state, keys] = ['missing', []];
    if (part.kind === 'head') backupAtMs = part.head.time;
    for (const pair of part.kind === 'pairs' ? part.pairs : []) {
      const stored = toOneByteString(pair.key);
      const isInMailbox = stored.startsWith(mailbox);
      if (!isInMailbox && !stored.startsWith(`${head}/`)) continue;
      const suffix = isInMailbox ? MAILBOX + stored.slice(mailbox.length) : stored.slice(head.length);
      keys.push({ suffix, value: new Uint8Array(pair.value) });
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
  if (state === 'whole') return { backupAtMs, keys };
  if (state !== 'damaged') throw invalidArgument('key', `${tenantName(key)} is not in the backup ${name}`);
  const reason = `it has no good copy of ${tenantName(key)}`;
  throw new FlotillaError('StorageCorrupt', {
    message: `the backup ${name} cannot be used: ${reason}. Use another one`,
    details: { path: name, offset: 0, reason },
  });
}
