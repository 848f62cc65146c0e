import { utf8Encode } from '@flotilla/bytes/internal';
import { type ClusterState, leaderOf } from '@flotilla/console/run/cluster-state';
import { ACTION_STEP_MS } from '@flotilla/console/run/run-plan';
import { vshardOfKey } from '@flotilla/routing';
import { entry, keysOf, LATEST_CALL, replicas, servers } from './focus.js';
import { GROUP, hasWrite, knowsCommitted, type Scenario, type Stage } from './scenario.js';

const CHILD = 2;
const [STAYING, LEAVING] = ['a', 'x'];
const WRITE_EVERY_MS = 60;
const WRITES_MAX = 60;

/** A client that writes the two keys in turn. */
class Writer {
  writes = 0;
  readonly #stage: Stage;
  #passedMs = 0;

  constructor(stage: Stage) {
    this.#stage = stage;
  }

  /** Writes until the cluster is so. */
  async until(condition: (state: ClusterState) => boolean): Promise<void> {
    const stage = this.#stage;
    do {
      if (this.#passedMs % WRITE_EVERY_MS === 0) {
        stage.expect(++this.writes <= WRITES_MAX);
        stage.do({ kind: 'put', key: this.writes % 2 === 0 ? STAYING : LEAVING, value: String(this.writes) });
      }
      await stage.wait(ACTION_STEP_MS);
      this.#passedMs += ACTION_STEP_MS;
    } while (!condition(stage.state));
  }
}

/** One group becomes two, while a client writes to both halves. */
export const split: Scenario = {
  id: 'split',
  setup: { seed: 1, nodes: 3, groups: 1, preVote: true },
  async play(stage) {
    const leader = stage.leader();
    const writer = new Writer(stage);
    const groupOf = (key: string): number | undefined => stage.state.routing[vshardOfKey(utf8Encode(key))];
    stage.say(
      `A client keeps writing ${STAYING} and ${LEAVING}, and ${leader} has to put every write in order.`,
      'One group has all the keys, so one leader has all the work.',
      servers(leader),
    );
    await writer.until(() => writer.writes === 4);
    stage.do({ kind: 'split', group: GROUP });
    stage.say('We ask the group to split in two.', 'The client is not told, and does not stop.', replicas([GROUP]));
    await writer.until((state) => hasWrite(state, leader, 'split'));
    stage.say(
      `${leader} writes “split” in its log, between two writes.`,
      'It is an entry like any other: it counts once a majority has it.',
      entry('split', leader),
    );
    await writer.until((state) => knowsCommitted(state, leader, 'split'));
    stage.say(
      'At this entry, each server gives half of its keys to a new group.',
      `No data has to travel: all three have it already. From here on, group ${GROUP} refuses ${LEAVING}.`,
      replicas([GROUP, CHILD]),
    );
    await writer.until((state) => leaderOf(state, CHILD) !== undefined);
    stage.say(
      `Group ${CHILD} has its own log, and has elected ${leaderOf(stage.state, CHILD) ?? ''}.`,
      `The client learns where ${LEAVING} lives now, and sends its refused writes there by itself.`,
      replicas([CHILD]),
    );
    await writer.until(({ routing }) => routing.includes(CHILD));
    stage.expect(groupOf(STAYING) === GROUP && groupOf(LEAVING) === CHILD && stage.state.members.has(CHILD));
    stage.say(
      `The map has two halves now: ${STAYING} is in group ${GROUP}, ${LEAVING} in group ${CHILD}.`,
      'Each group can have another leader, and move to other servers.',
      keysOf(CHILD),
    );
    const { writes } = writer;
    await writer.until(() => writer.writes === writes + 2);
    await stage.outcomes();
    for (const key of [STAYING, LEAVING]) stage.do({ kind: 'get', key });
    stage.expect((await stage.outcomes()).every(({ kind }) => kind === 'answered'));
    stage.say(
      `All ${writer.writes} writes succeeded, and both keys can be read.`,
      'Now it is your turn: split a group again, and crash its leader halfway.',
      { ...LATEST_CALL, groups: [CHILD] },
    );
    await stage.wait(50);
  },
};
