import { FlotillaError } from '@flotilla/errors';
import { VirtualWorld } from '@flotilla/runtime/virtual';
import { describe, expect, test } from 'vitest';
import type { CopyQuestion, CopyStep } from '../format/file-pieces.js';
import { forwardQuestion } from './copy-forwarding.js';
import { CopyRoute } from './copy-route.js';
import { stepsOfCopy } from './copy-steps.js';

const failure = (code: 'StorageCorrupt' | 'Overloaded' | 'Timeout') =>
  new FlotillaError(code, { message: 'no', details: {} as never });

/**
 * Copies a file of three steps from the members 1 to 3. Resolves to the member that has served the last step.
 *
 * @param newest The member that it must read, or 0
 */
async function staleCopy(files: readonly string[], receiverOf: (meant: number, turn: number) => number, newest = 1) {
  const begun = new Set<string>();
  const ask = async (node: number, { id, step }: CopyQuestion): Promise<CopyStep> => {
    const [file, copy] = [files[node - 1], `${node} ${id}`];
    if (file === 'silent') throw failure('Timeout');
    if (step === undefined) begun.delete(copy);
    if (step === 0 && file === 'busy') throw failure('Overloaded');
    if (step === 0 && file === 'missing') return { kind: 'missing' };
    if (step === 0) begun.add(copy);
    if (!begun.has(copy)) return { kind: 'forgotten' };
    if (step === 2) begun.delete(copy);
    if (step === 2 && file === 'damaged') throw failure('StorageCorrupt');
    return { kind: 'pieces', pieces: [{}], record: step === 2 ? { node } : undefined } as never;
  };
  let turn = 0;
  const route = new CopyRoute(
    (question) => {
      const own = receiverOf(question.node, turn++);
      const others = [1, 2, 3].filter((node) => node !== own && files[node - 1] !== 'down');
      return forwardQuestion({ own, others, ask }, question);
    },
    { consistency: 'stale' },
    newest,
  );
  const runtime = new VirtualWorld().createRuntime();
  let last: unknown;
  try {
    for await (const step of stepsOfCopy(runtime, 'a', (question) => route.ask(question))) last = step;
    return last;
  } finally {
    expect(begun).toEqual(new Set());
  }
}

describe.each([
  { way: 'the member that is meant, or else the first', receiverOf: (meant: number) => meant || 1 },
  { way: 'the members in turn', receiverOf: (_: number, turn: number) => 1 + (turn % 3) },
  { way: 'always the second member', receiverOf: () => 2 },
])('if its questions reach $way, a stale copy', ({ receiverOf }) => {
  test.each([
    { does: 'stays with one member', files: ['good', 'good', 'good'], node: 1 },
    { does: 'passes over damaged files', files: ['damaged', 'damaged', 'good'], node: 3 },
    { does: 'passes over a replica that is behind a damaged one', files: ['damaged', 'missing', 'good'], node: 3 },
  ])('$does', async ({ files, node }) => {
    expect(await staleCopy(files, receiverOf)).toMatchObject({ record: { node } });
  });

  test.each(['damaged', 'missing'])('reports damage if the other files are %s', async (other) => {
    await expect(staleCopy(['damaged', other, other], receiverOf)).rejects.toMatchObject({ code: 'StorageCorrupt' });
  });

  test('waits if the member with the newest replica is busy', async () => {
    await expect(staleCopy(['busy', 'good', 'good'], receiverOf)).rejects.toMatchObject({ code: 'Overloaded' });
  });
});

test.each(['down', 'silent'])('a stale copy passes over a member that is %s', async (state) => {
  expect(await staleCopy([state, 'damaged', 'good'], () => 2, 0)).toMatchObject({ record: { node: 3 } });
});

test.each(['down', 'silent'])('no other member stands in for the newest one while that is %s', async (state) => {
  await expect(staleCopy([state, 'missing', 'good'], () => 2)).rejects.toMatchObject({ code: 'NotReady' });
});

test.each([
  { file: 'good', result: { status: 'fulfilled', value: { record: { node: 2 } } } },
  { file: 'busy', result: { status: 'rejected', reason: { code: 'Overloaded' } } },
])(
  'a stale copy whose member is busy goes to the one that gets its retry, which is $file',
  async ({ file, result }) => {
    const copy = staleCopy(['busy', file, 'good'], (meant) => (meant === 0 ? 1 : 2), 0);
    expect(await Promise.allSettled([copy])).toMatchObject([result]);
  },
);
