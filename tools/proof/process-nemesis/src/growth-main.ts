#!/usr/bin/env node
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Command } from 'commander';
import { playGrowth } from './growth/growth.js';
import { checkLatency } from './growth/latency.js';
import { story } from './processes/testbed.js';

const QUIET_MS = 10_000;

/** How much longer the clients pause under a light load. */
const LIGHT_SLOWDOWN = 30;

const { latency, light } = new Command('growth')
  .description('real servers grow, heal, split and shrink under load; checks the results and latency of their clients')
  .option('--no-latency', 'do not measure or check latency, as on a busy computer')
  .option('--light', 'a few hundred requests per second instead of a few thousand', false)
  .showHelpAfterError()
  .parse()
  .opts<{ readonly latency: boolean; readonly light: boolean }>();

// Exit handlers stop the servers.
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) process.once(signal, () => process.exit(130));

const print = (line: string): void => void process.stdout.write(`${line}\n`);
const folder = await mkdtemp(join(tmpdir(), 'flotilla-growth-'));

async function play(): Promise<readonly string[]> {
  const report = await playGrowth({
    folder,
    slowdown: light ? LIGHT_SLOWDOWN : 1,
    quietMs: latency ? QUIET_MS : 0,
    say: story(folder, print),
  });
  if (report.problems.length > 0) return report.problems;
  print(`${report.operations} operations: linearizable, none lost; ${report.events} events: the watches missed none`);
  if (!latency) return [];
  const { lines, problems } = checkLatency(report);
  for (const line of lines) print(line);
  return problems;
}

const problems = await play().catch((error: Error) => [error.message]);
for (const problem of problems) print(`problem: ${problem}`);
if (problems.length === 0) await rm(folder, { recursive: true, force: true, maxRetries: 5 });
print(problems.length === 0 ? 'PASSED' : `FAILED; data, logs and history: ${folder}`);
process.exitCode = problems.length === 0 ? 0 : 1;
