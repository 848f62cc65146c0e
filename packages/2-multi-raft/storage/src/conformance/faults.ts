import type { FilesFault } from '../memory/files-call.js';
import { MemoryFiles } from '../memory/memory-files.js';

/** The moments of a call at which a crash is injected. */
export const CRASH_MOMENTS = ['before', 'during', 'after'] as const;

/** Which fault happens at which call. */
export interface FaultPlan {
  readonly call: number;
  readonly fault: FilesFault;
}

/** A script that was run on a disk, until its end or its first error. */
export interface Run {
  readonly files: MemoryFiles;
  /** The error that stopped the run, if any. */
  readonly error: unknown;
}

/** Runs a script on a new disk. Without a plan no fault is injected, and the script must not fail. */
export async function runScript(
  plan: FaultPlan | undefined,
  script: (files: MemoryFiles) => Promise<void>,
): Promise<Run> {
  const files = new MemoryFiles({ onCall: (call) => (call.number === plan?.call ? plan.fault : undefined) });
  try {
    await script(files);
    return { files, error: undefined };
  } catch (error) {
    if (plan === undefined) throw error;
    return { files, error };
  }
}

/** Copies of a disk with one flipped bit: one for each byte that is not skipped. */
export function* flippedCopies(
  disk: MemoryFiles,
  skips?: (bytes: Uint8Array, at: number) => boolean,
): Generator<{ readonly flipped: MemoryFiles; readonly where: string }> {
  for (const path of disk.paths()) {
    const bytes = disk.peek(path) ?? new Uint8Array(0);
    for (const [at, byte] of bytes.entries()) {
      if (skips?.(bytes, at) === true) continue;
      const flipped = disk.crash('all');
      flipped.tamper(path, at, Uint8Array.of(byte ^ (1 << (at % 8))));
      yield { flipped, where: `byte ${at} of ${path} flipped` };
    }
  }
}
