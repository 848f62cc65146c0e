import { unlink as unlinkThen } from 'node:fs';
import { stat, unlink, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { codeOf } from './node-error.js';

const QUESTION_FILE = 'lock.question';
const ANSWER_EVERY_MS = 250;
const LOOK_EVERY_MS = 50;

/** The folders of a process share a timer: waking up is most of the work of an idle node. */
const answers = new Set<() => void>();
let answering: NodeJS.Timeout | undefined;

/**
 * Asks the owner of a folder whether it is alive, by creating a file that the owner removes. Needs only the folder, so
 * it works with owners in other containers, whose pids mean nothing here.
 */
export async function doesOwnerAnswer(folder: string, waitMs: number): Promise<boolean> {
  const question = join(folder, QUESTION_FILE);
  await writeFile(question, '');
  const end = performance.now() + waitMs;
  while (performance.now() < end) {
    await delay(LOOK_EVERY_MS);
    if (!(await isThere(question))) return true;
  }
  // Only one of the two can remove the file, so even an answer at the last moment counts.
  return !(await remove(question));
}

/** Answers questions about a folder until the returned function is called. */
export function answerQuestions(folder: string): () => void {
  const question = join(folder, QUESTION_FILE);
  // This nearly always fails, which costs less with a callback than with a promise.
  const answer = (): void => unlinkThen(question, () => undefined);
  answers.add(answer);
  answering ??= setInterval(() => answers.forEach((each) => each()), ANSWER_EVERY_MS).unref();
  return () => {
    answers.delete(answer);
    if (answers.size > 0) return;
    clearInterval(answering);
    answering = undefined;
  };
}

async function isThere(path: string): Promise<boolean> {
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
