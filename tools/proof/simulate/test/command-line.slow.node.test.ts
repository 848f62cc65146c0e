import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { build } from 'esbuild';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';

const folder = mkdtempSync(join(tmpdir(), 'flotilla-simulate-'));
const program = join(folder, 'main.mjs');
const TIMEOUT_MS = 100_000;

function run(...args: string[]): { readonly code: number | null; readonly lines: string[]; readonly errors: string } {
  const { status, stdout, stderr } = spawnSync(process.execPath, [program, ...args], {
    encoding: 'utf8',
    timeout: TIMEOUT_MS,
  });
  return { code: status, lines: stdout.trimEnd().split('\n'), errors: stderr };
}

beforeAll(async () => {
  await build({
    entryPoints: [fileURLToPath(new URL('../src/main.ts', import.meta.url))],
    bundle: true,
    platform: 'node',
    format: 'esm',
    conditions: ['@flotilla/source'],
    outfile: program,
    banner: { js: "import { createRequire } from 'node:module'; const require = createRequire(import.meta.url);" },
  });
}, TIMEOUT_MS);

afterAll(() => rmSync(folder, { recursive: true, force: true }));

describe('simulate', () => {
  test('--seed prints the same hash each time, and a summary row', () => {
    const args = ['--seed', '3', '--faults-ms', '3000'];
    const first = run('simulate', ...args);
    expect(first.code).toBe(0);
    expect(first.lines[0]).toMatch(/^seed 3 hash [0-9a-f]{16}$/);
    expect(first.lines.at(-1)).toMatch(
      /^seeds 1 \| simulated hours \d+\.\d\d \| faults .+ \| operations \d+ (\| expired keys .+ )?\| violations 0$/,
    );
    expect(run('simulate', ...args).lines).toEqual(first.lines);
  });

  test('--subject machine runs a typed machine instead of the key-value store', () => {
    const args = ['--seed', '3', '--faults-ms', '2000', '--nodes', '1', '--mode', 'safety'];
    const { code, lines } = run(...args, '--subject', 'machine');
    expect(code).toBe(0);
    expect(lines[0]).not.toBe(run(...args).lines[0]);
  });

  test('--story prints the story in columns', () => {
    const { code, lines } = run('--seed', '3', '--faults-ms', '2000', '--nodes', '1', '--mode', 'safety', '--story');
    expect(code).toBe(0);
    expect(lines[1]).toMatch(/^ +ms {2}node {3}group {2}what$/);
    expect(lines[2]).toMatch(/^ +0\.0 {2}n1 {12}life 1 begins$/);
  });

  test('the run fails if a fault named in --faults never took effect', () => {
    const { code, lines } = run('--seed', '3', '--faults-ms', '2000', '--nodes', '1', '--faults', 'one-way-cut');
    expect(code).toBe(1);
    expect(lines.at(-2)).toBe('fault one-way-cut was planned but never took effect');
    expect(lines.at(-1)).toContain('violations 0');
  });

  test.each([
    [['--seed', 'x'], 'an integer of 0 or more'],
    [['--seeds', '5..2'], 'empty'],
    [['--seeds', '5'], 'a range of seeds'],
    [['--minutes', '0'], 'a number greater than 0'],
    [['--mode', 'chaos'], 'safety or liveness'],
    [['--seed', '1', '--seeds', '1..2'], '--seed runs a single seed'],
    [['--only', '1'], 'require --seed'],
    [['--faults', 'meteor'], 'there is no fault meteor'],
    [['--sed', '1'], '--seed'],
    [['torture', '--workers', '0'], 'at least 1'],
    [['torture', '--new-seeds', '0'], 'at least 1'],
    [['torture', '--new-seeds', '1', '--seeds', '1..2'], 'cannot be used with'],
  ])('invalid arguments are refused with a message: %j', (args, words) => {
    const { code, errors } = run(...args);
    expect(code).toBe(2);
    expect(errors).toContain(words);
  });
});

describe('torture', () => {
  test('distributes seeds over processes, and prints a table of faults and the summary row', () => {
    const { code, lines } = run('torture', '--seeds', '1..4', '--workers', '2', '--faults-ms', '2000');
    expect(code).toBe(0);
    expect(lines[0]).toBe('| Fault | Times |');
    expect(lines.at(-1)).toMatch(/^seeds 4 \| .+ \| violations 0$/);
  });

  test('--new-seeds first prints the command that repeats the run', () => {
    // The seeds are random, so the runs have no faults, and the test does not depend on their verdict.
    const flags = ['--nodes', '1', '--faults', 'none', '--faults-ms', '0'];
    const { lines } = run('torture', '--new-seeds', '2', '--workers', '1', ...flags);
    const [, from = '', to = '', rest] =
      /^repeat: npm run torture -- --seeds (\d+)\.\.(\d+) (.*)$/.exec(lines[0] ?? '') ?? [];
    expect([Number(to) - Number(from), rest]).toEqual([1, flags.join(' ')]);
    expect(run('torture', '--seeds', `${from}..${to}`, '--workers', '1', ...flags).lines).toEqual(lines.slice(1));
  });
});
