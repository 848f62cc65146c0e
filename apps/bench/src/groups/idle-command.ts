import { setTimeout as delay } from 'node:timers/promises';
import { median } from '../figures/load.js';
import type { Flags, Measurement } from '../figures/measurement.js';
import type { Row, Table } from '../figures/table.js';
import { Members } from './members.js';

export const IDLE: Measurement = {
  name: 'idle',
  description: `Measures the CPU time of three MultiRaft nodes whose groups are idle, and the memory of each replica that was added
since the row before.`,
  flags: { groups: '1000,3000,10000', seconds: '3' },
  measure,
};

/** These groups absorb one-time costs, such as compiled code. */
const FIRST_GROUPS = 100;

async function measure(flags: Flags): Promise<Table> {
  const [sizes, seconds] = [flags.numbers('groups').toSorted((a, b) => a - b), flags.number('seconds')];
  await using members = await Members.start(3);
  const grow = async (groups: number) => {
    await members.growTo(groups);
    await members.onVoters((voter) => voter.call('asleep'));
    return { groups, bytes: median(await members.onVoters((voter) => voter.call('liveBytes'))) };
  };
  const rows: Row[] = [];
  let before = await grow(Math.min(FIRST_GROUPS, Math.min(...sizes) - 1));
  for (const groups of sizes) {
    const now = await grow(groups);
    // The forced garbage collection goes on in other threads for a moment.
    await delay(1_000);
    const shares = await members.onVoters((voter) => voter.call('cpuShare', seconds));
    rows.push({
      groups,
      '% of a core, all nodes': 100 * shares.reduce((sum, share) => sum + share),
      'bytes per replica': (now.bytes - before.bytes) / (groups - before.groups),
    });
    before = now;
  }
  // Last, so that this garbage does not count as CPU time of idle groups.
  for (const [at, groups] of sizes.entries()) {
    rows[at] = { ...rows[at], 'bytes per core alone': await members.process(1).call('coreReplicaBytes', groups) };
  }
  return { rows, notes: [] };
}
