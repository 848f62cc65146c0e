import { leaderOf, type ClusterState } from '@flotilla/console/run/cluster-state';
import type { Scenario } from './scenario.js';

const GROUPS = 6;

function ledBy(state: ClusterState, node: string): readonly number[] {
  return Array.from({ length: GROUPS }, (_, at) => at + 1).filter((group) => leaderOf(state, group) === node);
}

/** Multi-Raft: many independent groups on the same servers, each with a leader of its own. */
export const manyGroups: Scenario = {
  id: 'many-groups',
  title: 'Many groups',
  setup: { seed: 1, nodes: 3, groups: GROUPS, preVote: true },
  async play(stage) {
    const [lost = '', ...others] = stage.state.nodes.keys();
    await stage.until((state) => [lost, ...others].every((node) => ledBy(state, node).length === 2), 60_000);
    await stage.wait(100);
    stage.say(
      'One leader can only write so fast, so the keys are spread over six groups.',
      'Every group is a small Raft cluster with its own log and its own leader. All six live on the same three servers.',
    );
    await stage.wait(100);
    stage.say(
      'Leaders are spread too: each server leads two groups.',
      'The map below shows which server leads which part of the keys. Type a key there to see where it lives.',
    );
    await stage.wait(100);
    const orphans = ledBy(stage.state, lost);
    stage.expect(orphans.length > 0);
    stage.do({ kind: 'kill', node: lost });
    stage.say(
      `${lost} crashes, and only the groups that it led need a new leader.`,
      `These are groups ${orphans.join(' and ')}. The others do not even notice.`,
      orphans[0],
    );
    await stage.until((state) => orphans.every((group) => others.includes(leaderOf(state, group) ?? '')));
    stage.say(
      `Each of these groups has elected its own new leader.`,
      others.map((node) => `${node} now leads groups ${ledBy(stage.state, node).join(', ')}`).join('; ') + '.',
      orphans[0],
    );
    await stage.wait(100);
    stage.do({ kind: 'start', node: lost });
    stage.say(
      `${lost} comes back, and follows in all six groups.`,
      'Later, leadership is handed back to it, so that all do equal work.',
    );
    await stage.until((state) => ledBy(state, lost).length > 0, 60_000);
    stage.say(
      `${lost} has been given a group to lead again.`,
      'Now it is your turn: pick a group in the map, and see its log.',
    );
    await stage.wait(50);
  },
};
