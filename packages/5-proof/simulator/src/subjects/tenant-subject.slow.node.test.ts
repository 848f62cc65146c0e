import { expect, test } from 'vitest';
import { drawPlan, type Fault, INVARIANTS, Simulation } from '../index.js';
import { defineInvariant } from '../invariants/define-invariant.js';
import { simulate, type SimulateOptions } from '../simulate.js';
import { JOURNAL } from '../tenants/journal-database.js';
import { tenantSubject } from './tenant-subject.js';

const PLAN: Omit<SimulateOptions, 'seeds'> = {
  mode: 'safety',
  nodes: 4,
  faultsMs: 20_000,
  config: { numGroups: 2, replicationFactor: 3, compaction: { entries: 10 }, snapshotChunkBytes: 65_536 },
  workload: { clients: 2, pauseMs: 300, keys: 3 },
  minimiseRuns: 0,
};

/** A replacement is drawn once in 40 s and rarely ends among many other faults, so it has runs of its own. */
const MIXES = [
  ['transfer', 'held-back-follower', 'power-cut', 'torn-write', 'full-disk', 'failing-sync'],
  ['replace', 'power-cut', 'full-disk'],
];
const MAX_SEEDS = 12;
const FIRST_ACTION = { number: 0, atMs: 0, target: { kind: 'cluster' }, durationMs: 0, amount: 0, choice: 0 } as const;

test.for(MIXES.map((faults) => ({ faults })))('tenants stay linearizable and equal through $faults', async (mix) => {
  const subject = await tenantSubject();
  // Any change of the product changes what a seed does, so seeds run until each kind of fault has taken effect.
  let unseen = mix.faults;
  for (let seed = 256; unseen.length > 0 && seed < 256 + MAX_SEEDS; seed++) {
    const { violations, counts } = await simulate({ ...PLAN, ...mix, subject, seeds: { from: seed, to: seed } });
    expect(violations.map(({ violation }) => violation)).toEqual([]);
    unseen = unseen.filter((kind) => (counts.get(kind) ?? 0) === 0);
  }
  expect(unseen).toEqual([]);
});

test('a seed repeats its trace, also when members restart with a release that has another migration', async () => {
  const next = { ...JOURNAL, migrations: [...(JOURNAL.migrations as string[]), 'ALTER TABLE entries ADD COLUMN note'] };
  const hashOfRun = async (): Promise<string> => {
    let [starts, hash] = [0, ''];
    const subject = await tenantSubject({ releaseFor: () => (++starts > 4 ? next : JOURNAL) });
    const plan = { ...PLAN, nodes: 3, faultsMs: 8_000, faults: ['kill', 'restart', 'power-cut'] };
    const result = await simulate({ ...plan, subject, seeds: { from: 4, to: 4 }, onRun: (run) => (hash = run.hash) });
    expect(result.violations.map(({ violation }) => violation)).toEqual([]);
    expect(starts).toBeGreaterThan(4);
    return hash;
  };
  expect(await hashOfRun()).toBe(await hashOfRun());
});

test('a leader with little room on its disk keeps entries in memory that its stored log has dropped', async () => {
  const fillLeader: Fault = {
    kind: 'fill-leader',
    family: 'disk',
    everyMs: 1,
    draw: () => FIRST_ACTION,
    inject: async (cluster) => cluster.leader(1)?.disk.trouble({ holder: 0, capacityBytes: 250 * 1_048_576 }),
  };
  let entriesOnlyInMemory = 0;
  const measure = defineInvariant('measure', ({ on }) => {
    on('polled', ({ figures }, { computer }) => {
      const inMemory = figures.loads.find(({ group }) => group === 1)?.logEntries ?? 0;
      const stored = computer?.disk.get(1)?.log;
      if (stored === undefined || stored.baseIndex === 0) return;
      const lastIndex = computer?.replicas.get(1)?.log.lastIndex ?? 0;
      entriesOnlyInMemory = Math.max(entriesOnlyInMemory, stored.baseIndex - (lastIndex - inMemory));
    });
  });
  const config = { numGroups: 1, compaction: { entries: 400 } };
  const plan = drawPlan(1, [], { ...PLAN, nodes: 3, faultsMs: 10_000, config, workload: { clients: 3, pauseMs: 50 } });
  const simulation = new Simulation(
    { ...plan, drawn: 1, actions: [{ ...FIRST_ACTION, kind: fillLeader.kind }] },
    { subject: await tenantSubject(), faults: [fillLeader], invariants: () => [...INVARIANTS(), measure()] },
  );
  expect((await simulation.run()).violation).toBeUndefined();
  expect(entriesOnlyInMemory).toBeGreaterThan(0);
});
