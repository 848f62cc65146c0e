import type { Command } from '@flotilla/cluster';
import { describe, expect, test } from 'vitest';
import { simulate, type SimulateOptions, type SimulationResult, storyText } from './index.js';
import { bytesNumber, Counter, counterSubject } from '../test/counter.js';

const SHORT: Pick<SimulateOptions, 'faultsMs' | 'workload'> = {
  faultsMs: 8_000,
  workload: { clients: 2, pauseMs: 100 },
};

async function runs(options: SimulateOptions): Promise<SimulationResult[]> {
  const list: SimulationResult[] = [];
  await simulate({ ...options, onRun: (run) => list.push(run) });
  return list;
}

describe('a simulation', () => {
  test('is identical for the same seed, and different for another', async () => {
    const seeds = { from: 3, to: 5 };
    const first = await runs({ seeds, ...SHORT });
    const second = await runs({ seeds, ...SHORT });
    expect(first.map(({ violation }) => violation)).toEqual([undefined, undefined, undefined]);
    expect(second.map(({ hash }) => hash)).toEqual(first.map(({ hash }) => hash));
    expect(second.map(({ virtualMs }) => virtualMs)).toEqual(first.map(({ virtualMs }) => virtualMs));
    expect(new Set(first.map(({ hash }) => hash)).size).toBe(3);
  });

  test('passes with one computer and no faults', async () => {
    const [run] = await runs({ seeds: { from: 1, to: 1 }, ...SHORT, nodes: 1, mode: 'safety', faults: [] });
    expect(run?.violation).toBeUndefined();
    expect(run?.counts.size).toBe(0);
    expect(run?.operations).toBeGreaterThan(10);
  });

  test('has keys that expire after changes of leader and splits, while clocks drift and jump', async () => {
    const faults = ['transfer', 'split', 'clock-drift', 'clock-jump'];
    const workload = { clients: 1, pauseMs: 2_000, expiringKeys: 4 };
    const options = { nodes: 3, mode: 'safety', faults, faultsMs: 40_000, workload, config: { numGroups: 1 } } as const;
    const { violations, expired } = await simulate({ seeds: { from: 1, to: 2 }, ...options });
    expect(violations.map(({ violation }) => violation)).toEqual([]);
    expect(Math.min(expired.afterLeaderChange, expired.afterSplit)).toBeGreaterThan(0);
  });

  test('has named keyspaces, atomic ranges and guarded writes, while quotas are full and groups split', async () => {
    const workload = { clients: 1, pauseMs: 2_000, expiringKeys: 0, jobQueue: true, fullQuota: true };
    const options = { nodes: 3, mode: 'safety', faults: ['transfer', 'split'], faultsMs: 40_000, workload } as const;
    const [run] = await runs({ seeds: { from: 1, to: 1 }, ...options, story: true });
    expect(run?.violation).toBeUndefined();
    const story = storyText(run as SimulationResult);
    expect(story).toContain('full quota: ');
    expect(story).toMatch(/queue: [1-9]\d* uses of keyspaces, [1-9]\d* atomic ranges, [1-9]\d* guarded writes/);
  });

  test('moves keyspaces under faults, while their tenants write, lock and watch', async () => {
    const workload = { clients: 1, pauseMs: 2_000, expiringKeys: 0, tenants: true };
    const faults = ['transfer', 'kill', 'breaking-connections'];
    const [run] = await runs({
      seeds: { from: 1, to: 1 },
      nodes: 3,
      mode: 'safety',
      faults,
      faultsMs: 30_000,
      workload,
      story: true,
    });
    expect(run?.violation).toBeUndefined();
    expect(storyText(run as SimulationResult)).toMatch(
      /tenants: [1-4] moves, [1-9]\d* writes, [1-9]\d* locks, [1-9]\d* events/,
    );
  });

  test('ends with a placement that respects zones and a computer with little memory', async () => {
    const layout = { zones: 'aaabc', small: { machine: 'n1', replicas: 1 } };
    const config = { numGroups: 5, replicationFactor: 3 };
    const faults = ['disk-missing'];
    const [run] = await runs({ seeds: { from: 1, to: 1 }, ...SHORT, nodes: 5, mode: 'safety', faults, config, layout });
    expect(run?.violation).toBeUndefined();
  });

  test('can replay a subset of the actions of its seed', async () => {
    const [all] = await runs({ seeds: { from: 4, to: 4 }, ...SHORT });
    const numbers = all?.plan.actions.map(({ number }) => number) ?? [];
    const only = numbers.filter((number) => number % 2 === 0);
    const [some] = await runs({ seeds: { from: 4, to: 4 }, ...SHORT, only });
    expect(some?.plan.actions.map(({ number }) => number)).toEqual(only);
    expect(some?.plan.config).toEqual(all?.plan.config);
    expect(some?.violation).toBeUndefined();
  });

  test.each([
    ['a range that ends before it begins', { seeds: { from: 2, to: 1 } }],
    ['a seed that is not an integer', { seeds: { from: 0.5, to: 1 } }],
    ['an unknown fault', { seeds: { from: 1, to: 1 }, faults: ['meteor'] }],
    ['no computers', { seeds: { from: 1, to: 1 }, nodes: 0 }],
  ])('rejects %s', async (_, options) => {
    await expect(simulate(options)).rejects.toMatchObject({ code: 'InvalidArgument' });
  });
});

describe('a custom state machine', () => {
  test('passes if it is deterministic', async () => {
    const result = await simulate({
      seeds: { from: 1, to: 4 },
      subject: counterSubject(() => new Counter()),
      ...SHORT,
    });
    expect(result.violations.map(({ violation }) => violation)).toEqual([]);
    expect(result.operations).toBeGreaterThan(100);
  });

  test('fails if its snapshot loses state, with a story of the faults that exposed it', async () => {
    class Forgetful extends Counter {
      override async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
        for await (const chunk of chunks) this.total = Math.max(0, bytesNumber(chunk) - 1);
      }
    }
    const result = await simulate({
      seeds: { from: 1, to: 6 },
      subject: counterSubject(() => new Forgetful()),
      minimiseRuns: 8,
      ...SHORT,
    });
    expect(result.violations.length).toBeGreaterThan(0);
    const [found] = result.violations;
    expect(found && storyText(found)).toContain('violated: ');
  });

  test('fails if it is not deterministic', async () => {
    let applied = 0;
    class Fickle extends Counter {
      override apply(commands: readonly Command[]): readonly Uint8Array[] {
        applied += 1;
        if (applied % 50 === 0) this.total += 1;
        return super.apply(commands);
      }
    }
    const result = await simulate({
      seeds: { from: 1, to: 3 },
      subject: counterSubject(() => new Fickle()),
      minimiseRuns: 0,
      ...SHORT,
    });
    expect(result.violations.length).toBeGreaterThan(0);
  });

  test('fails if it throws, which stops its group', async () => {
    class Broken extends Counter {
      override apply(commands: readonly Command[]): readonly Uint8Array[] {
        if (this.total > 5) throw new Error('more than I can count');
        return super.apply(commands);
      }
    }
    const result = await simulate({
      seeds: { from: 1, to: 1 },
      subject: counterSubject(() => new Broken()),
      minimiseRuns: 0,
      nodes: 3,
      ...SHORT,
    });
    expect(result.violations[0]?.violation?.message).toContain('more than I can count');
  });
});
