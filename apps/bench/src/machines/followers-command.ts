import { median } from '../figures/load.js';
import type { Flags, Measurement } from '../figures/measurement.js';
import type { Row } from '../figures/table.js';
import { Remote } from '../processes/remote.js';
import type { FollowedQuery, MachineMember } from './machine-member.js';
import { MEMBER, type Members, rateOf, WARM_UP_SECONDS, withMembers } from './machines-command.js';

export const MACHINE_FOLLOWERS: Measurement = {
  name: 'machine-followers',
  description: `Measures commands to one instance per second, in turns with and without followers of a query.
Each follower is a client of its own, and each command changes its result.`,
  flags: { followers: '1000', callers: '3,192', seconds: '3', runs: '3' },
  measure: (flags) =>
    withMembers(async (members, endpoints) => {
      const rows: Row[] = [];
      for (const callers of flags.numbers('callers')) {
        for (const query of QUERIES) rows.push(await compare(members, endpoints, flags, callers, query));
      }
      return { rows, notes: ['The query `own` reads `this.caller`, so it runs once for each follower.'] };
    }),
};

const QUERIES: readonly FollowedQuery[] = ['shared', 'own'];

async function compare(
  members: Members,
  endpoints: readonly string[],
  flags: Flags,
  callers: number,
  query: FollowedQuery,
): Promise<Row> {
  const [followers, seconds] = [flags.number('followers'), flags.number('seconds')];
  const load = { write: 'command', keys: 1, callers } as const;
  const runs = { plain: [] as number[], followed: [] as number[], results: [] as number[] };
  await rateOf(members, load, WARM_UP_SECONDS);
  for (let run = 0; run < flags.number('runs'); run++) {
    runs.plain.push(await rateOf(members, load, seconds));
    const audience = Remote.start<MachineMember>([MEMBER]);
    try {
      await audience.call('follow', endpoints, query, followers);
      await rateOf(members, load, WARM_UP_SECONDS);
      const before = await audience.call('results');
      runs.followed.push(await rateOf(members, load, seconds));
      runs.results.push((await audience.call('results')) - before);
    } finally {
      await audience.kill();
    }
  }
  const [plain, followed] = [median(runs.plain), median(runs.followed)];
  return {
    query,
    followers,
    callers,
    'commands per s': followed,
    'without followers': plain,
    ratio: followed / plain,
    'results per follower and s': median(runs.results) / followers / seconds,
  };
}
