import { sleep, temporaryFolder } from '@flotilla/fleet';
import { elapsedMs } from '../figures/load.js';
import type { Flags, Measurement } from '../figures/measurement.js';
import { cellText, type Row, type Table } from '../figures/table.js';
import { loadOn, TenantCluster } from './tenant-cluster.js';

export const LARGE_TENANT: Measurement = {
  name: 'large-tenant',
  description: `Fills large tenants on three members with threads. Then it changes every row of one, and builds an index on it, while
small tenants get commands. It needs free disk space of three times the data, and twelve times one tenant.`,
  flags: { mib: '1024', large: '4', small: '100', groups: '8', callers: '12' },
  measure,
};

const CHANGES = {
  'a backfill of all rows':
    'ALTER TABLE rows ADD digest; UPDATE rows SET digest = hex(substr(value, 1, 8)), value = randomblob(980)',
  'an index on all rows': 'CREATE INDEX by_digest ON rows (digest, substr(value, 1, 100))',
};
const QUIET_MS = 10_000;

async function measure(flags: Flags): Promise<Table> {
  const [mib, large, callers] = [flags.number('mib'), flags.number('large'), flags.number('callers')];
  const small = { from: large, to: large + flags.number('small'), callers };
  await using folder = await temporaryFolder();
  await using cluster = await TenantCluster.in(folder.path, flags.number('groups'));
  await cluster.restart(true);
  const [first] = cluster.members as [TenantCluster['members'][number]];
  await first.call('create', 0, small.to, callers);
  for (let tenant = 0; tenant < large; tenant++) await first.call('fill', tenant, mib);
  const rowOf = async (during: string, work: () => Promise<unknown>): Promise<Row> => {
    const terms = Math.max(...(await cluster.usage('terms')));
    let ms = 0;
    const { perSecond, worst } = await loadOn(cluster.members, small, async () => (ms = await elapsedMs(work)));
    const elections = Math.max(...(await cluster.usage('terms'))) - terms;
    return {
      during,
      s: ms / 1_000,
      'other commands per s': perSecond,
      'the longest, ms': worst,
      elections,
      'most memory so far, MiB': Math.max(...(await cluster.usage('peakMiB'))),
    };
  };
  const rows = [await rowOf('nothing', () => sleep(QUIET_MS))];
  // The command that follows waits until the change is in the file.
  for (const [name, sql] of Object.entries(CHANGES))
    rows.push(await rowOf(name, () => first.call('run', 0, sql).then(() => first.call('create', 0, 1, 1))));
  const dataMiB = (await first.call('dataBytes')) / 1_048_576;
  const peakMiB = Math.max(...(await cluster.usage('peakMiB')));
  const notes = [
    `The tenant had ${cellText(mib)} MiB. Each member held ${cellText(dataMiB)} MiB, which is ${cellText(dataMiB / peakMiB)} times its most memory.`,
  ];
  return { rows, notes };
}
