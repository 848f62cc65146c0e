import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { elapsedMs } from '../figures/load.js';
import type { Flags, Measurement } from '../figures/measurement.js';
import type { Row, Table } from '../figures/table.js';
import { FILLER } from './filler-machine.js';
import { Members } from './members.js';

export const SNAPSHOT: Measurement = {
  name: 'snapshot',
  description: `Measures the time from adding a replica until it has restored a snapshot, and a durable copy of a file of that size
over the same transport. During both, clients write to another group of the same nodes.`,
  flags: { mib: '16,64,256', clients: '16' },
  measure,
};

/** With the default policy, the log is compacted after this many entries. */
const ENTRIES = 21_000;
const NEWCOMER = 4;

async function measure(flags: Flags): Promise<Table> {
  const rows: Row[] = [];
  for (const mib of flags.numbers('mib')) rows.push(await measureSize(mib, flags.number('clients')));
  return { rows, notes: [] };
}

async function measureSize(snapshotMiB: number, clients: number): Promise<Row> {
  await using members = await Members.start(NEWCOMER, { snapshotMiB });
  const newcomer = members.process(NEWCOMER);
  await members.growTo(2);
  await members.process(1).call('fill', ENTRIES);
  await members.onVoters((voter) => voter.call('reached', 'firstIndex', 2));
  await newcomer.call('join');
  const file = join(members.folder, 'original');
  await writeFile(
    file,
    Array.from({ length: snapshotMiB }, () => FILLER),
    { flush: true },
  );
  const address = await newcomer.call('receiveCopies');
  const underLoad = async (work: () => Promise<unknown>) => {
    const ms = elapsedMs(work);
    const { p99 } = await members.load([2], clients, ms);
    return { p99, rate: (1_000 * snapshotMiB) / (await ms) };
  };
  await underLoad(() => delay(2_000));
  const calm = await underLoad(() => delay(1_000));
  const copy = await underLoad(() => members.onVoters((voter) => voter.call('sendCopy', file, address)));
  const snapshot = await underLoad(async () => {
    await members.onVoters((voter) => voter.call('addLearner', NEWCOMER));
    await newcomer.call('reached', 'appliedIndex', ENTRIES);
  });
  return {
    MiB: snapshotMiB,
    'MiB/s': snapshot.rate,
    'copy MiB/s': copy.rate,
    ratio: snapshot.rate / copy.rate,
    'p99 ms before': calm.p99,
    'p99 ms during': snapshot.p99,
    'p99 ratio': snapshot.p99 / calm.p99,
    'p99 ratio of the copy': copy.p99 / calm.p99,
  };
}
