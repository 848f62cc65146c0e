/*
 * The suite that searches for planted bugs. It is bundled with one bug or none and runs as a separate process. Its
 * argument is a task as JSON; it prints its reports as lines of JSON.
 */
import { type PlanOverrides, simulate, type Violation } from '@flotilla/simulator';
import { playScenario } from './scenarios/play-scenario.js';
import type { SuiteReport, SuiteTask } from './suite-report.js';

/** Duration of the faults in a short run (virtual ms). */
const SHORT_MS = 20_000;

const task = JSON.parse(process.argv[2] ?? '') as SuiteTask;
let part = task.focus.length === 0 ? 'random' : 'focused';
let seeds = 0;

function cpuMs(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1000;
}

function report(what: SuiteReport): void {
  process.stdout.write(`${JSON.stringify(what)}\n`);
}

/** Unhandled rejections are violations of the current run. */
function onUnhandled(listener: (error: unknown) => void): () => void {
  process.on('unhandledRejection', listener);
  process.on('uncaughtException', listener);
  return () => {
    process.off('unhandledRejection', listener);
    process.off('uncaughtException', listener);
  };
}

/**
 * Alternates between both modes. Most runs are short, since many starts and ends find more per minute than long runs.
 */
function shapeOf(seed: number): PlanOverrides {
  const mode = seed % 2 === 0 ? 'liveness' : 'safety';
  const faults = task.focus.length === 0 ? undefined : task.focus;
  return { mode, faults, faultsMs: seed % 5 === 0 ? undefined : SHORT_MS };
}

async function randomRun(seed: number): Promise<Violation | undefined> {
  const options = { ...shapeOf(seed), seeds: { from: seed, to: seed }, minimiseRuns: 0, onUnhandled };
  return (await simulate(options)).violations[0]?.violation;
}

/** Reports a run, and ends the process if it finds a violation. */
async function attempt(seed: number, run: () => Promise<Violation | undefined>): Promise<void> {
  report({ kind: 'begun', part, seed, seeds });
  const violation = await run();
  if (violation === undefined) return;
  report({ kind: 'found', part, by: violation.invariant, seed, seeds, cpuMs: cpuMs(), message: violation.message });
  process.exit(0);
}

while (seeds < task.seeds && cpuMs() <= (task.budgetMs ?? Infinity)) {
  const seed = task.fromSeed + seeds++;
  await attempt(seed, () => randomRun(seed));
}
for (const name of task.scenarios) {
  part = name;
  await attempt(0, () => playScenario(name, onUnhandled));
}
report({ kind: 'clean', part, seeds, cpuMs: cpuMs() });
process.exit(0);
