import { BackupWriter, readStoredPairs } from '@flotilla/protocol/internal';
import { encodeRecord, PAGE_BYTES } from '@flotilla/tenants/internal';
import { damagedObject } from '../format/backup-errors.js';
import {
  chunkSize,
  COPY,
  copyPrefix,
  isCopyOf,
  rangePrefix,
  SEGMENT,
  segmentKey,
  segmentsOf,
} from '../format/entries.js';
import type { PointFacts } from '../format/index-format.js';
import { type ListedTenant, tenantOfPair } from '../format/listed-tenant.js';
import { getRange, type StoredRange } from '../store/stored-ranges.js';
import { type ChunkSource, readChunks, type WantedChunk } from './read-chunks.js';
import { readRanges } from './read-ranges.js';

export interface BytesOptions {
  /** How the stored keys begin that are wanted, as one-byte strings. The file then lacks most others. Default: all. */
  readonly prefixes?: readonly string[] | undefined;
  /** Whether the pages of a tenant are wanted. Default: those of all. */
  readonly wantsPages?: ((tenant: ListedTenant) => boolean) | undefined;
  /** Called with the bytes of keys and files so far, and with their total. */
  readonly onProgress?: ((doneBytes: number, totalBytes: number) => void) | undefined;
}

interface PointSource extends ChunkSource {
  readonly facts: PointFacts;
}

/** Turns a point into the bytes of a backup file. The pairs decide which tenants it has, and in which versions. */
export async function* pointBytes(
  source: PointSource,
  { prefixes, wantsPages, onProgress }: BytesOptions,
): AsyncGenerator<Uint8Array, void, undefined> {
  const { entries, facts } = source;
  const { head, hasTenants, revisions, access } = facts;
  const keys = entries.keysByPrefix('rc');
  const rangesOf = (group: number): StoredRange[] =>
    (keys.get(rangePrefix(group)) ?? [])
      .filter((first, at, all) => prefixes === undefined || mayHaveKeysOf(prefixes, first, all[at + 1]))
      .map((first) => getRange(entries, group, first) as StoredRange);
  let [doneBytes, totalBytes] = [0, 0];
  for (const group of head.groups) {
    for (const { size } of rangesOf(group)) totalBytes += size;
    for (const stored of wantsPages === undefined ? (keys.get(copyPrefix(group)) ?? []) : [])
      totalBytes += (entries.get(copyPrefix(group) + stored, COPY)?.pages ?? 0) * PAGE_BYTES;
  }
  async function* counted(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array, void, undefined> {
    for await (const plain of chunks) {
      onProgress?.((doneBytes += plain.length), totalBytes);
      yield plain;
    }
  }

  const writer = new BackupWriter();
  yield writer.head({ ...head, hasTenants });
  for (const [at, group] of head.groups.entries()) {
    yield writer.group(group, revisions[at] as number);
    const copied: ListedTenant[] = [];
    const lacked: ListedTenant[] = [];
    const ranges = rangesOf(group).filter(({ size }) => size > 0);
    for await (const pairs of counted(readRanges(source, ranges))) {
      yield writer.pairs(pairs);
      for (const pair of hasTenants ? readStoredPairs(pairs) : []) {
        const listed = tenantOfPair(pair);
        if (listed === undefined) continue;
        if (!isCopyOf(entries.get(copyPrefix(group) + listed.stored, COPY), listed.record)) lacked.push(listed);
        else if (wantsPages?.(listed) ?? true) copied.push(listed);
      }
    }
    if (wantsPages !== undefined) for (const { record } of copied) totalBytes += record.pages * PAGE_BYTES;
    const chunks = counted(readChunks(source, chunksOf(source, copied)));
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

/** Whether a range may have a key with any of the prefixes. @param end Undefined for the last range */
function mayHaveKeysOf(prefixes: readonly string[], first: string, end: string | undefined): boolean {
  return prefixes.some(
    (prefix) => (prefix >= first || first.startsWith(prefix)) && (end === undefined || end > prefix),
  );
}

function* chunksOf(
  { series, entries }: ChunkSource,
  tenants: readonly ListedTenant[],
): Generator<WantedChunk, void, undefined> {
  for (const { stored, record } of tenants) {
    for (const segment of segmentsOf(record.pages)) {
      const chunks = entries.get(segmentKey(stored, segment.number), SEGMENT);
      if (chunks === undefined)
        throw damagedObject(series.place.store.name, series.path, 'an index lacks pages of a tenant');
      for (const [place, { chunk }] of chunks.entries()) yield { chunk, size: chunkSize(segment, place) };
    }
  }
}
