import { join } from 'node:path';
import { temporaryFolder } from '@flotilla/fleet';
import type { Flags, Measurement } from '../figures/measurement.js';
import { fieldOf, ratioOf, spreadOf } from '../figures/spread.js';
import { cellText, type Row, type Table } from '../figures/table.js';
import { DurableObjects } from '../peers/durable-objects.js';
import { createTenants, type Members, membersOn } from './team-members.js';

export const APPLICATION: Measurement = {
  name: 'application',
  description: `Measures an application that is written as the guide says, on Node and on Deno, in turns with the same code in workerd.
Each number of tenants has the size at the same place of --kib. It needs 4 GiB of disk.`,
  flags: { tenants: '1500,30', kib: '300,600', callers: '48', seconds: '3', rounds: '5' },
  measure,
};

/** These rounds do not count. V8 compiles the code of a member during its first 20,000 calls or so. */
const WARM_ROUNDS = 6;

async function measure(flags: Flags): Promise<Table> {
  const sizes = flags.numbers('kib');
  const rows = [];
  for (const [at, count] of flags.numbers('tenants').entries())
    rows.push(...(await rowsFor(count, sizes[at] ?? (sizes[0] as number), flags)));
  return { rows, notes: ['Flotilla keeps three copies. workerd keeps one, and has all its objects open.'] };
}

async function rowsFor(count: number, kib: number, flags: Flags): Promise<Row[]> {
  const [callers, seconds] = [flags.number('callers'), flags.number('seconds')];
  await using folder = await temporaryFolder();
  await using onNode = await membersOn('node', folder.path);
  await using onDeno = await membersOn('deno', folder.path);
  await using objects = await DurableObjects.start(join(folder.path, 'workerd'), { kib });
  for (const members of [onNode, onDeno]) await createTenants(members, count, kib);
  await objects.create(count);
  const rows = [];
  for (const kind of ['command', 'query'] as const) {
    const rateOf = async ({ all }: Members): Promise<number> => {
      const callersOfEach = Math.ceil(callers / all.length);
      const loads = all.map((member) => member.call('load', kind, count, callersOfEach, 1_000 * seconds));
      return (await Promise.all(loads)).reduce((total, rate) => total + rate);
    };
    const runs: Record<'node' | 'deno' | 'workerd', number>[] = [];
    for (let round = -WARM_ROUNDS; round < flags.number('rounds'); round++) {
      const [node, deno] = [await rateOf(onNode), await rateOf(onDeno)];
      const workerd = await objects.load({ kind, from: 0, to: count, callers }, seconds);
      if (round >= 0) runs.push({ node, deno, workerd });
    }
    const [node, deno, workerd] = [fieldOf(runs, 'node'), fieldOf(runs, 'deno'), fieldOf(runs, 'workerd')];
    const calls = { calls: kind === 'command' ? 'commands' : 'queries', tenants: `${cellText(count)} of ${kib} KiB` };
    const ofNode = { 'per s': spreadOf(node), 'workerd per s': spreadOf(workerd), ratio: ratioOf(node, workerd) };
    rows.push({ ...calls, ...ofNode, 'Deno per s': spreadOf(deno), 'Deno / Node': ratioOf(deno, node) });
  }
  return rows;
}
