import { FlotillaError, invalidArgument } from '@flotilla/errors/internal';
import type { BackupPart } from '@flotilla/kv/internal/backup';
import type { Put } from '@flotilla/machine/internal';
import { keyWithSuffix, MAILBOX } from '@flotilla/machine-format/internal';
import { type StoredPair, toOneByteString } from '@flotilla/protocol/internal';
import { noteChecksums } from '../files/received-file.js';
import { PAGE_BYTES, PageChecksums } from '../format/page-sums.js';
import { tenantName } from '../format/tenant-errors.js';
import { decodeRecord, storedKeyOfTenant, type TenantRecord } from '../format/tenant-record.js';
import { type BackupContents, keptParts } from './backup-contents.js';

/** Where the pages of a tenant go. */
export interface PageTarget {
  write(position: number, bytes: Uint8Array): Promise<void>;
  resize(size: number): Promise<void>;
}

/** What a backup has of a tenant beside its file. */
export interface ExtractedTenant {
  /** When the backup was begun, in ms since 1970. */
  readonly backupAtMs: number;
  /** The cluster of which it is a backup. */
  readonly clusterId: string;
  /** Its timers and its mailbox. */
  readonly keys: readonly Put[];
  readonly record: TenantRecord;
}

/** A tenant whose copy has ended in a backup. */
interface FoundTenant {
  readonly kind: 'tenant';
  readonly key: string;
  readonly group: number;
  /** See `TenantRecord`. Undefined if no member had a good copy. */
  readonly version: number | undefined;
  /** Undefined if the copy is damaged. */
  readonly tenant: ExtractedTenant | undefined;
}

/** All that was found before is void: all of it, or that of one group. */
type Discard = { readonly kind: 'discard'; readonly group: number | undefined };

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
  let last: FoundTenant | undefined;
  const targetFor = async (): Promise<PageTarget> => {
    last = undefined;
    return target;
  };
  for await (const found of foundTenants(parts, [key], targetFor)) {
    if (found.kind !== 'discard') last = found;
    else if (found.group === undefined || found.group === last?.group) last = undefined;
  }
  if (last === undefined) throw notInBackup(name, key);
  if (last.tenant === undefined) throw noGoodCopy(name, key);
  return last.tenant;
}

/**
 * Writes the files of many tenants in one pass, and gives each when it is written. `tenant` is undefined if its copy is
 * damaged.
 *
 * @param targetFor Called before the pages of each copy
 */
export async function* extractTenants(
  parts: AsyncIterable<BackupPart>,
  contents: BackupContents,
  keys: readonly string[],
  targetFor: (key: string) => Promise<PageTarget>,
): AsyncGenerator<{ readonly key: string; readonly tenant: ExtractedTenant | undefined }, void, undefined> {
  const left = new Set(keys);
  for await (const found of foundTenants(keptParts(parts, contents), keys, targetFor)) {
    if (found.kind === 'discard') continue;
    const { key, version, tenant } = found;
    if (version !== contents.tenants.get(key)?.version || !left.delete(key)) continue;
    yield { key, tenant: tenant && { ...tenant, backupAtMs: contents.head.time, clusterId: contents.head.clusterId } };
    if (left.size === 0) return;
  }
}

async function* foundTenants(
  parts: AsyncIterable<BackupPart>,
  keys: readonly string[],
  targetFor: (key: string) => Promise<PageTarget>,
): AsyncGenerator<FoundTenant | Discard, void, undefined> {
  const wanted = new Set(keys);
  const work = new WorkOfTenants(keys);
  let [backupAtMs, clusterId, group] = [0, '', 0];
  let open: { readonly key: string; readonly target: PageTarget; readonly checksums: PageChecksums } | undefined;
  for await (const part of parts) {
    if (part.kind === 'pairs') {
      for (const pair of part.pairs) work.add(pair);
      continue;
    }
    if (part.kind !== 'tenant') {
      if (part.kind === 'head') ({ time: backupAtMs, clusterId } = part.head);
      else ({ group } = part);
      work.clear();
      yield { kind: 'discard', group: part.kind === 'group' ? group : undefined };
      continue;
    }
    const { block } = part;
    if (block.kind === 'pages' && open !== undefined) {
      noteChecksums(open.checksums, block);
      await open.target.write((block.page - 1) * PAGE_BYTES, block.bytes);
      continue;
    }
    if (block.kind === 'end' && open !== undefined) {
      const [{ key, target, checksums }, record] = [open, decodeRecord(block.record)];
      await target.resize(record.pages * PAGE_BYTES);
      const tenant =
        checksums.sum(record.pages) === record.sum ? { backupAtMs, clusterId, keys: work.of(key), record } : undefined;
      yield { kind: 'tenant', key, group, version: record.version, tenant };
    } else if (block.kind === 'damaged' && wanted.has(block.key)) {
      yield { kind: 'tenant', key: block.key, group, version: undefined, tenant: undefined };
    }
    open = undefined;
    if (block.kind !== 'begin' || !wanted.has(block.key)) continue;
    open = { key: block.key, target: await targetFor(block.key), checksums: new PageChecksums() };
  }
}

/** Collects the timers and the mailboxes of some tenants from the pairs of a group. */
class WorkOfTenants {
  /** By the stored key of a head or of a mailbox: the tenant, and how the suffixes there begin. */
  readonly #owners = new Map<string, readonly [key: string, start: string]>();
  readonly #puts = new Map<string, Put[]>();

  constructor(keys: readonly string[]) {
    for (const key of keys) {
      const head = storedKeyOfTenant(key);
      this.#owners.set(head, [key, '']).set(keyWithSuffix(head, MAILBOX), [key, MAILBOX]);
    }
  }

  add(pair: StoredPair): void {
    const stored = toOneByteString(pair.key);
    const end = stored.indexOf('}/') + 1;
    const [key, start] = this.#owners.get(stored.slice(0, end)) ?? [];
    if (key === undefined) return;
    const puts = this.#puts.get(key) ?? [];
    puts.push({ suffix: start + stored.slice(end), value: new Uint8Array(pair.value) });
    this.#puts.set(key, puts);
  }

  of(key: string): readonly Put[] {
    return this.#puts.get(key) ?? [];
  }

  clear(): void {
    this.#puts.clear();
  }
}

export function notInBackup(name: string, key: string): FlotillaError {
  return invalidArgument('key', `${tenantName(key)} is not in the backup ${name}`);
}

export function noGoodCopy(name: string, key: string): FlotillaError {
  const reason = `it has no good copy of ${tenantName(key)}`;
  return new FlotillaError('StorageCorrupt', {
    message: `the backup ${name} cannot be used: ${reason}. Use another one`,
    details: { path: name, offset: 0, reason },
  });
}
