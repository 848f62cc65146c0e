// `npm run check`: the quickest checks first, then the long tests that the changed paths need. Stops at the first
// failure.
import { spawnSync } from 'node:child_process';
import { relative } from 'node:path';
import { findChromium } from '../../proof/fleet/src/chromium.ts';
import { Command } from 'commander';
import { changedSince, hasHistory, isCommit } from './git.mjs';
import { listTests, VITEST } from './list-tests.mjs';
import { testsFor } from './tests-by-path.mjs';
import { root } from './workspace.mjs';

const LONG_PROJECTS = ['slow', 'checks', ...(findChromium() === undefined ? [] : ['chromium']), 'e2e'];

const program = new Command('npm run check --')
  .argument('[files...]', 'treat these files as the change')
  .option('--since <commit>', 'compare with this commit (default: origin/main, or else main)')
  .option('--list', 'print what would run')
  .parse();
const { since, list } = program.opts();

const tests = listTests(LONG_PROJECTS, { isFull: process.env.FLOTILLA_FULL === '1', filter: ['.test.'] });
const { chosen, uncovered } = testsFor(changedPaths(), [...new Set(tests.map(({ path }) => path))]);
const byProject = Map.groupBy(tests, ({ project }) => project);

step('types', 'npm', 'run', '-s', 'typecheck');
step('build', 'npm', 'run', '-s', 'build');
step('linter', 'npm', 'run', '-s', 'lint');
step('API report, layers and house rules', 'node', VITEST, 'run', '--project=rules');
step('fast tests', 'node', VITEST, 'run', '--project=fast', '--project=smoke');
const leftOut = [];
for (const [project, own] of byProject) {
  const paths = own.map(({ path }) => path).filter((path) => chosen.includes(path));
  if (paths.length > 0) step(project, 'node', VITEST, 'run', `--project=${project}`, '--maxWorkers=3', ...paths);
  if (paths.length < own.length) leftOut.push(`${project}: ${own.length - paths.length} of ${own.length} files`);
}
leftOut.push(
  ...['chromium', 'deno', 'simulator', 'site'].filter((name) => !byProject.has(name)).map((name) => `${name}: all`),
);
printList('Left out (.ci/run STEP runs them):', leftOut);
printList('No long test is listed for these changes, so run .ci/run:', uncovered);
if (!list) console.log(`\ncheck passed in ${Math.round(process.uptime())} s`);

function changedPaths() {
  if (program.args.length > 0) return program.args.map((path) => relative(root, path));
  if (since !== undefined && !isCommit(since)) program.error(`error: --since ${since} is not a commit of this clone`);
  if (!hasHistory) {
    console.log('Without a git history, name the files that you have changed: npm run check -- FILE...');
    return [];
  }
  const base = since ?? ['origin/main', 'main', 'HEAD'].find(isCommit);
  const paths = changedSince(base);
  console.log(`Files changed since ${base}: ${paths.length}`);
  return paths;
}

function step(title, command, ...args) {
  console.log(`\n=== ${title}, after ${Math.round(process.uptime())} s: ${command} ${args.join(' ')}`);
  if (list || spawnSync(command, args, { cwd: root, stdio: 'inherit' }).status === 0) return;
  console.error(`\ncheck FAILED: ${title}. Later steps did not run.`);
  process.exit(1);
}

function printList(heading, lines) {
  if (lines.length > 0) console.log(`\n${[heading, ...lines].join('\n  ')}`);
}
