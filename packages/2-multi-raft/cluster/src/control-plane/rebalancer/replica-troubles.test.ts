import { describe, expect, test } from 'vitest';
import { fiveServers, withTarget } from '../../../test/sample-metadata.js';
import type { NodeLoad } from './node-load.js';
import { ReplicaTroubles, type TroubledReplicas } from './replica-troubles.js';

const SWEEP_MS = 10_000;
const MIB = 2 ** 20;

/** How the answers of some nodes differ from those of a node that has caught up. */
type Answers = (seconds: number) => Readonly<Record<number, Partial<NodeLoad>>>;

const at = (applied: number) => ({
  groups: [1, 2].map((group) => ({ group, writes: group === 1 ? applied : 100, reads: 0, bytes: 0 })),
});
const receiving = (bytes: number) => ({ ...at(0), receivedBytes: new Map([[1, bytes]]) });
const failing = (node: number, isOwnFault = false) => ({
  copyErrors: [{ group: 1, node, agoMs: 0, message: 'the disk is full', isOwnFault }],
});
const stopped = (...groups: number[]) => ({
  stopped: groups.map((group) => ({ group, forMs: 60_000, healing: 'reopening' as const })),
});

/** Two groups on the nodes 1 to 3. Node 1 leads them. */
class Sweeps {
  readonly troubles = new ReplicaTroubles(600_000);
  state = fiveServers(2);
  leaders = new Map([1, 2].map((group) => [group, 1]));
  bytes = 0;
  mayReplace = true;
  nowMs = 0;

  /** Lets group 1 move from node 3 to node 4. */
  moving(): this {
    this.state = withTarget(this.state, 1, [1, 2, 4]);
    return this;
  }

  sweep(answers: ReturnType<Answers>): TroubledReplicas {
    const all = [1, 2, 3, 4, 5];
    const loads = all.map((node) => ({
      node,
      labels: [],
      hears: all,
      cpu: 0,
      receivedBytes: new Map(),
      ...at(100),
      ...answers[node],
    }));
    const findings = { state: this.state, loads, leaders: this.leaders, sizes: new Map([[1, this.bytes]]) };
    const found = this.troubles.add(findings, () => this.mayReplace, this.nowMs);
    this.nowMs += SWEEP_MS;
    return found;
  }

  /** The seconds until the plan is told that a replica of group 1 is stuck; undefined if not within an hour. */
  secondsUntilLost(answers: Answers): number | undefined {
    for (let seconds = 0; seconds < 3_600; seconds += SWEEP_MS / 1_000) {
      if ([...(this.sweep(answers(seconds)).stopped.get(1)?.values() ?? [])].includes('stuck')) return seconds;
    }
    return undefined;
  }
}

describe('a new replica is given up', () => {
  test.each<[string, Answers]>([
    ['if nothing arrives', () => ({ 4: at(0) })],
    ['if it is never opened', () => ({ 4: { groups: [] } })],
    ['if a transfer stands still', () => ({ 4: receiving(500) })],
    ['if it has caught up, and is not promoted', () => ({})],
  ])('after two minutes, %s', (_, answers) => {
    expect(new Sweeps().moving().secondsUntilLost(answers)).toBe(120);
  });

  test('but not while a source whose progress is not reported may be taking its snapshot', () => {
    const answers: Answers = () => ({ 1: { receivedBytes: undefined }, 4: at(0) });
    expect(new Sweeps().moving().secondsUntilLost(answers)).toBeUndefined();
  });

  test('after ten minutes, if it falls ever further behind', () => {
    const ahead = (seconds: number) => at(100 + 2 * seconds);
    const answers: Answers = (seconds) => ({ 1: ahead(seconds), 2: ahead(seconds), 3: ahead(seconds), 4: at(seconds) });
    expect(new Sweeps().moving().secondsUntilLost(answers)).toBe(600);
  });

  test('if its transfer fails at the same place again and again', () => {
    const lost = new Sweeps().moving().secondsUntilLost((seconds) => ({ 1: failing(4), 4: receiving(seconds % 30) }));
    expect(lost).toBeLessThan(400);
  });

  test('later while it restores, and twice as late after each copy that was given up', () => {
    const sweeps = new Sweeps().moving();
    const restoring: Answers = () => ({ 4: { ...at(0), restoring: [1] } });
    expect(sweeps.secondsUntilLost(restoring)).toBe(600);
    sweeps.troubles.clear();
    expect(sweeps.secondsUntilLost(restoring)).toBe(1_200);
  });

  test('if its source begins its snapshot again and again', () => {
    const answers: Answers = (seconds) => ({ 1: { preparedBytes: new Map([[1, seconds % 50]]) }, 4: at(0) });
    expect(new Sweeps().moving().secondsUntilLost(answers)).toBeLessThan(400);
  });

  test('without blame for its server if the errors are those of its source', () => {
    const blamed = [true, false].map((isOwnFault) => {
      const [sweeps, answers] = [new Sweeps().moving(), { 1: failing(4, isOwnFault), 4: at(0) }];
      sweeps.secondsUntilLost(() => answers);
      return [...sweeps.sweep(answers).unreliable];
    });
    expect(blamed).toEqual([[], [4]]);
  });

  test('later if it is large, unless there are errors or its leader cannot reach it', () => {
    const lost = (leader: Partial<NodeLoad>) =>
      Object.assign(new Sweeps().moving(), { bytes: 400 * MIB }).secondsUntilLost(() => ({ 1: leader, 4: at(0) }));
    expect([lost({}), lost(failing(4)), lost({ hears: [2, 3] })]).toEqual([340, 120, 120]);
  });
});

describe('a new replica is not given up', () => {
  test.each<[string, Answers]>([
    ['while bytes arrive, however slowly', (seconds) => ({ 4: receiving(seconds) })],
    [
      'while its source writes the snapshot',
      (seconds) => ({ 1: { preparedBytes: new Map([[1, seconds]]) }, 4: at(0) }),
    ],
    ['while a transfer that began anew advances', (seconds) => ({ 4: receiving(seconds % 2_000) })],
    ['while it gains on its leader', (seconds) => ({ 1: at(9_000), 2: at(9_000), 3: at(9_000), 4: at(seconds) })],
    ['if the progress of its node is not reported', () => ({ 4: { ...at(0), receivedBytes: undefined } })],
  ])('%s', (_, answers) => {
    expect(new Sweeps().moving().secondsUntilLost(answers)).toBeUndefined();
  });

  test('while it waits for another transfer of its leader', () => {
    const sweeps = new Sweeps().moving();
    sweeps.state = withTarget(sweeps.state, 2, [1, 2, 5]);
    const answers: Answers = (seconds) => ({ 4: at(0), 5: { groups: [], receivedBytes: new Map([[2, seconds]]) } });
    expect(sweeps.secondsUntilLost(answers)).toBeUndefined();
  });

  test('while its group has no leader', () => {
    const sweeps = new Sweeps().moving();
    sweeps.sweep({ 4: at(0) });
    sweeps.leaders.clear();
    expect(sweeps.secondsUntilLost(() => ({ 4: at(0) }))).toBeUndefined();
  });

  test('while it waits for a second one, with which it will be promoted', () => {
    const sweeps = new Sweeps();
    sweeps.state = withTarget(sweeps.state, 1, [1, 2, 3, 4]);
    expect(sweeps.secondsUntilLost(() => ({}))).toBeUndefined();
  });
});

test('a stuck copy first gets another source, and is reported with its age and its last error', () => {
  const sweeps = new Sweeps().moving();
  while (sweeps.nowMs <= 60_000) sweeps.sweep({ 1: failing(4), 4: at(0) });
  expect(sweeps.troubles.copies.sources).toEqual(new Map([[1, 2]]));
  expect(sweeps.troubles.stuckReports(sweeps.state, sweeps.nowMs)).toEqual([
    { group: 1, node: 4, forMs: 70_000, error: 'the disk is full', retryInMs: null },
  ]);
});

test('a group keeps its leader if the other source has failed', () => {
  const sweeps = new Sweeps().moving();
  while (sweeps.nowMs <= 60_000) sweeps.sweep({ 2: failing(4), 4: at(0) });
  expect(sweeps.troubles.copies.sources).toEqual(new Map([[1, 1]]));
});

describe('a voter', () => {
  test('that never catches up is lost after the time for dead servers, unless its server must be kept', () => {
    expect(new Sweeps().secondsUntilLost(() => ({ 3: at(50) }))).toBe(600);
    expect(Object.assign(new Sweeps(), { mayReplace: false }).secondsUntilLost(() => ({ 3: at(50) }))).toBeUndefined();
  });

  test('that is always a little behind is not lost', () => {
    const answers: Answers = (seconds) => ({ 1: at(100 + seconds), 2: at(100 + seconds), 3: at(85 + seconds) });
    expect(new Sweeps().secondsUntilLost(answers)).toBeUndefined();
  });
});

describe('a server is blamed', () => {
  test('for a replica that fails only there, also after it has gone', () => {
    const sweeps = new Sweeps();
    sweeps.sweep({ 3: stopped(1) });
    expect(sweeps.sweep({}).unreliable).toEqual(new Set([3]));
  });

  test('not for a group that has stopped everywhere', () => {
    const found = new Sweeps().sweep({ 1: stopped(1), 2: stopped(1), 3: stopped(1) });
    expect([found.unreliable.size, found.barred.size]).toEqual([0, 0]);
  });

  test('no longer once the group has failed on another server too, unless it has other faults', () => {
    const blamed = (...groups: number[]) => {
      const sweeps = new Sweeps();
      sweeps.sweep({ 4: stopped(...groups) });
      return [...sweeps.sweep({ 5: stopped(1) }).unreliable];
    };
    expect([blamed(1), blamed(1, 2)]).toEqual([[], [4]]);
  });
});

describe('after a failure', () => {
  const secondsBarred = (sweeps: Sweeps, node: number): number => {
    const startMs = sweeps.nowMs;
    while (sweeps.sweep({}).barred.get(1)?.has(node) === true);
    return (sweeps.nowMs - SWEEP_MS - startMs) / 1_000 + 10;
  };

  test('a node does not get the group again for a pause that doubles, up to half an hour', () => {
    const sweeps = new Sweeps();
    const pauses = Array.from({ length: 6 }, () => {
      sweeps.sweep({ 4: stopped(1) });
      return secondsBarred(sweeps, 4);
    });
    expect(pauses).toEqual([120, 240, 480, 960, 1_800, 1_800]);
  });

  test('on three nodes, the group makes a pause before it tries any other', () => {
    const sweeps = new Sweeps();
    const barred = [3, 4, 5].map((node) =>
      sweeps
        .sweep({ [node]: stopped(1) })
        .barred.get(1)
        ?.has(1),
    );
    expect([barred, secondsBarred(sweeps, 1)]).toEqual([[false, false, true], 120]);
  });
});
