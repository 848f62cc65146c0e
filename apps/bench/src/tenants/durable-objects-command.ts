import { join } from 'node:path';
import { sleep, temporaryFolder } from '@flotilla/fleet';
import { medianOf } from '../figures/load.js';
import type { Flags, Measurement } from '../figures/measurement.js';
import type { Row, Table } from '../figures/table.js';
import { DurableObjects } from '../peers/durable-objects.js';
import { INSERT, LAST_ROW, schemaWith, SMALL } from '../sqlite/rows.js';
import { loadOn, TenantCluster } from './tenant-cluster.js';

export const DURABLE_OBJECTS: Measurement = {
  name: 'durable-objects',
  description: `Measures calls of tenants on Node and on Deno, in turns with Durable Objects in workerd. Flotilla keeps three copies,
and workerd keeps one. It needs 4 GiB of disk.`,
  flags: { tenants: '3000', tables: '1,20', groups: '16', callers: '64', seconds: '4', rounds: '3' },
  measure,
};

const LOADS = [
  { name: 'commands for one tenant', kind: 'command', isSpread: false },
  { name: 'commands at random', kind: 'command', isSpread: true },
  { name: 'queries at random', kind: 'query', isSpread: true },
] as const;

async function measure(flags: Flags): Promise<Table> {
  const rows = [];
  for (const tables of flags.numbers('tables')) rows.push(...(await rowsFor(tables, flags)));
  return { rows, notes: ['Flotilla keeps three copies. workerd keeps one, and has all its objects open.'] };
}

async function rowsFor(tables: number, flags: Flags): Promise<Row[]> {
  const [count, callers, seconds] = [flags.number('tenants'), flags.number('callers'), flags.number('seconds')];
  await using folder = await temporaryFolder();
  await using onNode = await TenantCluster.in(join(folder.path, 'node'), flags.number('groups'), tables);
  await using onDeno = await TenantCluster.in(join(folder.path, 'deno'), flags.number('groups'), tables, 'deno');
  const statements = { schema: schemaWith(tables), command: INSERT, query: LAST_ROW, valueBytes: SMALL.length };
  await using objects = await DurableObjects.start(join(folder.path, 'workerd'), 'one-statement.js', statements);
  for (const cluster of [onNode, onDeno]) {
    await cluster.restart(false);
    await cluster.create(0, count, callers);
  }
  await objects.create(count);
  const rows = [];
  for (const { name, kind, isSpread } of LOADS) {
    const calls = isSpread ? { from: 1, to: count, callers: 3 * callers } : { from: 0, to: 1, callers };
    const rateOf = async (cluster: TenantCluster): Promise<number> => {
      const members = isSpread ? cluster.members : [await cluster.leaderOf(0)];
      return (await loadOn(members, calls, () => sleep(1_000 * seconds), kind)).perSecond;
    };
    const runs: Record<'node' | 'deno' | 'workerd', number>[] = [];
    for (let round = 0; round <= flags.number('rounds'); round++) {
      const [node, deno] = [await rateOf(onNode), await rateOf(onDeno)];
      const workerd = await objects.load({ ...calls, kind }, seconds);
      // The first round is the warm-up.
      if (round > 0) runs.push({ node, deno, workerd });
    }
    const [node, deno, workerd] = [medianOf(runs, 'node'), medianOf(runs, 'deno'), medianOf(runs, 'workerd')];
    const ofNode = { 'per s': node, 'workerd per s': workerd, ratio: node / workerd };
    rows.push({ calls: name, tables, ...ofNode, 'Deno per s': deno, 'Deno / Node': deno / node });
  }
  return rows;
}
