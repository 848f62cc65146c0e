// A program that imports instances and then searches should find them. The leaders index them in the background.
import { isFlotillaError } from '@flotilla/errors';
import { importNotesPrefix } from '@flotilla/protocol/internal';
import { pause } from '../request/long-calls.js';
import type { LinesContext } from './lines-api.js';

/** The longest wait, and the pause between two looks (ms). No member may run the machine, or another import goes on. */
const WAIT_MS = { most: 10_000, pause: 200 };

/** Resolves once no vShard has imported instances that lack their entries, or that cannot be found out. */
export async function whenIndexed(
  { store, runtime }: Pick<LinesContext, 'store' | 'runtime'>,
  signal: AbortSignal,
): Promise<void> {
  try {
    for (const until = runtime.now() + WAIT_MS.most; runtime.now() < until; await pause(runtime, WAIT_MS.pause, signal))
      if (!(await hasAny(store.scan({ prefix: importNotesPrefix() }, { keysOnly: true, bufferedPairsMax: 1, signal }))))
        return;
  } catch (error) {
    // The import has succeeded. Its token may only lack the right to look.
    if (!isFlotillaError(error)) throw error;
  }
}

async function hasAny(pairs: AsyncIterable<unknown>): Promise<boolean> {
  for await (const _ of pairs) return true;
  return false;
}
