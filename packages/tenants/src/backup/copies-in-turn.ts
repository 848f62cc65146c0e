import { untilAborted } from '@flotilla/client/internal/backup';

/**
 * Yields all of one copy after the other, while their first steps are on their way together. If it ends early, all
 * copies are given up at once, since each may wait for a member that does not answer.
 */
export async function* copiesInTurn<T>(
  copies: readonly AsyncGenerator<T, void, undefined>[],
  signal: AbortSignal,
): AsyncGenerator<T, void, undefined> {
  try {
    const begun = await untilAborted(
      Promise.all(copies.map(async (copy) => ({ copy, first: await copy.next() }))),
      signal,
    );
    for (const { copy, first } of begun) {
      // `yield*` would wait until this copy is given up, and only then reach the others.
      for (let step = first; step.done !== true; step = await untilAborted(copy.next(), signal)) yield step.value;
    }
  } finally {
    await Promise.all(copies.map((copy) => copy.return()));
  }
}
