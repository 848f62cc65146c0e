import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { bundleSuite } from './bundle.js';
import { Control } from './control.js';
import { hunt, SUITE_ENTRY } from './hunt.js';
import type { Patch, PlantedBug } from './planted-bug.js';
import { ALL_BUGS } from './read-bugs.js';
import { search, type SearchContext } from './search.js';
import type { SuiteTask } from './suite/suite-report.js';
import { passes, tableEnd, tableRow } from './table.js';

const root = fileURLToPath(new URL('../../../..', import.meta.url)).replace(/[\\/]$/, '');
const ONE_SEED: SuiteTask = { fromSeed: 1, seeds: 1, focus: [], scenarios: [] };
let context: SearchContext;

beforeAll(async () => {
  const folder = await mkdtemp(join(tmpdir(), 'planted-bugs-'));
  context = { root, folder, control: await Control.make(root, folder) };
});

afterAll(async () => {
  await rm(context.folder, { recursive: true, force: true });
});

function bugNamed(name: string): PlantedBug {
  const bug = ALL_BUGS.find((other) => other.name === name);
  if (bug === undefined) throw new RangeError(`there is no planted bug '${name}'`);
  return bug;
}

function bugOf(name: string, patch: Patch): PlantedBug {
  return { name, area: '', seen: '', effect: '', expected: [], patches: [patch] };
}

/** One bug each of consensus, storage and sessions. The command searches for all. */
const SAMPLE = ['vote-cleared-on-step-down', 'log-written-without-sync', 'command-applied-twice'].map(bugNamed);

describe('the suite', { timeout: 600_000 }, () => {
  test.each(SAMPLE)('finds $name', async (bug) => {
    const found = await search(bug, { from: 1, seeds: 20 }, context);
    expect(passes(found), tableRow(found)).toBe(true);
  });

  test('finds nothing without a planted bug', async () => {
    const scenarios = [...new Set(SAMPLE.flatMap(({ scenario }) => scenario ?? []))];
    expect(await context.control.run({ ...ONE_SEED, seeds: 2, scenarios })).toMatchObject({ kind: 'clean' });
  });

  // Three bugs of tenants show only in this scenario, so CI must play it with the sources as they are.
  test('finds nothing in tenants whose leader comes and goes', async () => {
    const task = { ...ONE_SEED, seeds: 0, scenarios: ['tenants-leader-away-and-back'] };
    expect(await context.control.run(task)).toMatchObject({ kind: 'clean' });
  });

  // A member that has just refused its release still leads a group, and gets the calls of the others.
  test('finds nothing in tenants that get good and bad releases', async () => {
    const task = { ...ONE_SEED, seeds: 0, scenarios: ['leader-refuses-its-release'] };
    expect(await context.control.run(task)).toMatchObject({ kind: 'clean' });
  });

  test('fails without a random run if the scenario of a bug misses it', async () => {
    const bug = { ...bugNamed('catalog-renamed-before-sync'), scenario: 'even-halves' };
    const found = await search(bug, { from: 1, seeds: 20 }, context);
    expect(passes(found)).toBe(false);
    expect(found.result).toMatchObject({ kind: 'clean', seeds: 0 });
    expect(tableRow(found)).toContain('even-halves');
    expect(tableEnd([found])).toBe('0 found, 1 missed');
  });

  test('refuses a bundle that does not contain the patched file', async () => {
    const bug = bugOf('nowhere', {
      file: 'packages/2-multi-raft/raft-core/src/no-such-file.ts',
      find: 'a',
      replace: 'b',
    });
    await expect(search(bug, { from: 1, seeds: 1 }, context)).rejects.toThrow("planted bug 'nowhere'");
  });
});

describe('a history that the checker cannot decide', () => {
  /** The clients of seed 1 are too slow to start an operation in a short run. */
  const seed = 2;
  const file = 'packages/5-proof/simulator/src/subjects/kv-subject.ts';
  const bug = bugOf('no-steps', { file, find: '{ budget: BUDGET }', replace: '{ budget: { steps: 1 } }' });

  test('does not count as finding a bug', async () => {
    expect((await search(bug, { from: seed, seeds: 1 }, context)).result.kind).toBe('clean');
  });

  test('is a failure of the control run', async () => {
    const outfile = join(context.folder, 'undecided-control.mjs');
    await bundleSuite({ root, entry: SUITE_ENTRY, outfile, bug });
    const control = new Control(outfile, '');
    await control.run({ ...ONE_SEED, fromSeed: seed });
    expect(control.failures).toMatchObject([{ by: 'undecided' }]);
  });
});

describe('a process that hangs or is killed gives no verdict', () => {
  test.each([
    ['silent', 'setInterval(() => {}, 1000);', 100],
    ['killed', "process.kill(process.pid, 'SIGKILL');", 600_000],
  ])('%s', async (name, program, silenceMsMax) => {
    const file = join(context.folder, `${name}.mjs`);
    await writeFile(file, program);
    expect((await hunt(file, ONE_SEED, silenceMsMax)).kind).toBe('stopped');
  });
});
