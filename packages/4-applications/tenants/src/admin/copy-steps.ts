import { toHex } from '@flotilla/bytes/internal';
import { notReady } from '@flotilla/errors/internal';
import { delay, type Runtime } from '@flotilla/runtime';
import type { CopyQuestion, CopyStep } from '../format/file-pieces.js';
import { tenantName } from '../format/tenant-errors.js';

/** The pause while a large change of the tenant is being finished (ms). */
const PAUSE_MS = 100;
const STARTS_MAX = 10;
/** The timeout of the call that gives a copy up (ms). It has no signal, since that has often fired. */
export const GIVE_UP_MS = 1_000;

/** Asks for the steps of a copy until one is the last. After a step `forgotten`, all pages come again. */
export async function* stepsOfCopy(
  runtime: Runtime,
  key: string,
  ask: (question: CopyQuestion) => Promise<CopyStep>,
): AsyncGenerator<CopyStep, void, undefined> {
  for (let start = 0; start < STARTS_MAX; start++) {
    const id = toHex(runtime.randomBytes(8));
    let hasEnded = false;
    try {
      for (let step = 0; ; step++) {
        const answer = await ask({ key, id, step });
        hasEnded = answer.kind === 'missing' || (answer.kind === 'pieces' && answer.record !== undefined);
        yield answer;
        if (answer.kind === 'forgotten') break;
        if (answer.kind === 'missing' || hasEnded) return;
        if (answer.pieces.length === 0) await delay(runtime, PAUSE_MS);
      }
    } finally {
      // Also after `forgotten`, which may have come from another member than the one that has the copy.
      if (!hasEnded) await giveUp(() => ask({ key, id, step: undefined }));
    }
  }
  throw notReady(`the copy of ${tenantName(key)} was interrupted ${STARTS_MAX} times`);
}

async function giveUp(tell: () => Promise<CopyStep>): Promise<void> {
  try {
    await tell();
  } catch {
    // The member forgets an idle copy by itself, only later.
  }
}
