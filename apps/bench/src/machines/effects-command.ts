import { setTimeout as delay } from 'node:timers/promises';
import type { Flags, Measurement } from '../figures/measurement.js';
import type { Row, Table } from '../figures/table.js';
import { type Members, withMembers } from './machines-command.js';

export const MACHINE_EFFECTS: Measurement = {
  name: 'machine-effects',
  description: `Measures the time from the call of a command to the start of its effect, among idle instances on three members.
That includes the commit, so the time after the commit is shorter.`,
  flags: { instances: '10,100000', effects: '1000' },
  measure: (flags) => withMembers((members) => measure(members, flags)),
};

const WARM_UP_EFFECTS = 200;
const POLL_MS = 50;

async function measure(members: Members, flags: Flags): Promise<Table> {
  const rows: Row[] = [];
  let filled = 0;
  for (const instances of flags.numbers('instances').toSorted((a, b) => a - b)) {
    await members[0]?.call('fill', 'command', filled, instances);
    filled = instances;
    await delaysOf(members, instances, WARM_UP_EFFECTS);
    const sorted = await delaysOf(members, instances, flags.number('effects'));
    const at = (share: number): number => sorted[Math.floor((sorted.length - 1) * share)] ?? Number.NaN;
    rows.push({ instances, 'p50 ms': at(0.5), 'p99 ms': at(0.99), 'worst ms': at(1) });
  }
  return { rows, notes: [] };
}

/** In ms, the shortest first. */
async function delaysOf(members: Members, instances: number, effects: number): Promise<number[]> {
  await members[0]?.call('notify', instances, effects);
  const delays: number[] = [];
  while (delays.length < effects) {
    await delay(POLL_MS);
    for (const member of members) delays.push(...(await member.call('effectDelays')));
  }
  return delays.sort((a, b) => a - b);
}
