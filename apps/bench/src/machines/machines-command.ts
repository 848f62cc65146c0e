import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { freePorts, type RuntimeName, temporaryFolder } from '@flotilla/fleet';
import { median } from '../figures/load.js';
import type { Flags, Measurement } from '../figures/measurement.js';
import type { Row, Table } from '../figures/table.js';
import { Remote } from '../processes/remote.js';
import type { MachineMember, Write } from './machine-member.js';

export const MACHINES: Measurement = {
  name: 'machines',
  description: `Measures commands of a typed state machine per second, in turns with puts to as many keys of the same three members.
Each member makes a third of the calls. Three members on Deno take their turns too.`,
  flags: { instances: '1,100000', callers: '48,768', seconds: '3', runs: '3' },
  measure: (flags) =>
    withMembers((members) => withMembers((onDeno) => measure(members, onDeno, flags), MEMBER, 'deno')),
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
  runtime: RuntimeName = 'node',
): Promise<T> {
  await using folder = await temporaryFolder();
  const seeds = (await freePorts(MEMBERS)).map((port) => `ws://127.0.0.1:${port}`);
  const members = seeds.map(() => Remote.start<MachineMember>([program], runtime));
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

async function measure(members: Members, onDeno: Members, flags: Flags): Promise<Table> {
  const rows: Row[] = [];
  let filled = 0;
  for (const instances of flags.numbers('instances').toSorted((a, b) => a - b)) {
    for (const write of WRITES) await members[0]?.call('fill', write, filled, instances);
    await onDeno[0]?.call('fill', 'command', filled, instances);
    filled = instances;
    for (const callers of flags.numbers('callers'))
      rows.push(await compare(members, onDeno, flags, instances, callers));
  }
  return { rows, notes: [] };
}

async function compare(
  members: Members,
  onDeno: Members,
  flags: Flags,
  instances: number,
  callers: number,
): Promise<Row> {
  const sides = [
    [members, 'command'],
    [members, 'put'],
    [onDeno, 'command'],
  ] as const;
  const rates = sides.map((): number[] => []);
  for (const [side, write] of sides) await rateOf(side, { write, keys: instances, callers }, WARM_UP_SECONDS);
  for (let run = 0; run < flags.number('runs'); run++) {
    for (const [at, [side, write]] of sides.entries())
      rates[at]?.push(await rateOf(side, { write, keys: instances, callers }, flags.number('seconds')));
  }
  const [commands = 0, puts = 0, deno = 0] = rates.map(median);
  return {
    instances,
    callers,
    'commands per s': commands,
    'puts per s': puts,
    ratio: commands / puts,
    'Deno commands per s': deno,
    'Deno / Node': deno / commands,
  };
}
