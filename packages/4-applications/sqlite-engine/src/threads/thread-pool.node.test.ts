import { expect, onTestFinished, test } from 'vitest';
import type { Question } from './thread-messages.js';
import { ThreadPool } from './thread-pool.js';

/** It keeps each tenant open, and its outcomes are the tenants that it was told to close. */
const THREAD = `
  const { parentPort } = process.getBuiltinModule('node:worker_threads');
  const closed = [];
  const answer = (value) => parentPort.postMessage({ answer: { value } });
  parentPort.on('message', ({ kind, name }) => {
    if (kind === 'close') closed.push(name);
    if (kind === 'run') answer({ outcomes: closed, isKept: true, room: 'free' });
  });
  answer({});
`;

test('a thread closes the tenant that the pool forgets, so that its lock cannot block another thread', async () => {
  const pool = new ThreadPool(THREAD, {} as ConstructorParameters<typeof ThreadPool>[1], { usual: 1, most: 1 });
  onTestFinished(() => pool.stop());
  await pool.start(1);
  const closedBefore = async (path: string) => {
    using run = await pool.run({ question: { kind: 'run' } as Question, name: 'add', path, watch: undefined });
    return run.outcomes;
  };
  for (const path of ['a', 'b', 'c', 'd', 'e']) expect(await closedBefore(path)).toEqual([]);
  expect(await closedBefore('f')).toEqual(['a']);
});
