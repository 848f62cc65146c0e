import { ETCD_VERSION } from '../etcd/etcd-program.js';
import { type Load, medianOf } from '../figures/load.js';
import type { Flags, Measurement } from '../figures/measurement.js';
import { cellText, type Row, type Table } from '../figures/table.js';
import { measureDisk } from './disk.js';
import { type Operation, startEtcd, startFlotilla, type Store } from './stores.js';

export const PUTS: Measurement = {
  name: 'puts',
  description: `Measures durable puts and linearizable gets through the client, in turns with etcd ${ETCD_VERSION}. Each side has three
local servers. --beside takes the flotilla command of another build, to compare with its servers instead.`,
  flags: {
    operations: 'put,get',
    clients: '1,16,256,1024',
    'value-bytes': '256',
    seconds: '1.5',
    runs: '3',
    beside: 'etcd',
  },
  measure,
};

const WARM_UP_SECONDS = 4;

interface Run extends Load {
  /** CPU time of all servers per request, in µs. */
  readonly cpu: number;
}

async function measure(flags: Flags): Promise<Table> {
  const operations = flags.choices('operations', ['put', 'get']);
  const [counts, valueBytes] = [flags.numbers('clients'), flags.number('value-bytes')];
  const [seconds, runs, beside] = [flags.number('seconds'), flags.number('runs'), flags.text('beside')];
  const peer = await (beside === 'etcd' ? startEtcd(valueBytes) : startFlotilla(valueBytes, beside));
  await using other = peer.isMeasured ? peer : undefined;
  await using flotilla = await startFlotilla(valueBytes);
  // Many clients write all keys. Few clients take other paths through the code, which must be compiled too.
  for (const clients of [256, 16, 1]) {
    for (const store of [flotilla, other]) await store?.load('put', clients, WARM_UP_SECONDS);
  }
  const rows: Row[] = [];
  for (const operation of operations) {
    for (const clients of counts) {
      const ours: Run[] = [];
      const theirs: Run[] = [];
      for (let turn = 0; turn < runs; turn++) {
        ours.push(await run(flotilla, operation, clients, seconds));
        if (other !== undefined) theirs.push(await run(other, operation, clients, seconds));
      }
      rows.push({ operation, clients, ...compared(ours, theirs, beside === 'etcd' ? 'etcd' : 'other') });
    }
  }
  const { overwrite, append } = await measureDisk(0.5);
  const disk = `The disk alone, 4 KiB at a time: ${cellText(overwrite)} durable overwrites/s, ${cellText(append)} synced appends/s.`;
  return { rows, notes: peer.isMeasured ? [disk] : [disk, `etcd was not measured: ${peer.reason}`] };
}

async function run(store: Store, operation: Operation, clients: number, seconds: number): Promise<Run> {
  const before = await store.cpuSeconds();
  const load = await store.load(operation, clients, seconds);
  return { ...load, cpu: (1e6 * ((await store.cpuSeconds()) - before)) / load.requests };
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
    ...both('p50 ms', 'p50'),
    ...both('p99 ms', 'p99'),
    ...both('CPU µs', 'cpu'),
    'CPU ratio': ratio('cpu'),
  };
}
