// `.ci/run` and `npm run test:full`. Every step runs even if an earlier one has failed. A test that this computer
// cannot run is listed at the end; with CI=true it fails its step, unless tools/vitest/allowed-skips.ts allows that.
import { randomInt } from 'node:crypto';
import { appendFileSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { root } from '../checks/src/workspace.mjs';
import { findChromium } from '../proof/fleet/src/chromium.ts';
import { currentTree, reportOf, resultOf, RESULTS_FOLDER, saveResult } from './results.mjs';
import { inBackground, runCommands } from './run-commands.mjs';
import { FULL_STEPS, PARTS, USUAL_STEPS } from './steps.mjs';

const namesOf = (steps) => steps.map(({ name }) => name);

const USAGE = [
  'usage: .ci/run [STEP...]',
  `  ${namesOf(USUAL_STEPS).join(' ')}`,
  'usage: .ci/run --full [PART | STEP...]    runs the named steps, and the steps of the parts that are not green',
  ...Object.entries(PARTS).map(([part, steps]) => `  ${part}: ${namesOf(steps).join(' ')}`),
  'usage: .ci/run --status                   shows the results of the full tests',
].join('\n');

const BUILD = { name: 'build', commands: () => [['npm', 'run', '-s', 'build']] };
const LINES_OF_A_FAILURE = 80;

const { full, status, names } = readArguments();
const isCi = process.env.CI === 'true';
const logs = full ? RESULTS_FOLDER : join(root, 'output/ci');
const print = (data) => process.stdout.write(data);

if (status) process.exitCode = printReport() ? 0 : 1;
else process.exitCode = (await (full ? runFullTests() : runUsualTests())) ? 0 : 1;

function readArguments() {
  const flag = { type: 'boolean', default: false };
  const options = { full: flag, status: flag, help: { ...flag, short: 'h' } };
  try {
    const { values, positionals } = parseArgs({ options, allowPositionals: true });
    if (values.help) {
      console.log(USAGE);
      process.exit(0);
    }
    const known = values.full ? [...Object.keys(PARTS), ...namesOf(FULL_STEPS)] : namesOf(USUAL_STEPS);
    const unknown = positionals.find((name) => !known.includes(name));
    if (unknown !== undefined) throw new Error(`unknown step: ${unknown}`);
    return { ...values, names: positionals };
  } catch (error) {
    console.error(`${error.message}\n${USAGE}`);
    return process.exit(2);
  }
}

async function runUsualTests() {
  const steps = USUAL_STEPS.filter(({ name }) => names.length === 0 || names.includes(name));
  if (!(await prepare(steps))) return false;
  const runs = [];
  for (const step of steps) {
    const isBackground = step.isBackground === true && steps.length > 1;
    const run = runStep(step, { isBackground });
    runs.push(run);
    if (!isBackground) await run;
  }
  const ended = await Promise.all(runs);
  const failed = printFailures(ended);
  const lines = [
    ...new Set(ended.flatMap(({ notTried }) => notTried)),
    ...ended.map(verdictOf),
    `total  ${String(Math.round(process.uptime())).padStart(5)} s`,
    `steps: ${steps.length - failed} passed, ${failed} failed`,
  ];
  console.log(`\n${lines.join('\n')}`);
  return failed === 0;
}

async function runFullTests() {
  const tree = currentTree();
  const ofParts = Object.entries(PARTS).flatMap(([part, steps]) =>
    names.length === 0 || names.includes(part) ? steps : [],
  );
  const steps = FULL_STEPS.filter(
    (step) => names.includes(step.name) || (ofParts.includes(step) && resultOf(step, tree).state !== 'green'),
  );
  if (steps.length > 0 && !(await prepare(steps))) return false;
  const newSeed = randomInt(1, 2 ** 30);
  const ended = [];
  const runInTurn = async (some, isBackground = false) => {
    for (const step of some) ended.push(await runFullStep(step, tree, newSeed, isBackground));
  };
  // These steps build the packages, which would replace the files that a step in the background runs.
  const building = [...PARTS.code, ...PARTS.installs];
  const {
    first = [],
    background = [],
    later = [],
  } = Object.groupBy(steps, (step) =>
    building.includes(step) ? 'first' : step.isBackground === true ? 'background' : 'later',
  );
  await runInTurn(first);
  await Promise.all([runInTurn(later), runInTurn(background, later.length > 0)]);
  const failed = printFailures(ended);
  console.log();
  printReport();
  return failed === 0;
}

async function runFullStep(step, tree, newSeed, isBackground) {
  // A step that has not passed keeps its seed, since a new seed could hide the failure.
  const earlier = resultOf(step, tree);
  const seed = Number(process.env.FLOTILLA_SEED ?? (earlier.passed === true ? newSeed : (earlier.seed ?? newSeed)));
  saveResult(step, tree, { seed });
  const run = await runStep(step, { isBackground, seed, env: { FLOTILLA_FULL: '1', FLOTILLA_SEED: String(seed) } });
  saveResult(step, tree, { seed, passed: run.passed, seconds: run.seconds, notTried: run.notTried });
  return run;
}

/** Builds the packages, and meanwhile installs the programs that only tests need. */
async function prepare(steps) {
  // The tests start many processes, and Node spends a third of each start on compiling.
  const compiled = mkdtempSync(join(tmpdir(), 'flotilla-compiled-'));
  process.on('exit', () => rmSync(compiled, { recursive: true, force: true }));
  // Nx and Vitest get CI=true in any case, so that they ask nothing and write no snapshots.
  Object.assign(process.env, { CI: 'true', FLOTILLA_CI: isCi ? '1' : '0', NO_COLOR: '1' });
  process.env.NODE_COMPILE_CACHE = compiled;
  mkdirSync(logs, { recursive: true });
  const hasShare = namesOf(steps).includes('nightly-share');
  const install = ['.ci/install-tools', ...(hasShare ? ['slow', 'checks', 'e2e'] : namesOf(steps))];
  const installing = runCommands([install], print, full || hasShare ? { FLOTILLA_FULL: '1' } : {});
  const { passed } = await runStep(BUILD, {});
  await installing;
  return passed;
}

async function runStep({ name, commands }, { isBackground = false, seed, env }) {
  const [log, beganMs] = [join(logs, `${name}.log`), performance.now()];
  const write = (data) => {
    appendFileSync(log, data);
    if (!isBackground) print(data);
  };
  writeFileSync(log, '');
  write(`\n=== ${name}${seed === undefined ? '' : `, with FLOTILLA_SEED=${seed}`}\n`);
  const lacksBrowser = name === 'chromium' && findChromium() === undefined;
  if (lacksBrowser) write('Not tried: the step chromium (no Chromium)\n');
  const own = commands(seed).map((command) => (isBackground ? inBackground(command) : command));
  const passed = lacksBrowser ? !isCi : await runCommands(own, write, env);
  const lines = readFileSync(log, 'utf8').trimEnd().split('\n');
  const notTried = lines.filter((line) => line.startsWith('Not tried: '));
  const run = { name, passed, seconds: Math.round((performance.now() - beganMs) / 1_000), lines, notTried };
  write(`${verdictOf(run)}\n`);
  return run;
}

function verdictOf({ name, passed, seconds }) {
  return `${passed ? 'ok    ' : 'FAILED'} ${String(seconds).padStart(5)} s  ${name}`;
}

/** A long log is often cut to its end, so the failures come last. Returns their number. */
function printFailures(runs) {
  const failed = runs.filter(({ passed }) => !passed);
  for (const { name, lines } of failed)
    console.log(`\n=== end of the output of ${name}\n${lines.slice(-LINES_OF_A_FAILURE).join('\n')}`);
  return failed.length;
}

function printReport() {
  const { text, isGreen } = reportOf(currentTree());
  console.log(text);
  return isGreen;
}
