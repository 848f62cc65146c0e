import type { Flags, Measurement } from '../figures/measurement.js';
import { fieldOf, ratioOf, spreadOf } from '../figures/spread.js';
import { cellText, type Row, type Table } from '../figures/table.js';
import type { Leaders } from '../processes/local-servers.js';
import { type DiskRates, measureDisk } from './disk.js';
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
  flags: { ...PUTS.flags, clients: '1,16', runtimes: 'node' },
  measure: (flags) => measure(flags, 'together'),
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
      const deno = fieldOf(ofDeno, 'perSecond');
      rows.push({
        operation,
        clients,
        ...compared(ours, theirs, beside === 'etcd' ? 'etcd' : 'other'),
        ...(hasDeno && { 'Deno per s': spreadOf(deno), 'Deno / Node': ratioOf(deno, fieldOf(ours, 'perSecond')) }),
      });
    }
  }
  const disks: DiskRates[] = [];
  for (let turn = 0; turn < runs; turn++) disks.push(await measureDisk(0.2));
  const [overwrite, append] = [spreadOf(fieldOf(disks, 'overwrite')), spreadOf(fieldOf(disks, 'append'))];
  const disk = `The disk alone, 4 KiB at a time: ${cellText(overwrite)} durable overwrites/s, ${cellText(append)} synced appends/s.`;
  return { rows, notes: peer.isMeasured ? [disk] : [disk, `etcd was not measured: ${peer.reason}`] };
}

function compared(ours: readonly Run[], theirs: readonly Run[], peer: string): Row {
  const both = (column: string, field: keyof Run): Row => ({
    [column]: spreadOf(fieldOf(ours, field)),
    [`${peer} ${column}`]: spreadOf(fieldOf(theirs, field)),
  });
  return {
    ...both('per s', 'perSecond'),
    ratio: ratioOf(fieldOf(ours, 'perSecond'), fieldOf(theirs, 'perSecond')),
    ...both('p50 ms', 'p50'),
    ...both('p99 ms', 'p99'),
    ...both('CPU µs', 'cpu'),
  };
}
