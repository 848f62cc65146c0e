import { BackupWriter, mailboxOf, readStoredPairs } from '@flotilla/protocol/internal';
import { encodeRecord, keyAfterTenant, PAGE_BYTES, storedKeyOfTenant } from '@flotilla/tenants/internal';
import {
  chunkSize,
  COPY,
  copyPrefix,
  isCopyOf,
  type PageChunk,
  RANGE,
  type RangeEntry,
  rangePrefix,
  SEGMENT,
  segmentKey,
  segmentsOf,
} from '../format/entries.js';
import type { PointFacts } from '../format/index-format.js';
import { type ListedTenant, tenantOfPair } from '../format/listed-tenant.js';
import { type ChunkSource, readChunks, type WantedChunk } from './read-chunks.js';

export interface BytesOptions {
  /** The qualified key of the only tenant that is wanted. The file then lacks the others, and most other keys. */
  readonly tenant?: string | undefined;
  /** Called with the bytes of keys and files so far, and with their total. */
  readonly onProgress?: ((doneBytes: number, totalBytes: number) => void) | undefined;
}

interface PointSource extends ChunkSource {
  readonly facts: PointFacts;
}

/** Turns a point into the bytes of a backup file. The pairs decide which tenants it has, and in which versions. */
export async function* pointBytes(
  source: PointSource,
  { tenant, onProgress }: BytesOptions,
): AsyncGenerator<Uint8Array, void, undefined> {
  const { entries, facts } = source;
  const { head, hasTenants, revisions, access } = facts;
  const keys = entries.keysByPrefix('rc');
  const only = tenant === undefined ? undefined : storedKeyOfTenant(tenant);
  const rangesOf = (group: number): RangeEntry[] =>
    (keys.get(rangePrefix(group)) ?? [])
      .filter((first, at, all) => only === undefined || mayHaveKeysOf(only, first, all[at + 1]))
      .map((first) => entries.get(rangePrefix(group) + first, RANGE) as RangeEntry);
  let [doneBytes, totalBytes] = [0, 0];
  for (const group of head.groups) {
    for (const { size } of rangesOf(group)) totalBytes += size;
    for (const stored of only === undefined ? (keys.get(copyPrefix(group)) ?? []) : [only])
      totalBytes += (entries.get(copyPrefix(group) + stored, COPY)?.pages ?? 0) * PAGE_BYTES;
  }
  async function* read(wanted: Iterable<WantedChunk>): AsyncGenerator<Uint8Array, void, undefined> {
    for await (const plain of readChunks(source, wanted)) {
      onProgress?.((doneBytes += plain.length), totalBytes);
      yield plain;
    }
  }

  const writer = new BackupWriter(true, true);
  yield writer.head({ ...head, hasTenants });
  for (const [at, group] of head.groups.entries()) {
    yield writer.group(group, revisions[at] as number);
    const copied: ListedTenant[] = [];
    const lacked: ListedTenant[] = [];
    for await (const pairs of read(rangesOf(group).filter(({ size }) => size > 0))) {
      yield writer.pairs(pairs);
      for (const pair of hasTenants ? readStoredPairs(pairs) : []) {
        const listed = tenantOfPair(pair);
        if (listed === undefined || (only !== undefined && listed.stored !== only)) continue;
        (isCopyOf(entries.get(copyPrefix(group) + listed.stored, COPY), listed.record) ? copied : lacked).push(listed);
      }
    }
    const chunks = read(chunksOf(source, copied));
    for (const { key, record } of copied) {
      yield writer.tenant({ kind: 'begin', key });
      for (let page = 1; page <= record.pages;) {
        const bytes = (await chunks.next()).value as Uint8Array;
        yield writer.tenant({ kind: 'pages', page, bytes });
        page += bytes.length / PAGE_BYTES;
      }
      yield writer.tenant({ kind: 'end', size: record.pages * PAGE_BYTES, record: encodeRecord(record) });
    }
    for (const { key } of lacked) yield writer.tenant({ kind: 'damaged', key });
    yield writer.groupEnd('exact');
  }
  yield writer.end(access);
}

/** Whether a range may have the record of a tenant, its timers or its mailbox. @param end Undefined for the last one */
function mayHaveKeysOf(stored: string, first: string, end: string | undefined): boolean {
  return [stored, mailboxOf(stored)].some((from) => first < keyAfterTenant(from) && (end === undefined || end > from));
}

function* chunksOf(
  { entries }: ChunkSource,
  tenants: readonly ListedTenant[],
): Generator<WantedChunk, void, undefined> {
  for (const { stored, record } of tenants) {
    for (const segment of segmentsOf(record.pages)) {
      const chunks = entries.get(segmentKey(stored, segment.number), SEGMENT) as readonly PageChunk[];
      for (const [place, { chunk }] of chunks.entries()) yield { chunk, size: chunkSize(segment, place) };
    }
  }
}
