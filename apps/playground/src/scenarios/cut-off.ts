import { leaderOf, leadersOf } from '@flotilla/console/run/cluster-state';
import { entry, servers } from './focus.js';
import { GROUP, hasWrite, knowsCommitted, roleOf, type Scenario } from './scenario.js';

/** A leader without a majority cannot commit, and its entries are overwritten (Raft paper, figure 7). */
export const cutOff: Scenario = {
  id: 'cut-off',
  setup: { seed: 8, nodes: 3, groups: 1, preVote: true },
  async play(stage) {
    const old = stage.leader();
    const others = stage.others(old);
    stage.do({ kind: 'put', key: 'x', value: '1' });
    await stage.answered();
    await stage.until((state) => others.every((node) => knowsCommitted(state, node, 'x = 1')));
    await stage.wait(20);
    stage.say(
      `${old} leads, and all three servers have x = 1.`,
      'Filled boxes are committed: they can never be lost.',
      entry('x = 1', old, ...others),
    );
    // A leader looks every 150 ms whether a majority has answered since. Cut off just after that, it leads longest.
    await stage.wait(130);
    stage.links([old], others, 'cut');
    stage.say(
      `The network breaks, and ${old} is alone without knowing it.`,
      'Messages on the red links are lost. No server has crashed.',
      servers(old),
    );
    await stage.wait(30);
    stage.do({ kind: 'put', key: 'x', value: '2', timeoutMs: 60 });
    await stage.until((state) => hasWrite(state, old, 'x = 2'));
    stage.say(
      `Someone asks ${old} to write x = 2, but it cannot reach a majority.`,
      'So it never says “done”. The box stays dashed, and the one who asked gives up waiting.',
      entry('x = 2', old),
    );
    const fresh = await stage.elected(others);
    stage.say(
      `The other two have elected ${fresh}: two servers now believe that they lead.`,
      `That is harmless. ${fresh} has a majority behind it, and ${old} has not, so only ${fresh} can commit.`,
      servers(old, fresh),
    );
    await stage.wait(20);
    stage.expect(leadersOf(stage.state, GROUP).length === 2);
    await stage.until((state) => roleOf(state, old).role !== 'leader');
    stage.say(
      `${old} has heard from nobody for too long, and stops leading.`,
      'A leader that cannot reach a majority steps down by itself (“check quorum”).',
      servers(old),
    );
    await stage.wait(20);
    stage.do({ kind: 'put', key: 'x', value: '3' });
    await stage.until((state) => others.every((node) => hasWrite(state, node, 'x = 3')));
    stage.say(
      `Someone writes x = 3 at ${fresh}, and a majority has it.`,
      `Compare the logs: ${old} has x = 2 where the others have “new leader”.`,
      entry('x = 3', ...others),
    );
    await stage.answered();
    stage.expect(hasWrite(stage.state, old, 'x = 2'));
    await stage.wait(30);
    stage.links([old], others, 'whole');
    stage.say(
      `The network works again, and ${fresh} sends ${old} what it missed.`,
      `${old} sees the higher term, and follows.`,
      servers(old, fresh),
    );
    await stage.until((state) => hasWrite(state, old, 'x = 3'));
    stage.expect(leaderOf(stage.state, GROUP) === fresh && !hasWrite(stage.state, old, 'x = 2'));
    stage.say(
      'x = 2 is gone, x = 3 has arrived, and all logs are equal again.',
      'Nobody was ever told that x = 2 was written, so no promise was broken.',
      entry('x = 3', old),
    );
    await stage.until((state) => knowsCommitted(state, old, 'x = 3'));
    await stage.wait(50);
    stage.say(
      'Now it is your turn: click a link, and cut it.',
      'Can you make the cluster accept two different answers?',
      servers(),
    );
    await stage.wait(50);
  },
};
