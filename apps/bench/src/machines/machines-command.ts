import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { freePorts, temporaryFolder } from '@flotilla/fleet';
import { median } from '../figures/load.js';
import type { Flags, Measurement } from '../figures/measurement.js';
import type { Row, Table } from '../figures/table.js';
import { Remote } from '../processes/remote.js';
import type { MachineMember, Write } from './machine-member.js';

export const MACHINES: Measurement = {
  name: 'machines',
  description: `Measures commands of a typed state machine per second, in turns with puts to as many keys of the same three members.
Each member makes a third of the calls.`,
  flags: { instances: '1,100000', callers: '48,768', seconds: '3', runs: '3' },
  measure: (flags) => withMembers((members) => measure(members, flags)),
};

export const MEMBER: string = fileURLToPath(new URL('./machines/machine-member.js', import.meta.url));
const MEMBERS = 3;
export const WARM_UP_SECONDS = 4;
const WRITES: readonly Write[] = ['command', 'put'];

export type Members = readonly Remote<MachineMember>[];

/** Runs a cluster while `use` does. */
export async function withMembers<T>(
  use: (members: Members, endpoints: readonly string[]) => Promise<T>,
  program: string = MEMBER,
): Promise<T> {
  await using folder = await temporaryFolder();
  const seeds = (await freePorts(MEMBERS)).map((port) => `ws://127.0.0.1:${port}`);
  const members = seeds.map(() => Remote.start<MachineMember>([program]));
  try {
    await Promise.all(
      members.map((member, at) => member.call('start', join(folder.path, `${at}`), seeds[at] as string, seeds)),
    );
    return await use(members, seeds);
  } finally {
    await Promise.all(members.map((member) => member.kill()));
  }
}

/** Writes per second, of all members together. */
export async function rateOf(
  members: Members,
  { write, keys, callers }: { readonly write: Write; readonly keys: number; readonly callers: number },
  seconds: number,
): Promise<number> {
  const each = Math.ceil(callers / MEMBERS);
  const loads = await Promise.all(members.map((member) => member.call('load', write, keys, each, seconds)));
  return loads.reduce((sum, { perSecond }) => sum + perSecond, 0);
}

async function measure(members: Members, flags: Flags): Promise<Table> {
  const rows: Row[] = [];
  let filled = 0;
  for (const instances of flags.numbers('instances').toSorted((a, b) => a - b)) {
    for (const write of WRITES) await members[0]?.call('fill', write, filled, instances);
    filled = instances;
    for (const callers of flags.numbers('callers')) rows.push(await compare(members, flags, instances, callers));
  }
  return { rows, notes: [] };
}

async function compare(members: Members, flags: Flags, instances: number, callers: number): Promise<Row> {
  const rate = (write: Write, seconds: number): Promise<number> =>
    rateOf(members, { write, keys: instances, callers }, seconds);
  for (const write of WRITES) await rate(write, WARM_UP_SECONDS);
  const rates: Record<Write, number[]> = { command: [], put: [] };
  for (let run = 0; run < flags.number('runs'); run++) {
    for (const write of WRITES) rates[write].push(await rate(write, flags.number('seconds')));
  }
  const [commands, puts] = [median(rates.command), median(rates.put)];
  return { instances, callers, 'commands per s': commands, 'puts per s': puts, ratio: commands / puts };
}
