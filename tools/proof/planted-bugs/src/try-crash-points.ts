import { execFile } from 'node:child_process';
import { type HuntResult, SILENCE_MS_MAX } from './hunt.js';

/** The layers of the crash points; see their README. */
export const CRASH_LAYERS = ['storage', 'flips', 'node', 'tenants'] as const;
export type CrashLayer = (typeof CRASH_LAYERS)[number];

/** Entry of the crash points, relative to the root of the repository. */
export const CRASH_POINTS_ENTRY = 'tools/proof/crash-points/src/main.ts';

/** Name of this part of the suite in results. */
const PART = 'crash-points';

/** Runs a quick sample of one layer's bundled crash points in a separate process. A failed recovery is a finding. */
export function tryCrashPoints(bundle: string, layer: CrashLayer): Promise<HuntResult> {
  const startedAt = performance.now();
  const args = [bundle, '--quick', '--only', layer];
  const options = { timeout: SILENCE_MS_MAX, killSignal: 'SIGKILL', maxBuffer: Infinity } as const;
  return new Promise((resolve) => {
    execFile(process.execPath, args, options, (error, stdout, stderr) => {
      const spent = { seeds: 0, seconds: (performance.now() - startedAt) / 1000 };
      const message = (stdout + stderr).trimEnd().split('\n').slice(-3).join('; ');
      if (error === null) resolve({ kind: 'clean', ...spent });
      else if (error.signal) resolve({ kind: 'stopped', ...spent, message: `killed by ${error.signal}, in ${PART}` });
      else resolve({ kind: 'found', part: PART, by: layer, seed: 0, ...spent, message });
    });
  });
}
