import { type ClusterState, groupsLedBy, leaderOf, leadersOf } from '@flotilla/console/run/cluster-state';
import type { RunEvent } from '@flotilla/console/run/run-event';
import { parsePlan, planText } from '@flotilla/console/run/run-plan';
import { RunRecord } from '@flotilla/console/run/run-record';
import { assert, expect, test } from 'vitest';
import { VirtualRun } from '../simulated/virtual-run.js';
import { playScenario } from '../simulated/virtual-stage.js';
import { CONTENTS } from './contents.js';
import { entryOf, GROUP, hasWrite, knowsCommitted, roleOf } from './scenario.js';
import { SCENARIOS } from './scenarios.js';

/** The run at the moment at which a sentence appears. */
interface Moment {
  readonly atMs: number;
  readonly state: ClusterState;
  readonly leader: string;
  /** The first server that is highlighted. */
  readonly subject: string;
  readonly voters: readonly string[] | undefined;
  holders(write: string): readonly string[];
  committers(write: string): readonly string[];
}

function momentOf(record: RunRecord, words: string): Moment {
  const step = record.steps.find(({ says }) => says.includes(words));
  assert(step !== undefined, `no sentence says "${words}"`);
  const state = record.stateAt(step.atMs);
  const nodes = [...state.nodes.keys()];
  return {
    atMs: step.atMs,
    state,
    leader: leaderOf(state, GROUP) ?? 'nobody',
    subject: step.focus.nodes[0] ?? '',
    voters: state.members.get(GROUP)?.voters,
    holders: (write) => nodes.filter((node) => hasWrite(state, node, write)),
    committers: (write) => nodes.filter((node) => knowsCommitted(state, node, write)),
  };
}

/** The value of each read, and the kind of outcome of each write. */
function answersOf({ calls }: RunRecord): readonly (string | undefined)[] {
  return calls.map(({ outcome }) => (outcome?.kind === 'answered' ? (outcome.value ?? 'done') : outcome?.kind));
}

function refusedCandidates({ flights }: RunRecord): readonly string[] {
  return flights.flatMap(({ message }) => (message.kind === 'vote-reply' && message.refused ? [message.to] : []));
}

/** What each story claims, checked against the record of what the real nodes did. */
const CLAIMS: Readonly<Record<string, (at: (words: string) => Moment, record: RunRecord) => void>> = {
  election(at) {
    const [before, after] = [at('one of them leads'), at('your turn')];
    expect(at('has crashed').leader).toBe('nobody');
    expect(after.leader).toBe(at('votes for itself').subject);
    const { term } = roleOf(before.state, before.leader);
    expect(roleOf(after.state, before.leader)).toEqual({ role: 'follower', term: term + 1 });
  },
  write(at, { calls }) {
    expect(at('its own log').holders('x = 5')).toHaveLength(1);
    expect(at('has saved it').committers('x = 5')).toEqual([]);
    expect(calls.at(-1)?.returnedMs).toBeGreaterThan(at('is committed').atMs);
    expect(at('all three servers agree').committers('x = 5')).toHaveLength(3);
  },
  read(at, record) {
    const [asked, answered, stale] = [at('You ask the leader'), at('you get your answer'), at('Nobody confirms')];
    const kinds = record.flightsBetween(asked.atMs, answered.atMs, GROUP).map(({ message }) => message.kind);
    expect(kinds).toContain('read-check-reply');
    expect(kinds).not.toContain('append');
    expect(leadersOf(stale.state, GROUP)).toContain(stale.subject);
    expect(stale.holders('x = 2')).not.toContain(stale.subject);
    expect(answersOf(record)).toEqual(['done', '1', 'done', '2']);
  },
  'split-vote'(at, record) {
    expect(new Set(refusedCandidates(record)).size).toBe(2);
    expect(at('nobody leads').leader).toBe('nobody');
    expect(at('gets both votes').leader).toBe(at('is first').subject);
  },
  'cut-off'(at, record) {
    expect(leadersOf(at('two servers now believe').state, GROUP)).toHaveLength(2);
    expect(at('a majority has it').holders('x = 2')).toEqual([at('is alone').leader]);
    expect(at('is gone').holders('x = 2')).toEqual([]);
    expect(answersOf(record)).toEqual(['done', 'unknown', 'done']);
  },
  'three-against-two'(at, record) {
    expect(at('Five servers vote').voters).toHaveLength(5);
    expect(at('commits x = 3').holders('x = 2')).toHaveLength(2);
    expect(at('commits x = 3').committers('x = 2')).toEqual([]);
    expect(at('commits x = 3').committers('x = 3')).toHaveLength(3);
    expect(at('have dropped').holders('x = 2')).toEqual([]);
    expect(at('have dropped').committers('x = 3')).toHaveLength(5);
    expect(answersOf(record)).toEqual(['done', 'unknown', 'done']);
  },
  'stale-log'(at, record) {
    const [stood, refused] = [at('first to stand'), at('says no')];
    expect(stood.holders('x = 2')).not.toContain(stood.subject);
    expect(refusedCandidates(record)[0]).toBe(stood.subject);
    // Its vote is still free, so the log is the only reason.
    expect(refused.state.nodes.get(refused.subject)?.replicas.get(GROUP)?.vote).toBe('');
    expect(at('nothing was lost').leader).toBe(refused.subject);
    expect(at('nothing was lost').holders('x = 2')).toHaveLength(3);
    expect(answersOf(record)).toEqual(['done', 'done']);
  },
  'figure-8'(at, record) {
    const copied = at('does not commit it');
    const index = entryOf(copied.state, copied.leader, 'x = 2')?.index ?? Infinity;
    const acknowledgers = record
      .flightsBetween(at('(c)').atMs, at('(d)').atMs, GROUP)
      .flatMap(({ message, isLost }) =>
        message.kind === 'append-reply' && !message.refused && !isLost ? [message] : [],
      )
      .filter((reply) => reply.to === copied.leader && reply.index >= index)
      .map(({ from }) => from);
    expect(at('(a)').holders('x = 2')).toHaveLength(2);
    // The leader knew of a majority, so only the rule kept it from committing.
    expect(new Set([copied.leader, ...acknowledgers]).size).toBeGreaterThanOrEqual(3);
    expect(at('(d)').committers('x = 2')).toEqual([]);
    expect(at('(d)').leader).toBe(at('(b)').subject);
    expect(at('has overwritten').holders('x = 2')).toEqual([]);
    expect(answersOf(record)).toEqual(['done', 'unknown']);
  },
  'lost-disk'(at, record) {
    const lost = at('breaks').subject;
    expect(at('breaks').holders('x = 5')).not.toContain(lost);
    expect(at('listen but not vote').voters).not.toContain(lost);
    expect(at('may vote').voters).toContain(lost);
    expect(at('may vote').committers('x = 5')).toContain(lost);
    expect(answersOf(record)).toEqual(['done', 'done']);
  },
  growth(at) {
    expect(at('no vote yet').voters).toEqual(['n1']);
    expect(at('All three vote').voters).toHaveLength(3);
    expect(at('has all the data').leader).toMatch(/n2|n3/);
    expect(at('has all the data').committers('x = 5')).toHaveLength(3);
  },
  'many-groups'(at, record) {
    const leaders = ({ state }: Moment): number[] =>
      [...state.nodes.keys()].map((node) => groupsLedBy(state, node).length);
    const replicas = ({ state }: Moment): number[] => [...state.nodes.values()].map((node) => node.replicas.size);
    const vshards = ({ state }: Moment, group: number): number =>
      state.routing.filter((owner) => owner === group).length;
    expect(leaders(at('crashes'))).toEqual([2, 2, 0]);
    expect(leaders(at('leads nothing'))[2]).toBe(0);
    expect(leaders(at('spread again'))).toEqual([2, 2, 2]);
    expect(vshards(at('has taken half'), 7)).toBe(vshards(at('to split'), 6) / 2);
    expect(replicas(at('empty servers'))).toEqual([7, 7, 7, 0, 0]);
    expect(replicas(at('Five servers share')).sort((a, b) => a - b)).toEqual([4, 4, 4, 4, 5]);
    expect(leaders(at('Five servers share'))).not.toContain(0);
    expect(answersOf(record)).toEqual(Array.from({ length: 6 + 6 + 7 }, () => 'done'));
  },
  split(at, record) {
    const writes = record.calls.length - 2;
    expect(at('two halves').state.routing.filter((group) => group === 2)).toHaveLength(512);
    expect(new Set(answersOf(record).slice(0, writes))).toEqual(new Set(['done']));
    expect(new Set(answersOf(record).slice(writes).map(Number))).toEqual(new Set([writes - 1, writes]));
  },
};

/** Everything but the words, which only a scenario says. */
const happened = (events: readonly RunEvent[]): readonly RunEvent[] => events.filter(({ kind }) => kind !== 'step');

test.for(SCENARIOS)(
  'scenario $id shows what its story says, and a link to it replays the same run',
  async (scenario) => {
    const { run, setup } = await playScenario(scenario);
    const record = new RunRecord();
    record.append(run.events, run.now());
    expect(record.steps.length).toBeGreaterThan(4);
    expect(new Set(record.steps.map(({ atMs }) => atMs)).size, 'each step has its own time').toBe(record.steps.length);
    CLAIMS[scenario.id]?.((words) => momentOf(record, words), record);

    const plan = parsePlan(planText({ ...setup, actions: record.actions }));
    assert(plan !== undefined);
    const again = await VirtualRun.begin(plan);
    for (const action of plan.actions) {
      await again.advanceTo(action.atMs);
      again.do(action);
    }
    await again.advanceTo(run.now());
    expect(happened(again.events)).toEqual(happened(run.events));
  },
);

test('the page lists all scenarios in their order, and each has claims', () => {
  const ids = SCENARIOS.map(({ id }) => id);
  expect(CONTENTS.map(({ id }) => id)).toEqual(ids);
  expect(Object.keys(CLAIMS)).toEqual(ids);
});

test('in free play, a group of three grows to five voters', async () => {
  const run = await VirtualRun.begin({ seed: 1, nodes: 3, groups: 1, preVote: true });
  run.do({ kind: 'add' });
  run.do({ kind: 'add' });
  await run.advanceTo(5);
  run.do({ kind: 'replicate', replicas: 5 });
  await run.advanceTo(4_000);
  expect(run.events.findLast((event) => event.kind === 'members')?.voters).toHaveLength(5);
});
