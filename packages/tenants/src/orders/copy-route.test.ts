import { FlotillaError } from '@flotilla/errors';
import { VirtualWorld } from '@flotilla/runtime/virtual';
import { expect, test } from 'vitest';
import { CopyRoute } from './copy-route.js';
import { stepsOfCopy } from './copy-steps.js';

/** Copies a file of three steps from the members 1 to 3. Resolves to the member that has served the last step. */
async function staleCopy(files: readonly string[], isRelayed: boolean) {
  const begun = new Set<string>();
  let turn = 0;
  const route = new CopyRoute(
    async ({ id, step }, _options, near) => {
      const node = near === 0 || isRelayed ? 1 + (turn++ % 3) : near;
      const [file, copy] = [files[node - 1], `${node} ${id}`];
      if (step === undefined) begun.delete(copy);
      if (step === 0) begun.add(copy);
      if (!begun.has(copy)) return { node, step: { kind: 'forgotten' } };
      if (file === 'missing') return { node, step: { kind: 'missing' } };
      if (file === 'damaged' && step === 2)
        throw new FlotillaError('StorageCorrupt', { message: 'no', details: {} as never });
      return { node, step: { kind: 'pieces', pieces: [{}], record: step === 2 ? { node } : undefined } as never };
    },
    { consistency: 'stale' },
    1,
  );
  const runtime = new VirtualWorld().createRuntime();
  let last: unknown;
  for await (const step of stepsOfCopy(runtime, 'a', (question) => route.ask(question))) last = step;
  return last;
}

test.each([false, true])('a stale copy stays with one member (relayed: %s)', async (isRelayed) => {
  expect(await staleCopy(['good', 'good', 'good'], isRelayed)).toMatchObject({ record: { node: 1 } });
});

test.each([false, true])('a stale copy passes over damaged files (relayed: %s)', async (isRelayed) => {
  expect(await staleCopy(['damaged', 'damaged', 'good'], isRelayed)).toMatchObject({ record: { node: 3 } });
});

test.each(['damaged', 'missing'])('a stale copy reports damage if the other files are %s', async (other) => {
  await expect(staleCopy(['damaged', other, other], false)).rejects.toMatchObject({ code: 'StorageCorrupt' });
});
