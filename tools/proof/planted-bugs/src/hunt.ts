import { spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import type { SuiteReport, SuiteTask } from './suite/suite-report.js';

/** Entry of the bundled suite, relative to the root of the repository. */
export const SUITE_ENTRY = 'tools/proof/planted-bugs/src/suite/suite.ts';

/** The result of running the suite with one bundle. */
export type HuntResult =
  | {
      readonly kind: 'found';
      readonly part: string;
      readonly by: string;
      readonly seed: number;
      /** Number of seeds tried; 0 if none were used. */
      readonly seeds: number;
      /** Processor time of the suite. */
      readonly seconds: number;
      readonly message: string;
    }
  /** No findings. */
  | { readonly kind: 'clean'; readonly seeds: number; readonly seconds: number }
  /** The process hung or was killed. The computer may be the cause, so the bug is neither found nor missed. */
  | { readonly kind: 'stopped'; readonly seeds: number; readonly seconds: number; readonly message: string };

/** A process that reports nothing for this long is stopped (ms). A run takes seconds. */
export const SILENCE_MS_MAX = 600_000;
/** How much of the error output is kept (characters). */
const STDERR_MAX = 2_000;

/** Runs a bundled suite in a separate process until it finds something, ends or hangs. */
export function hunt(bundle: string, task: SuiteTask, silenceMsMax: number = SILENCE_MS_MAX): Promise<HuntResult> {
  const child = spawn(process.execPath, [bundle, JSON.stringify(task)], {
    stdio: ['ignore', 'pipe', 'pipe'],
  });
  return new Promise((resolve) => {
    let seed = 0;
    let part = '';
    let seeds = 0;
    let stderr = '';
    let timer: NodeJS.Timeout | undefined;
    const finish = (result: HuntResult): void => {
      clearTimeout(timer);
      child.kill('SIGKILL');
      resolve(result);
    };
    const found = (by: string, message: string, seconds = 0): void =>
      finish({ kind: 'found', part, by, seed, seeds, seconds, message });
    const stopped = (why: string): void =>
      finish({ kind: 'stopped', seeds, seconds: 0, message: `${why}, in ${part || 'its start'}, seed ${seed}` });
    const restartTimer = (): void => {
      clearTimeout(timer);
      timer = setTimeout(() => stopped(`no report for ${silenceMsMax} ms`), silenceMsMax);
    };
    restartTimer();
    child.stderr.on('data', (chunk: Buffer) => {
      stderr = (stderr + chunk.toString()).slice(-STDERR_MAX);
    });
    createInterface({ input: child.stdout }).on('line', (line) => {
      if (child.killed || !line.startsWith('{')) return;
      const report = JSON.parse(line) as SuiteReport;
      restartTimer();
      part = report.part;
      seeds = report.seeds;
      if (report.kind === 'clean') return finish({ kind: 'clean', seeds, seconds: report.cpuMs / 1000 });
      seed = report.seed;
      if (report.kind === 'found') found(report.by, report.message, report.cpuMs / 1000);
    });
    // A process that ends without a report has crashed, unless it was killed. V8 aborts when its heap is full.
    child.on('close', (code, signal) => {
      if (signal !== null && signal !== 'SIGABRT') stopped(`killed by ${signal}`);
      else found('process died', `${signal ?? `exit code ${String(code)}`}: ${stderr}`);
    });
  });
}
