import { sum } from '@flotilla/bytes/internal';
import { FlotillaError } from '@flotilla/errors';
import { type PairCount, restoredMemory } from '@flotilla/kv/internal/backup';
import { votersAtRest } from '@flotilla/routing/internal';
import { byteSize } from '../log/byte-size.js';

/** The groups that one server is restored with, and the memory that they take there; an estimate. */
export interface Share {
  readonly groups: number[];
  memoryBytes: number;
  /** The part of `memoryBytes` that is on the heap. */
  heapBytes: number;
}

/** Options for `planShares`. */
export interface ShareOptions {
  readonly servers: number;
  readonly replicationFactor: number;
  /** Memory that the data of each server may take. */
  readonly quotaBytes: number;
}

/**
 * Spreads the replicas of the groups over the servers: the largest group first, each to the servers with the least
 * data. Labels are not known yet; the running cluster moves replicas to respect them.
 *
 * @throws QuotaExceeded if a share exceeds the quota
 */
export function planShares(
  groups: ReadonlyMap<number, PairCount & { readonly fileBytes?: number }>,
  options: ShareOptions,
): Share[] {
  const { servers, replicationFactor, quotaBytes } = options;
  const shares = Array.from({ length: servers }, (): Share => ({ groups: [], memoryBytes: 0, heapBytes: 0 }));
  const sizes = [...groups]
    .map(([group, pairs]) => {
      const { heapBytes, valueBytes } = restoredMemory(pairs);
      return { group, heapBytes, memoryBytes: heapBytes + valueBytes, fileBytes: pairs.fileBytes ?? 0 };
    })
    .sort((a, b) => b.fileBytes - a.fileBytes || b.memoryBytes - a.memoryBytes);
  const files = new Map(shares.map((share) => [share, 0]));
  const filesOf = (share: Share): number => files.get(share) ?? 0;
  for (const { group, heapBytes, memoryBytes, fileBytes } of sizes) {
    const emptiest = shares.toSorted(
      (a, b) => filesOf(a) - filesOf(b) || a.memoryBytes - b.memoryBytes || a.groups.length - b.groups.length,
    );
    for (const share of emptiest.slice(0, votersAtRest(group, servers, replicationFactor))) {
      files.set(share, filesOf(share) + fileBytes);
      share.groups.push(group);
      share.memoryBytes += memoryBytes;
      share.heapBytes += heapBytes;
    }
  }
  for (const share of shares) share.groups.sort((a, b) => a - b);
  const fullest = Math.max(...shares.map(({ memoryBytes }) => memoryBytes));
  if (fullest > quotaBytes) throw tooLarge(sizes, fullest, options);
  return shares;
}

/** @param sizes The largest group first */
function tooLarge(
  sizes: readonly { readonly group: number; readonly memoryBytes: number }[],
  used: number,
  { servers, replicationFactor, quotaBytes }: ShareOptions,
): FlotillaError<'QuotaExceeded'> {
  const total = sum(sizes, ({ memoryBytes }) => memoryBytes);
  const { group = 0, memoryBytes: largest = 0 } = sizes[0] ?? {};
  const needed = Math.max(servers + 1, Math.ceil((total * replicationFactor) / quotaBytes));
  const remedy =
    largest > quotaBytes
      ? `Group ${group} alone takes ${byteSize(largest)}, so more servers do not help`
      : `With replication factor ${replicationFactor}, name at least ${needed} servers with --servers`;
  const fullest = servers === 1 ? '' : `, ${byteSize(used)} on the fullest of ${servers} servers`;
  return new FlotillaError('QuotaExceeded', {
    message:
      `the data takes about ${byteSize(total)} of memory${fullest}, and a server may hold ${byteSize(quotaBytes)}; ` +
      `nothing was restored. ${remedy}. If the servers have more memory, give their --quota-bytes`,
    details: { quota: 'data', used, limit: quotaBytes },
  });
}
