import { readFile } from 'node:fs/promises';
import type { Flags, Measurement } from '../figures/measurement.js';
import { fieldOf, ratioOf, spreadOf } from '../figures/spread.js';
import type { Row, Table } from '../figures/table.js';
import { KEYS, type Run, run, startFlotilla, startPeer, type Store } from './stores.js';

export const DATA: Measurement = {
  name: 'data',
  description: `Measures what many keys cost: overwrites beside those of ${KEYS} keys, memory, and a restart after SIGKILL. Then it
does the same with etcd. Needs Linux. --beside takes none, or the flotilla command of another build.`,
  flags: { keys: '1000000', 'value-bytes': '256', clients: '256', seconds: '20', runs: '3', beside: 'etcd' },
  measure,
};

const GROUPS = 8;

async function measure(flags: Flags): Promise<Table> {
  const [valueBytes, beside] = [flags.number('value-bytes'), flags.text('beside')];
  const ours = await measureAndStop(await startFlotilla(valueBytes, GROUPS, 'spread'), flags);
  const peer = await startPeer(beside, valueBytes, GROUPS);
  const theirs = peer.isMeasured ? await measureAndStop(peer, flags) : {};
  const rows = Object.entries(ours).map(([figure, cell]) => ({
    figure,
    Flotilla: cell,
    [beside === 'etcd' ? 'etcd' : 'other']: theirs[figure] ?? null,
  }));
  return { rows, notes: peer.isMeasured ? [] : [`etcd was not measured: ${peer.reason}`] };
}

/** The runs of one side follow each other. Between turns, snapshots would be written while nothing is measured. */
async function measureAndStop(started: Store, flags: Flags): Promise<Row> {
  await using store = started;
  const [clients, seconds] = [flags.number('clients'), flags.number('seconds')];
  const overwrite = async (secondsOfRun: number): Promise<Run[]> => {
    const runs: Run[] = [];
    while (runs.length < flags.number('runs')) runs.push(await run(store, 'put', clients, secondsOfRun));
    return runs;
  };
  await store.load('put', clients, seconds / 2);
  const few = await overwrite(seconds / 4);
  await store.fill(flags.number('keys'));
  const many = await overwrite(seconds);
  const [resident, peak] = [await mebibytes(store, 'VmRSS'), await mebibytes(store, 'VmHWM')];
  const restartSeconds: number[] = [];
  for (const at of store.pids().keys()) restartSeconds.push((await store.restart(at)) / 1_000);
  const rates = fieldOf(many, 'perSecond');
  return {
    'overwrites per s': spreadOf(rates),
    [`share of the rate with ${KEYS.toLocaleString('en-US')} keys`]: ratioOf(rates, fieldOf(few, 'perSecond')),
    'p99 ms': spreadOf(fieldOf(many, 'p99')),
    'CPU µs per put': spreadOf(fieldOf(many, 'cpu')),
    'memory of a server at the end, MiB': spreadOf(resident),
    'memory of a server at its peak, MiB': spreadOf(peak),
    'restart until ready, s': spreadOf(restartSeconds),
  };
}

/** For each server, a size that Linux reports in KiB. */
async function mebibytes(store: Store, field: 'VmRSS' | 'VmHWM'): Promise<number[]> {
  const statuses = await Promise.all(store.pids().map((pid) => readFile(`/proc/${pid}/status`, 'utf8')));
  return statuses.map((status) => Number.parseInt(status.split(`${field}:`)[1] ?? '', 10) / 1_024);
}
