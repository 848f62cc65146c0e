/** Runs steps that close something, in the given order. All of them run, also after a step has failed. */
export async function closeInOrder(...steps: (() => Promise<void>)[]): Promise<void> {
  await using stack = new AsyncDisposableStack();
  for (const step of steps.toReversed()) stack.defer(step);
}
