import type { BackupContext, MomentSource } from '@flotilla/client/internal/backup';
import type { GroupAtMoment } from '@flotilla/protocol/internal';
import type { OwnPages } from '@flotilla/tenants/internal';
import { COPY, copyPrefix, isCopyOf, rangePrefix } from '../format/entries.js';
import { type ListedTenant, tenantOfPair } from '../format/listed-tenant.js';
import { getRange, type StoredRange } from '../store/stored-ranges.js';
import { changedStretches } from './changed-pairs.js';
import { copyTenants, dropSegments } from './copy-tenants.js';
import { cutRanges } from './range-cutter.js';
import { type RangeContext, RangeWriter } from './range-writer.js';

/** One attempt to copy a moment. */
export interface Pass extends BackupContext, RangeContext {
  readonly ownPages: OwnPages;
  readonly source: MomentSource;
  readonly hasTenants: boolean;
}

/** Brings the entries of one group up to the moment. Resolves to the tenants of which no member has a good copy. */
export async function copyGroup(pass: Pass, { group, revision, splits }: GroupAtMoment): Promise<ListedTenant[]> {
  const { source, output, knownKeys } = pass;
  const { entries, wholeGroups } = output.open;
  const state = `${revision}/${splits}`;
  if (wholeGroups.get(group) === state) return [];
  wholeGroups.delete(group);
  const [knownFirsts = [], copies] = [knownKeys.get(rangePrefix(group)), copyPrefix(group)];
  const known = knownFirsts.map((first) => getRange(entries, group, first) as StoredRange);
  const ranges = new RangeWriter(pass, group);
  const lacksCopy = ({ stored, record }: ListedTenant): boolean =>
    !isCopyOf(entries.get(copies + stored, COPY), record);
  const waiting: { readonly first: string; readonly tenants: ListedTenant[] }[] = [];
  const removed = new Set<string>();
  const knownTenants = (knownKeys.get(copies) ?? []).values();
  let nextTenant = knownTenants.next().value;

  for await (const { firsts, end, pages } of changedStretches(source, group, known)) {
    for (; nextTenant !== undefined && (end === '' || nextTenant < end); nextTenant = knownTenants.next().value)
      if (nextTenant >= firsts[0]) removed.add(nextTenant);
    const outdated = new Set(firsts);
    for await (const cut of cutRanges(pages, firsts)) {
      outdated.delete(cut.first);
      const listed = pass.hasTenants ? cut.pairs.flatMap((pair) => tenantOfPair(pair) ?? []) : [];
      for (const { stored } of listed) removed.delete(stored);
      const tenants = listed.filter(lacksCopy);
      // Without its fingerprint, the next run reads the range again, and so finds the tenants that this run has missed.
      await ranges.add(cut, tenants.length === 0);
      if (tenants.length > 0) waiting.push({ first: cut.first, tenants });
    }
    for (const first of outdated) ranges.delete(first);
  }
  await ranges.flush();
  ranges.dropUnusedBundles(knownFirsts);
  for (const stored of removed) {
    entries.delete(copies + stored);
    dropSegments(entries, stored, 0);
  }

  const wanted = waiting.flatMap(({ tenants }) => tenants);
  await copyTenants({ ...pass, group, revision, renewMoment: source.renew }, output, wanted);
  for (const { first, tenants } of waiting) if (!tenants.some(lacksCopy)) ranges.confirm(first);
  const lacked = wanted.filter(lacksCopy);
  if (lacked.length === 0) wholeGroups.set(group, state);
  return lacked;
}
