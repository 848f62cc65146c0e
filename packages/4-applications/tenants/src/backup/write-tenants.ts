import { type GroupWithTenants, isUpkeepKey } from '@flotilla/client/internal/backup';
import { callerPartsOf } from '@flotilla/client/internal/machine';
import { isFlotillaError } from '@flotilla/errors';
import { readStoredPairs, type TenantBlock, toOneByteString } from '@flotilla/protocol/internal';
import type { CopyStep } from '../format/file-pieces.js';
import { PAGE_BYTES } from '../format/page-sums.js';
import { encodeRecord, recordIn, tenantOfStoredKey } from '../format/tenant-record.js';
import { copyOfTenant } from '../admin/admin-requests.js';
import { copyAtMoment } from './copy-at-moment.js';
import { batchesOfCopies } from './copy-batches.js';
import { listedCopy } from './listed-copy.js';

/** Copies the tenants that a group had when its records were read. Without a moment, each is as of one of its own. */
export async function* writeTenants(group: GroupWithTenants): AsyncGenerator<TenantBlock, void, undefined> {
  const tenants = group.records.flatMap((pair) => {
    const [key, record] = [tenantOfStoredKey(toOneByteString(pair.key)), recordIn(pair.value)];
    return key === undefined || record === undefined ? [] : [{ key, record, pages: record.pages }];
  });
  if (group.renewMoment !== undefined) return yield* copyAtMoment(group, tenants);
  for (const batch of batchesOfCopies(tenants)) {
    const copies = batch.map(({ key }) => blocksOf(group, key));
    try {
      const firsts = await Promise.all(copies.map((copy) => copy.next()));
      for (const [at, first] of firsts.entries()) {
        if (first.done === true) continue;
        yield first.value;
        yield* copies[at] ?? [];
      }
    } finally {
      // A tenant may have grown, and its copy then occupies a slot while it waits for its turn.
      await Promise.all(copies.map((copy) => copy.return()));
    }
  }
  if (tenants.length > 0) yield* laterPairs(group);
}

/** Without the record of its idempotency key, a command that a file has would run again after a restore. */
async function* laterPairs(group: GroupWithTenants): AsyncGenerator<TenantBlock, void, undefined> {
  const written = new Set(group.upkeepKeys.map((key) => toOneByteString(key)));
  for await (const { pairs } of group.pages()) {
    for (const { key, value, expiresAt } of readStoredPairs(pairs)) {
      if (expiresAt === undefined || !isUpkeepKey(key) || written.has(toOneByteString(key))) continue;
      written.add(toOneByteString(key));
      yield { kind: 'laterPair', key, value, expiresAt };
    }
  }
}

async function* blocksOf(group: GroupWithTenants, key: string): AsyncGenerator<TenantBlock, void, undefined> {
  const { client, signal, timeoutMs, node } = group;
  const options = { signal, timeoutMs, consistency: node === undefined ? 'linearizable' : 'stale' } as const;
  const copy = (): AsyncIterable<CopyStep> => copyOfTenant(callerPartsOf(client), key, options, node);
  let hasBegun = false;
  try {
    for await (const step of node === undefined ? copy() : listedCopy(key, copy, () => hasGoneBack(group))) {
      // If the copy begins anew, all pages come again.
      if (step.kind !== 'pieces') continue;
      if (!hasBegun) yield { kind: 'begin', key };
      hasBegun = true;
      for (const piece of step.pieces) yield { kind: 'pages', ...piece };
      if (step.record !== undefined)
        yield { kind: 'end', size: step.record.pages * PAGE_BYTES, record: encodeRecord(step.record) };
    }
  } catch (error) {
    // One tenant must not keep all others from their backup.
    if (!isFlotillaError(error, 'StorageCorrupt')) throw error;
    yield { kind: 'damaged', key };
  }
}

async function hasGoneBack({ pages, revision }: GroupWithTenants): Promise<boolean> {
  const reading = pages()[Symbol.asyncIterator]();
  const first = await reading.next();
  await reading.return?.();
  return first.done === true || first.value.revision < revision;
}
