// npm test: builds, checks and tests every project with Nx, and prints the number of passed, failed and skipped tests
// on all runtimes in the last line. The numbers come from the summaries of the test runners, which Nx also prints for
// cached tasks.
import { spawn } from 'node:child_process';
import { nx, root } from './nx.mjs';

const targets = ['build', 'typecheck', 'lint', 'test', 'test-deno', 'test-browser', 'e2e', 'e2e-mixed', 'e2e-deno'];
// One more task in parallel than usual, as the tests of the transports mostly wait for the network.
const how = ['--output-style=static', '--nxBail=false', '--parallel=3'];
const child = spawn(process.execPath, [nx, 'run-many', '-t', ...targets, ...how, ...process.argv.slice(2)], {
  cwd: root,
  stdio: ['ignore', 'pipe', 'inherit'],
  env: { ...process.env, FORCE_COLOR: '0', NO_COLOR: '1', NX_TUI: 'false' },
});

const counts = { passed: 0, failed: 0, skipped: 0 };
/** Repeated at the end, since the whole output has thousands of lines. */
const failures = [];
let isInFailure = false;
let rest = '';
child.stdout.setEncoding('utf8');
child.stdout.on('data', (text) => {
  process.stdout.write(text);
  const lines = (rest + text).split('\n');
  rest = lines.pop() ?? '';
  for (const line of lines) count(line);
});

function count(line) {
  // vitest prints "      Tests  3 failed | 12 passed | 1 skipped (16)"; our own runners end a line with "(1 skipped)".
  const plain = line.replaceAll(/\u001B\[[0-9;]*m/g, '');
  const isFailure = /^\s*FAIL\s|^Failed tasks:/.test(plain);
  if (isFailure || isInFailure) failures.push(plain.slice(0, 300));
  isInFailure = isFailure || (isInFailure && /^(- \S+:\S+)?$/.test(plain));
  const summary = /^\s*Tests\s+(.*\d+ (?:passed|failed|skipped).*)$/.exec(plain);
  if (summary !== null) {
    for (const [, number, kind] of summary[1].matchAll(/(\d+) (passed|failed|skipped)/g))
      counts[kind] += Number(number);
  } else {
    const skipped = /^skipped: .*\((\d+) skipped\)$/.exec(plain);
    if (skipped !== null) counts.skipped += Number(skipped[1]);
  }
}

child.on('close', (code) => {
  count(rest);
  for (const line of failures) if (line !== '') process.stdout.write(`failure: ${line}\n`);
  if (code !== 0 && counts.failed === 0) counts.failed = 1;
  process.stdout.write(`\n${counts.passed} passed, ${counts.failed} failed, ${counts.skipped} skipped\n`);
  process.exit(code === 0 && counts.failed === 0 ? 0 : 1);
});
