import { invariant } from '@flotilla/errors';
import type { BackupPart } from '@flotilla/kv/internal/backup';
import { type BackupHead, toOneByteString } from '@flotilla/protocol/internal';
import { decodeRecord, recordIn, tenantOfStoredKey, type TenantRecord } from '../format/tenant-record.js';

/** What a first pass over a backup finds. */
export interface BackupContents {
  readonly head: BackupHead;
  /** By qualified key. The record is undefined if the backup has no good copy of the tenant. */
  readonly tenants: ReadonlyMap<string, TenantRecord | undefined>;
  /** A streamed backup may begin a group anew. These are the beginnings that count, numbered from 0. */
  readonly keptStarts: ReadonlySet<number>;
}

/** @param hasPages False for a point that is read without the files of its tenants */
export async function contentsOf(parts: AsyncIterable<BackupPart>, hasPages: boolean): Promise<BackupContents> {
  const groups = new Map<number, { start: number; tenants: Map<string, TenantRecord | undefined> }>();
  let tenants = new Map<string, TenantRecord | undefined>();
  let [head, starts, begun] = [undefined as BackupHead | undefined, 0, ''];
  for await (const part of parts) {
    if (part.kind === 'head') {
      ({ head } = part);
      groups.clear();
    } else if (part.kind === 'group') {
      groups.set(part.group, { start: starts++, tenants: (tenants = new Map()) });
    } else if (part.kind === 'pairs') {
      for (const pair of hasPages || head?.hasTenants !== true ? [] : part.pairs) {
        const record = recordIn(pair.value);
        const key = record && tenantOfStoredKey(toOneByteString(pair.key));
        if (key !== undefined) tenants.set(key, record);
      }
    } else if (part.block.kind === 'begin') tenants.delete((begun = part.block.key));
    else if (part.block.kind === 'end') tenants.set(begun, decodeRecord(part.block.record));
    else if (part.block.kind === 'damaged') tenants.set(part.block.key, undefined);
  }
  invariant(head !== undefined, 'a backup begins with its head');
  const kept = [...groups.values()];
  return {
    head,
    tenants: new Map(kept.flatMap((each) => [...each.tenants])),
    keptStarts: new Set(kept.map(({ start }) => start)),
  };
}

/** The parts of a later pass, without the head, and without those that the backup itself discards. */
export async function* keptParts(
  parts: AsyncIterable<BackupPart>,
  { keptStarts }: BackupContents,
): AsyncGenerator<BackupPart, void, undefined> {
  let [starts, isKept] = [0, false];
  for await (const part of parts) {
    if (part.kind === 'group') isKept = keptStarts.has(starts++);
    if (isKept && part.kind !== 'head') yield part;
  }
}
