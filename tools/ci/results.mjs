// The results of the full tests. Each step keeps its own, with the files that it has tested.
import { createHash } from 'node:crypto';
import { mkdirSync, readFileSync, renameSync, statSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { currentCommit, sourceFiles } from '../checks/src/git.mjs';
import { exists, root } from '../checks/src/workspace.mjs';
import { PARTS } from './steps.mjs';

export const RESULTS_FOLDER = resolve(root, process.env.FLOTILLA_TEST_RESULTS ?? 'output/full-tests');

/** The files as they are now, committed or not: { commit, hashes }, with a hash for each path. */
export function currentTree() {
  const paths = sourceFiles().filter((path) => statSync(join(root, path)).isFile());
  const hashes = new Map(paths.toSorted().map((path) => [path, sha256(readFileSync(join(root, path)))]));
  return { commit: currentCommit(), hashes };
}

/** A hash of those files of `tree` that can change the result of `step`. */
function treeHash(step, { hashes }) {
  return sha256(JSON.stringify([...hashes].filter(([path]) => !step.ignores.some((pattern) => pattern.test(path)))));
}

function sha256(data) {
  return createHash('sha256').update(data).digest('hex');
}

/** `run` is { seed } when the step begins, and { seed, passed, seconds, notTried } when it has ended. */
export function saveResult(step, tree, run, folder = RESULTS_FOLDER) {
  const file = join(folder, `${step.name}.json`);
  mkdirSync(folder, { recursive: true });
  const result = { ...run, commit: tree.commit, tree: treeHash(step, tree) };
  writeFileSync(`${file}.new`, `${JSON.stringify(result, undefined, 2)}\n`);
  renameSync(`${file}.new`, file);
}

/** What `saveResult` has stored, and the `state`: green, failed, unfinished, outdated or never run. */
export function resultOf(step, tree, folder = RESULTS_FOLDER) {
  const file = join(folder, `${step.name}.json`);
  if (!exists(file)) return { state: 'never run' };
  const result = JSON.parse(readFileSync(file, 'utf8'));
  if (result.passed === undefined) return { ...result, state: 'unfinished' };
  // A failure stays one until the step has passed, whatever has been edited since.
  if (!result.passed) return { ...result, state: 'failed' };
  return { ...result, state: result.tree === treeHash(step, tree) ? 'green' : 'outdated' };
}

/** The results of all steps as { text, isGreen }. */
export function reportOf(tree, folder = RESULTS_FOLDER) {
  const row = (part, name, state, minutes, commit) =>
    `${part.padEnd(14)}${name.padEnd(16)}${state.padEnd(11)}${minutes.padStart(7)}  ${commit}`.trimEnd();
  const results = Object.entries(PARTS).flatMap(([part, steps]) =>
    steps.map((step) => ({ part, name: step.name, ...resultOf(step, tree, folder) })),
  );
  const green = results.filter(({ state }) => state === 'green').length;
  const totalSeconds = results.reduce((sum, { seconds = 0 }) => sum + seconds, 0);
  const lines = [
    row('part', 'step', 'result', 'minutes', 'commit'),
    ...results.map(({ part, name, state, seconds, commit = '' }) =>
      row(part, name, state, seconds === undefined ? '' : (seconds / 60).toFixed(1), commit),
    ),
    ...new Set(results.flatMap(({ notTried = [] }) => notTried)),
    `${green} of ${results.length} steps are green. The last runs of all steps took ${Math.round(totalSeconds / 60)} minutes.`,
    `Their logs are in ${folder}`,
  ];
  return { text: lines.join('\n'), isGreen: green === results.length };
}
