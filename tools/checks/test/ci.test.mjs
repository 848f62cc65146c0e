// The scripts that choose what is tested.
import { spawnSync } from 'node:child_process';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { delimiter, join, posix } from 'node:path';
import { describe, expect, test } from 'vitest';
import { parse } from 'yaml';
import { commandsOf, nightlyJobs, sharesOf } from '../../ci/nightly-shares.mjs';
import { currentTree, reportOf, resultOf, saveResult } from '../../ci/results.mjs';
import { FULL_STEPS, PARTS, USUAL_STEPS } from '../../ci/steps.mjs';
import { SCENE_NAMES } from '../../proof/crash-points/src/tenants/tenant-crashes.ts';
import { ALL_BUGS } from '../../proof/planted-bugs/src/read-bugs.ts';
import { NIGHTLY_TESTS } from '../../vitest/nightly-tests.ts';
import { sourceFiles } from '../src/git.mjs';
import { listTests } from '../src/list-tests.mjs';
import { TESTS_BY_PATH, testsFor } from '../src/tests-by-path.mjs';
import { emptyFolder } from '../src/user-computer.mjs';
import { read, root } from '../src/workspace.mjs';

const WORKFLOW = '.github/workflows/ci.yml';
const run = (command, ...args) => spawnSync(command, args, { cwd: root, encoding: 'utf8' });

test('.ci/run refuses an unknown step before it runs any', () => {
  expect(run('.ci/run', 'types', 'typos')).toMatchObject({ status: 2, stdout: '' });
});

describe('the full tests', () => {
  const stepNamed = (name) => FULL_STEPS.find((step) => step.name === name);
  const treeWith = (changes = {}) => ({
    commit: 'c0',
    hashes: new Map(Object.entries({ 'packages/3-store/kv/src/a.ts': '1', 'docs/a.md': '1', ...changes })),
  });

  test.for([
    ['crash-points', { passed: true }, {}, 'green'],
    ['crash-points', { passed: true }, { 'packages/3-store/kv/src/a.ts': '2' }, 'outdated'],
    ['crash-points', { passed: true }, { 'packages/3-store/kv/src/new.ts': '1' }, 'outdated'],
    ['crash-points', { passed: true }, { 'docs/a.md': '2' }, 'green'],
    ['checks', { passed: true }, { 'docs/a.md': '2' }, 'outdated'],
    ['checks', { passed: false }, { 'docs/a.md': '2' }, 'failed'],
    ['checks', {}, {}, 'unfinished'],
  ])('the step %s with the result %j is, after the change %j, %s', ([name, result, change, state]) => {
    const folder = emptyFolder();
    expect(resultOf(stepNamed(name), treeWith(), folder).state).toBe('never run');
    saveResult(stepNamed(name), treeWith(), result, folder);
    expect(resultOf(stepNamed(name), treeWith(change), folder).state).toBe(state);
  });

  test('a second run repeats only the step that has failed, with the same seed', () => {
    const [folder, tree] = [emptyFolder(), currentTree()];
    const [types, site] = [stepNamed('types'), stepNamed('site')];
    for (const step of FULL_STEPS.filter((one) => one !== types && one !== site))
      saveResult(step, tree, { passed: true, seconds: 1 }, folder);
    // This stand-in for npm fails the script that FAILING names.
    mkdirSync(join(folder, 'bin'));
    const npm = `#!/bin/sh\necho "$3" >>"${folder}/scripts"\necho "output of $3"\n[ "$3" != "$FAILING" ]\n`;
    writeFileSync(join(folder, 'bin/npm'), npm, { mode: 0o755 });
    const { FLOTILLA_SEED: _seed, ...inherited } = process.env;
    const env = {
      ...inherited,
      PATH: join(folder, 'bin') + delimiter + process.env.PATH,
      FLOTILLA_TEST_RESULTS: folder,
    };
    const ci = (flag, failing = '') =>
      spawnSync(process.execPath, ['tools/ci/run.mjs', flag], { cwd: root, env: { ...env, FAILING: failing } }).status;

    expect([ci('--full', 'typecheck'), ci('--status')]).toEqual([1, 1]);
    const failed = resultOf(types, tree, folder);
    expect(failed).toMatchObject({ state: 'failed', commit: tree.commit, seed: expect.any(Number) });
    expect(readFileSync(join(folder, 'types.log'), 'utf8')).toContain('output of typecheck');

    expect([ci('--full'), ci('--status')]).toEqual([0, 0]);
    expect(readFileSync(join(folder, 'scripts'), 'utf8')).toBe('build\ntypecheck\nsite\nbuild\ntypecheck\n');
    expect(resultOf(types, tree, folder)).toMatchObject({ state: 'green', seed: failed.seed });
    expect(reportOf(tree, folder).isGreen).toBe(true);
  });

  test('each end-to-end test belongs to exactly one step', () => {
    const folders = FULL_STEPS.flatMap((step) => step.commands(1))
      .filter((command) => command[3] === 'e2e')
      .map((command) => command.slice(4));
    const stepsOf = ({ path }) => folders.filter((own) => own.some((folder) => path.includes(folder))).length;
    expect(listTests(['e2e'], { isFull: true }).filter((file) => stepsOf(file) !== 1)).toEqual([]);
  });

  test('the shares of CI together run every nightly test and every proof, and none is long', () => {
    const allJobs = nightlyJobs();
    const shares = sharesOf(allJobs);
    expect(new Set(shares.flatMap(({ proof, jobs }) => [proof, ...jobs]))).toEqual(new Set(allJobs));
    const words = shares.flatMap(({ proof, jobs }) => commandsOf([proof, ...jobs])).flat();
    const isNightly = (path) =>
      path.includes('.full.test.') || NIGHTLY_TESTS.some((one) => posix.matchesGlob(path, one));
    const proofs = PARTS.proofs.flatMap((step) => step.commands(1)).flat();
    expect([...sourceFiles().filter(isNightly), ...proofs].filter((word) => !words.includes(word))).toEqual([]);
    const planted = words.flatMap((word, at) => (words[at - 1] === '--only' ? word.split(',') : []));
    expect(ALL_BUGS.map(({ name }) => name).filter((name) => !planted.includes(name))).toEqual([]);
    expect(new Set(words.filter((_, at) => words[at - 1] === '--scenario'))).toEqual(new Set(SCENE_NAMES));
    expect(Math.max(...shares.map(({ minutes }) => minutes))).toBeLessThanOrEqual(5);
  });
});

describe('the workflow', () => {
  const { env, jobs } = parse(read(WORKFLOW));

  test('has a job for each step of .ci/run, and for each part of the full tests', () => {
    expect(jobs.usual.strategy.matrix.step).toEqual(USUAL_STEPS.map(({ name }) => name));
    expect(jobs.full.strategy.matrix.part).toEqual(Object.keys(PARTS));
  });

  test('allows only skips of tests that exist', () => {
    const skips = env.FLOTILLA_ALLOWED_SKIPS.trim()
      .split('\n')
      .map((line) => line.split(' > '));
    expect(skips.filter(([file, title = '']) => !read(file).includes(title))).toEqual([]);
  });

  test('is clean under actionlint', (context) => {
    const { error, status, stdout } = run('actionlint', WORKFLOW);
    context.skip(error !== undefined, 'actionlint is not installed');
    expect({ status, stdout }).toEqual({ status: 0, stdout: '' });
  });
});

describe('npm run check', () => {
  const [own, named, other] = [
    'packages/3-store/client/test/a.slow.test.ts',
    'apps/server/e2e/locks.test.ts',
    'apps/server/e2e/tls.test.ts',
  ];

  test.for([
    ['packages/3-store/client/src/index.ts', { chosen: [own, named], uncovered: [] }],
    [other, { chosen: [other], uncovered: [] }],
    ['nx.json', { chosen: [], uncovered: ['nx.json'] }],
  ])('chooses the tests for a change of %s', ([path, expected]) => {
    expect(testsFor([path], [own, named, other])).toEqual(expected);
  });

  test('has no pattern in its table that matches nothing', () => {
    const files = sourceFiles();
    const isStale = (pattern) => !files.some((path) => posix.matchesGlob(path, pattern));
    expect(TESTS_BY_PATH.flat(2).filter(isStale)).toEqual([]);
  });
});
