import { ByteWriter, equals } from '@flotilla/bytes';
import type { BackupContext, MomentSource } from '@flotilla/client/internal/backup';
import { type GroupAtMoment, toOneByteString, writeStoredPair } from '@flotilla/protocol/internal';
import type { OwnPages } from '@flotilla/tenants/internal';
import { COPY, copyPrefix, isCopyOf, RANGE, type RangeEntry, rangePrefix } from '../format/entries.js';
import { type ListedTenant, tenantOfPair } from '../format/listed-tenant.js';
import { changedStretches } from './changed-pairs.js';
import { copyTenants, dropSegments } from './copy-tenants.js';
import { type CutRange, cutRanges } from './range-cutter.js';
import type { RunOutput } from './run-output.js';

/** One attempt to copy a moment. */
export interface Pass extends BackupContext {
  readonly ownPages: OwnPages;
  readonly source: MomentSource;
  readonly output: RunOutput;
  readonly hasTenants: boolean;
  /** The keys of ranges and copies before this pass, as `IndexEntries.keysByPrefix` returns them. */
  readonly knownKeys: ReadonlyMap<string, readonly string[]>;
}

/** Brings the entries of one group up to the moment. Resolves to the tenants of which no member has a good copy. */
export async function copyGroup(pass: Pass, { group, revision, splits }: GroupAtMoment): Promise<ListedTenant[]> {
  const { source, output, knownKeys } = pass;
  const { entries, wholeGroups } = output.open;
  const state = `${revision}/${splits}`;
  if (wholeGroups.get(group) === state) return [];
  wholeGroups.delete(group);
  const [ranges, copies] = [rangePrefix(group), copyPrefix(group)];
  const known = (knownKeys.get(ranges) ?? []).map((first) => ({
    first,
    ...(entries.get(ranges + first, RANGE) as RangeEntry),
  }));
  const lacksCopy = ({ stored, record }: ListedTenant): boolean =>
    !isCopyOf(entries.get(copies + stored, COPY), record);
  const waiting: { readonly key: string; readonly range: RangeEntry; readonly tenants: ListedTenant[] }[] = [];
  const removed = new Set<string>();
  const knownTenants = (knownKeys.get(copies) ?? []).values();
  let nextTenant = knownTenants.next().value;

  for await (const { firsts, end, pages } of changedStretches(source, group, known)) {
    for (; nextTenant !== undefined && (end === '' || nextTenant < end); nextTenant = knownTenants.next().value)
      if (nextTenant >= firsts[0]) removed.add(nextTenant);
    const outdated = new Set(firsts);
    let isFirst = true;
    for await (const cut of cutRanges(pages)) {
      // The range before an empty stretch takes its keys. Only the first range of a group may be empty.
      if (cut.pairs[0] === undefined && firsts[0] !== '') break;
      const first = isFirst || cut.pairs[0] === undefined ? firsts[0] : toOneByteString(cut.pairs[0].key);
      isFirst = false;
      outdated.delete(first);
      const listed = pass.hasTenants ? cut.pairs.flatMap((pair) => tenantOfPair(pair) ?? []) : [];
      for (const { stored } of listed) removed.delete(stored);
      const [key, tenants] = [ranges + first, listed.filter(lacksCopy)];
      const range = await storeRange(output, cut, entries.get(key, RANGE));
      // Without its fingerprint, the next run reads the range again, and so finds the tenants that this run has missed.
      entries.set(key, RANGE, tenants.length === 0 ? range : { ...range, fingerprint: new Uint8Array(0) });
      if (tenants.length > 0) waiting.push({ key, range, tenants });
      await output.keepPace();
    }
    for (const first of outdated) entries.delete(ranges + first);
  }
  for (const stored of removed) {
    entries.delete(copies + stored);
    dropSegments(entries, stored, 0);
  }

  const wanted = waiting.flatMap(({ tenants }) => tenants);
  await copyTenants({ ...pass, group, revision, renewMoment: source.renew }, output, wanted);
  for (const { key, range, tenants } of waiting) if (!tenants.some(lacksCopy)) entries.set(key, RANGE, range);
  const lacked = wanted.filter(lacksCopy);
  if (lacked.length === 0) wholeGroups.set(group, state);
  return lacked;
}

async function storeRange(output: RunOutput, cut: CutRange, earlier: RangeEntry | undefined): Promise<RangeEntry> {
  const { series } = output.open;
  const writer = new ByteWriter(4_096);
  for (const pair of cut.pairs) writeStoredPair(writer, pair);
  const plain = writer.view();
  const hash = series.hashOf(plain);
  const isStored = earlier !== undefined && equals(earlier.chunk.hash, hash);
  const chunk = isStored ? earlier.chunk : output.packs.add(hash, await series.seal(plain));
  return { fingerprint: cut.fingerprint.encode(), size: plain.length, chunk };
}
