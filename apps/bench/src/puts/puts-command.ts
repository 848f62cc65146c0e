import { medianOf } from '../figures/load.js';
import type { Flags, Measurement } from '../figures/measurement.js';
import { cellText, type Row, type Table } from '../figures/table.js';
import type { Leaders } from '../processes/local-servers.js';
import { measureDisk } from './disk.js';
import { type Run, run, startFlotilla, startPeer, warmUp } from './stores.js';

export const PUTS: Measurement = {
  name: 'puts',
  description: `Measures durable puts and linearizable gets through the client, in turns with etcd and with servers on Deno. Each side has three
local servers. --beside takes the flotilla command of another build, to compare with its servers in place of etcd.`,
  flags: {
    operations: 'put,get',
    clients: '1,16,256,1024',
    groups: '8',
    'value-bytes': '256',
    seconds: '1.5',
    runs: '5',
    runtimes: 'node,deno',
    'warm-up': '30',
    beside: 'etcd',
  },
  measure,
};

export const TOGETHER: Measurement = {
  name: 'together',
  description: 'Like puts, but a leader preference keeps all leaders of Flotilla on one server.',
  flags: { ...PUTS.flags, runs: '3', runtimes: 'node' },
  measure: (flags) => measure(flags, 'together'),
};

export const ONE_GROUP: Measurement = {
  name: 'one-group',
  description: 'Like puts, but Flotilla has a single data group, as etcd has.',
  flags: { ...PUTS.flags, operations: 'put', groups: '1', runs: '3', runtimes: 'node' },
  measure,
};

async function measure(flags: Flags, leaders: Leaders = 'spread'): Promise<Table> {
  const operations = flags.choices('operations', ['put', 'get']);
  const [counts, valueBytes] = [flags.numbers('clients'), flags.number('value-bytes')];
  const [seconds, runs, beside] = [flags.number('seconds'), flags.number('runs'), flags.text('beside')];
  const [warmUpSeconds, groups] = [flags.number('warm-up'), flags.number('groups')];
  const peer = await startPeer(beside, valueBytes, groups);
  await using other = peer.isMeasured ? peer : undefined;
  await using flotilla = await startFlotilla(valueBytes, groups, leaders);
  const hasDeno = flags.choices('runtimes', ['node', 'deno']).includes('deno');
  await using onDeno = hasDeno ? await startFlotilla(valueBytes, groups, leaders, undefined, 'deno') : undefined;
  await warmUp([flotilla, other, onDeno], warmUpSeconds);
  const rows: Row[] = [];
  for (const operation of operations) {
    for (const clients of counts) {
      const ours: Run[] = [];
      const theirs: Run[] = [];
      const ofDeno: Run[] = [];
      for (let turn = 0; turn < runs; turn++) {
        ours.push(await run(flotilla, operation, clients, seconds));
        if (other !== undefined) theirs.push(await run(other, operation, clients, seconds));
        if (onDeno !== undefined) ofDeno.push(await run(onDeno, operation, clients, seconds));
      }
      const deno = medianOf(ofDeno, 'perSecond');
      rows.push({
        operation,
        clients,
        ...compared(ours, theirs, beside === 'etcd' ? 'etcd' : 'other'),
        ...(hasDeno && { 'Deno per s': deno, 'Deno / Node': deno / medianOf(ours, 'perSecond') }),
      });
    }
  }
  const { overwrite, append } = await measureDisk(0.5);
  const disk = `The disk alone, 4 KiB at a time: ${cellText(overwrite)} durable overwrites/s, ${cellText(append)} synced appends/s.`;
  return { rows, notes: peer.isMeasured ? [disk] : [disk, `etcd was not measured: ${peer.reason}`] };
}

function compared(ours: readonly Run[], theirs: readonly Run[], peer: string): Row {
  const both = (column: string, field: keyof Run): Row => ({
    [column]: medianOf(ours, field),
    [`${peer} ${column}`]: medianOf(theirs, field),
  });
  const ratio = (field: keyof Run): number => medianOf(ours, field) / medianOf(theirs, field);
  return {
    ...both('per s', 'perSecond'),
    ratio: ratio('perSecond'),
    'ratios of the runs': spreadOf(ours.map(({ perSecond }, at) => perSecond / (theirs[at]?.perSecond ?? Number.NaN))),
    ...both('p50 ms', 'p50'),
    ...both('p99 ms', 'p99'),
    ...both('CPU µs', 'cpu'),
    'CPU ratio': ratio('cpu'),
  };
}

function spreadOf(ratios: readonly number[]): string {
  const [least, most] = [Math.min(...ratios), Math.max(...ratios)];
  return Number.isNaN(least) ? '-' : `${least.toFixed(1)} to ${most.toFixed(1)}`;
}
