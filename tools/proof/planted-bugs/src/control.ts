import { join } from 'node:path';
import { bundleSuite } from './bundle.js';
import { hunt, type HuntResult, SUITE_ENTRY } from './hunt.js';
import type { SuiteTask } from './suite/suite-report.js';
import { CRASH_POINTS_ENTRY, type CrashLayer, tryCrashPoints } from './try-crash-points.js';

/** The suite with the unchanged sources. It runs each task once, and must find nothing. */
export class Control {
  /** All runs so far that were not clean, including those with a history that the checker could not decide. */
  readonly failures: Exclude<HuntResult, { readonly kind: 'clean' }>[] = [];
  readonly #suite: string;
  readonly #crashPoints: string;
  readonly #results = new Map<string, Promise<HuntResult>>();

  constructor(suite: string, crashPoints: string) {
    this.#suite = suite;
    this.#crashPoints = crashPoints;
  }

  static async make(root: string, folder: string): Promise<Control> {
    const suite = join(folder, 'control.mjs');
    await bundleSuite({ root, entry: SUITE_ENTRY, outfile: suite, bug: undefined });
    const crashPoints = join(folder, 'control-crash-points.mjs');
    await bundleSuite({ root, entry: CRASH_POINTS_ENTRY, outfile: crashPoints, bug: undefined });
    return new Control(suite, crashPoints);
  }

  run(task: SuiteTask): Promise<HuntResult> {
    return this.#once(JSON.stringify(task), () => hunt(this.#suite, task));
  }

  runCrashPoints(layer: CrashLayer): Promise<HuntResult> {
    return this.#once(layer, () => tryCrashPoints(this.#crashPoints, layer));
  }

  #once(key: string, run: () => Promise<HuntResult>): Promise<HuntResult> {
    const result =
      this.#results.get(key) ??
      run().then((outcome) => {
        if (outcome.kind !== 'clean') this.failures.push(outcome);
        return outcome;
      });
    this.#results.set(key, result);
    return result;
  }
}
