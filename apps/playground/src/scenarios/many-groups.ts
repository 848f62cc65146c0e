import { utf8Encode } from '@flotilla/bytes/internal';
import { type ClusterState, groupsLedBy, leaderOf } from '@flotilla/console/run/cluster-state';
import { vshardOfKey } from '@flotilla/routing';
import { keysOf, replicas, servers } from './focus.js';
import { listOf, type Scenario, type Stage } from './scenario.js';

const GROUPS = 6;
const [PARENT, CHILD] = [GROUPS, GROUPS + 1];
const NEW_SERVERS = ['n4', 'n5'];
/** Enough keys to have one in each group. */
const KEYS = Array.from({ length: 100 }, (_, at) => `k${at}`);
/** The cluster waits for quiet before it moves leaders or replicas. */
const BALANCED_WITHIN_MS = 20_000;

/** Multi-Raft: many groups share the servers. Their leaders spread, they split, and their replicas move. */
export const manyGroups: Scenario = {
  id: 'many-groups',
  setup: { seed: 1, nodes: 3, groups: GROUPS, preVote: true },
  async play(stage) {
    await introduce(stage);
    await spreadLeaders(stage);
    await splitGroup(stage);
    await moveReplicas(stage);
  },
};

async function introduce(stage: Stage): Promise<void> {
  await stage.until(hasEvenLeaders, BALANCED_WITHIN_MS);
  await stage.wait(100);
  writeToEachGroup(stage, '1');
  await stage.outcomes();
  await stage.wait(40);
  stage.say(
    'One leader can only write so fast, so the keys are spread over six groups.',
    'Each row is a Raft group, with its own log and its own leader. Each server holds a replica of all six.',
    replicas([1]),
  );
  await stage.wait(100);
  writeToEachGroup(stage, '2');
  stage.say(
    'Each key belongs to one group, and all groups write at the same time.',
    'Type a key into the map to see where it lives.',
    keysOf(1),
  );
  await stage.outcomes();
  await stage.wait(40);
}

async function spreadLeaders(stage: Stage): Promise<void> {
  const lost = 'n3';
  const orphans = groupsLedBy(stage.state, lost);
  stage.do({ kind: 'kill', node: lost });
  stage.say(
    `${lost} crashes, and only the groups that it led need a new leader.`,
    `These are groups ${listOf(orphans)}. The other four go on without a pause.`,
    replicas(orphans),
  );
  await stage.until((state) => orphans.every((group) => leaderOf(state, group) !== undefined));
  await stage.wait(60);
  stage.do({ kind: 'start', node: lost });
  await stage.wait(5);
  stage.say(
    `Both have elected a new leader. ${lost} is back, but leads nothing.`,
    'Leaders have the most work, so the cluster will hand some groups back.',
    servers(lost),
  );
  await stage.until(hasEvenLeaders, BALANCED_WITHIN_MS);
  stage.say(
    'The leaders have spread again: each server leads two groups.',
    'A leader hands over on purpose, so nobody waits for a timeout.',
    replicas(groupsLedBy(stage.state, lost), lost),
  );
  await stage.wait(100);
}

async function splitGroup(stage: Stage): Promise<void> {
  stage.do({ kind: 'split', group: PARENT });
  stage.say(
    `We ask group ${PARENT} to split in two.`,
    'A group also splits by itself, when it gets too large or too busy.',
    replicas([PARENT, CHILD]),
  );
  await stage.until((state) => state.routing.includes(CHILD) && leaderOf(state, CHILD) !== undefined);
  stage.say(
    `The new group ${CHILD} has taken half of the keys of group ${PARENT}.`,
    'No data had to travel: it was born on the same three servers.',
    replicas([CHILD, PARENT]),
  );
  await stage.wait(100);
}

async function moveReplicas(stage: Stage): Promise<void> {
  for (const _ of NEW_SERVERS) stage.do({ kind: 'add' });
  await stage.wait(5);
  stage.say('Two empty servers join.', 'Nobody has to tell the cluster what to put on them.', servers(...NEW_SERVERS));
  await stage.until(
    ({ members }) => [...members.values()].some(({ learners }) => learners.length > 0),
    BALANCED_WITHIN_MS,
  );
  stage.say(
    'Replicas move to the new servers, and leaders follow.',
    'A new replica copies the data as a learner. Then it gets the vote of an old one, which is deleted.',
    servers(...NEW_SERVERS),
  );
  await stage.until((state) => hasEvenReplicas(state) && hasEvenLeaders(state), BALANCED_WITHIN_MS);
  await stage.wait(100);
  writeToEachGroup(stage, '3');
  stage.say(
    'Five servers share seven Raft groups, and each group still has three replicas.',
    'Now it is your turn: click a replica to see its log, split its group, or crash a server.',
    servers(),
  );
  await stage.outcomes();
}

function writeToEachGroup(stage: Stage, value: string): void {
  const keys = new Map(KEYS.toReversed().map((key) => [stage.state.routing[vshardOfKey(utf8Encode(key))], key]));
  for (const key of keys.values()) stage.do({ kind: 'put', key, value });
}

function hasEvenLeaders(state: ClusterState): boolean {
  return isEven(
    [...state.nodes.keys()].map((node) => groupsLedBy(state, node).length),
    state.members.size,
  );
}

function hasEvenReplicas({ nodes, members }: ClusterState): boolean {
  return isEven(
    [...nodes.values()].map((node) => node.replicas.size),
    3 * members.size,
  );
}

/** Whether the counts add up to `total`, and differ by one at most. */
function isEven(counts: readonly number[], total: number): boolean {
  return counts.reduce((sum, count) => sum + count) === total && Math.max(...counts) - Math.min(...counts) <= 1;
}
