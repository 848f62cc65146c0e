import { unlink as unlinkThen } from 'node:fs';
import { stat, unlink, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { codeOf } from './node-error.js';

const PROBE_FILE = 'lock.question';
const ANSWER_EVERY_MS = 250;
const POLL_INTERVAL_MS = 50;

/** The folders of a process share a timer: waking up is most of the work of an idle node. */
const answers = new Set<() => void>();
let answering: NodeJS.Timeout | undefined;

/**
 * Probes whether the owner of a folder is alive, by creating a file that the owner removes. It needs only the folder,
 * so it works with owners in other containers, whose pids mean nothing here.
 */
export async function probeOwner(folder: string, waitMs: number): Promise<boolean> {
  const probe = join(folder, PROBE_FILE);
  await writeFile(probe, '');
  const end = performance.now() + waitMs;
  while (performance.now() < end) {
    await delay(POLL_INTERVAL_MS);
    if (!(await exists(probe))) return true;
  }
  // Only one of the two can remove the file, so even an answer at the last moment counts.
  return !(await remove(probe));
}

/** Answers probes of a folder until the returned function is called. */
export function answerProbes(folder: string): () => void {
  const probe = join(folder, PROBE_FILE);
  // This nearly always fails, which costs less with a callback than with a promise.
  const answer = (): void => unlinkThen(probe, () => undefined);
  answers.add(answer);
  answering ??= setInterval(() => answers.forEach((each) => each()), ANSWER_EVERY_MS).unref();
  return () => {
    answers.delete(answer);
    if (answers.size > 0) return;
    clearInterval(answering);
    answering = undefined;
  };
}

async function exists(path: string): Promise<boolean> {
  try {
    await stat(path);
    return true;
  } catch (error) {
    if (codeOf(error) === 'ENOENT') return false;
    throw error;
  }
}

/** Removes a file; false if it does not exist. */
async function remove(path: string): Promise<boolean> {
  try {
    await unlink(path);
    return true;
  } catch (error) {
    if (codeOf(error) === 'ENOENT') return false;
    throw error;
  }
}
