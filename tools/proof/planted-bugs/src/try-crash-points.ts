import { spawn } from 'node:child_process';
import { type HuntResult, SILENCE_MS_MAX } from './hunt.js';

/** The layers of the crash points; see their README. */
export const CRASH_LAYERS = ['storage', 'flips', 'node'] as const;
export type CrashLayer = (typeof CRASH_LAYERS)[number];

/** Entry of the crash points, relative to the root of the repository. */
export const CRASH_POINTS_ENTRY = 'tools/proof/crash-points/src/main.ts';

/** Name of this part of the suite in results. */
const PART = 'crash-points';

/** Runs a quick sample of one layer's bundled crash points in a separate process. A failed recovery is a finding. */
export function tryCrashPoints(bundle: string, layer: CrashLayer): Promise<HuntResult> {
  const startedAt = performance.now();
  const child = spawn(process.execPath, [bundle, '--quick', '--only', layer], { stdio: ['ignore', 'pipe', 'inherit'] });
  const timer = setTimeout(() => child.kill('SIGKILL'), SILENCE_MS_MAX);
  let text = '';
  child.stdout.on('data', (chunk: Buffer) => {
    text += chunk.toString();
  });
  return new Promise((resolve) => {
    child.on('close', (code, signal) => {
      clearTimeout(timer);
      const seconds = (performance.now() - startedAt) / 1000;
      if (code === 0) return resolve({ kind: 'clean', seeds: 0, seconds });
      if (signal !== null)
        return resolve({ kind: 'stopped', seeds: 0, seconds, message: `killed by ${signal}, in ${PART}` });
      const message = text.trimEnd().split('\n').slice(-3).join('; ');
      resolve({ kind: 'found', part: PART, by: layer, seed: 0, seeds: 0, seconds, message });
    });
  });
}
