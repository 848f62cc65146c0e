import { execFile } from 'node:child_process';
import { setTimeout as delay } from 'node:timers/promises';
import { promisify } from 'node:util';
import { callerOf, type FlotillaClient } from '@flotilla/client/internal';
import { program } from '@flotilla/fleet';
import { elapsedMs, type Load, medianOf, runLoad } from '../figures/load.js';
import type { Flags, Measurement } from '../figures/measurement.js';
import type { Table } from '../figures/table.js';
import { connect, startServers } from '../processes/local-servers.js';
import { fillKeys, keyOf } from './stores.js';

export const BACKUP: Measurement = {
  name: 'backup',
  description: `Measures the longest wait of a writer during flotilla backup, beside the same time without a backup, and the same time
with only the step that holds writes back.`,
  flags: { keys: '1000000', 'value-bytes': '256', clients: '4', runs: '3' },
  measure,
};

/** Pause between two holds, in ms. */
const PAUSE_MS = 500;

async function measure(flags: Flags): Promise<Table> {
  const keys = flags.number('keys');
  const value = new Uint8Array(flags.number('value-bytes')).fill(7);
  await using servers = await startServers();
  await using client = await connect(servers.endpoints);
  await fillKeys(client, keys, value);
  const writeDuring = (work: Promise<unknown>): Promise<Load> =>
    runLoad(flags.number('clients'), work, (number) => client.put(keyOf(number, keys), value));
  const command = [program, 'backup', '/dev/null', '--endpoints', servers.endpoints.join(',')];
  const loads = { 'no backup': [] as Load[], 'two holds per s': [] as Load[], 'a whole backup': [] as Load[] };
  for (let run = 0; run < flags.number('runs'); run++) {
    const backupMs = elapsedMs(() => promisify(execFile)(process.execPath, command));
    loads['a whole backup'].push(await writeDuring(backupMs));
    loads['no backup'].push(await writeDuring(delay(await backupMs)));
    loads['two holds per s'].push(await writeDuring(holdRepeatedly(client, await backupMs)));
  }
  const rows = Object.entries(loads).map(([during, runs]) => ({
    during,
    s: medianOf(runs, 'requests') / medianOf(runs, 'perSecond'),
    'puts per s': medianOf(runs, 'perSecond'),
    'p99 ms': medianOf(runs, 'p99'),
    'longest wait ms': Math.max(...runs.map(({ worst }) => worst)),
  }));
  return { rows, notes: [] };
}

/** Begins backups, and ends each before its first page. */
async function holdRepeatedly({ admin }: FlotillaClient, forMs: number): Promise<void> {
  for (const end = performance.now() + forMs; performance.now() < end; await delay(PAUSE_MS)) {
    const { id } = await callerOf(admin).call('backupBegin', {});
    await callerOf(admin).call('backupKeep', { id, groups: [] });
  }
}
