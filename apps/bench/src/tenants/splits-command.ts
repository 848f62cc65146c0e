import { setTimeout as delay } from 'node:timers/promises';
import { temporaryFolder } from '@flotilla/fleet';
import { elapsedMs } from '../figures/load.js';
import type { Flags, Measurement } from '../figures/measurement.js';
import { cellText, type Row, type Table } from '../figures/table.js';
import type { Waits } from './team-member.js';
import { createTenants, type Members, membersOn } from './team-members.js';

export const SPLITS: Measurement = {
  name: 'splits',
  description: `Splits one group of tenants in half under load, and measures the longest wait of a call. It needs 6 GiB of disk.`,
  flags: { tenants: '2000', mib: '100,1024', callers: '24' },
  measure,
};

/** The load before the measurements, and after the split, while the parent deletes its files (ms). */
const WARM_MS = 10_000;
const AFTER_MS = 5_000;
const CALM_MS = 10_000;

async function measure(flags: Flags): Promise<Table> {
  const rows = [];
  for (const mib of flags.numbers('mib')) rows.push(await rowFor(mib, flags));
  return { rows, notes: ['Half of the calls are commands. The three members share one computer and one disk.'] };
}

async function rowFor(mib: number, flags: Flags): Promise<Row> {
  const [tenants, callers] = [flags.number('tenants'), flags.number('callers')];
  await using folder = await temporaryFolder();
  await using members = await membersOn('node', folder.path, { numGroups: 1 });
  await createTenants(members, tenants, Math.round((1_024 * mib) / tenants));
  const during = (work: () => Promise<unknown>): ReturnType<typeof waitsDuring> =>
    waitsDuring(members, { tenants, callers }, work);
  await during(() => delay(WARM_MS));
  const calm = await during(() => delay(CALM_MS));
  let splitMs = 0;
  const { leaving, staying } = await during(async () => {
    splitMs = await elapsedMs(async () => await members.all[0]?.call('split'));
    await delay(AFTER_MS);
  });
  return {
    group: `${cellText(mib)} MiB in ${cellText(tenants)} tenants`,
    'split s': splitMs / 1_000,
    'calls per s': (1_000 * (leaving.calls + staying.calls)) / (splitMs + AFTER_MS),
    failed: leaving.failures + staying.failures,
    'leaving, worst ms': leaving.worstMs,
    'others, worst ms': staying.worstMs,
    'without a split, worst ms': Math.max(calm.leaving.worstMs, calm.staying.worstMs),
  };
}

async function waitsDuring(
  { all }: Members,
  { tenants, callers }: { readonly tenants: number; readonly callers: number },
  work: () => Promise<unknown>,
): Promise<Record<'leaving' | 'staying', Waits>> {
  await Promise.all(all.map((member) => member.call('beginWaits', tenants, Math.ceil(callers / all.length))));
  await work();
  const waits = await Promise.all(all.map((member) => member.call('endWaits')));
  const joined = (one: Waits, other: Waits): Waits => ({
    calls: one.calls + other.calls,
    failures: one.failures + other.failures,
    worstMs: Math.max(one.worstMs, other.worstMs),
  });
  return {
    leaving: waits.map(({ leaving }) => leaving).reduce(joined),
    staying: waits.map(({ staying }) => staying).reduce(joined),
  };
}
