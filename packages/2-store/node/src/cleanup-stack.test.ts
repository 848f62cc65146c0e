import { expect, test } from 'vitest';
import { CleanupStack } from './cleanup-stack.js';

function recorded() {
  const closed: string[] = [];
  const step = (name: string, error?: Error) => async () => {
    closed.push(name);
    if (error !== undefined) throw error;
  };
  return { closed, step };
}

test('resources are closed in reverse order, each once', async () => {
  const { closed, step } = recorded();
  const stack = new CleanupStack();
  const first = { [Symbol.asyncDispose]: step('first') };
  expect(stack.use(first)).toBe(first);
  stack.use({ [Symbol.dispose]: () => void closed.push('second') });
  stack.defer(step('third'));
  await stack[Symbol.asyncDispose]();
  await stack[Symbol.asyncDispose]();
  expect(closed).toEqual(['third', 'second', 'first']);
});

test('a moved stack is closed by its new owner alone', async () => {
  const { closed, step } = recorded();
  let kept: CleanupStack;
  {
    await using stack = new CleanupStack();
    stack.defer(step('resource'));
    kept = stack.move();
  }
  expect(closed).toEqual([]);
  await kept[Symbol.asyncDispose]();
  expect(closed).toEqual(['resource']);
});

test('if one resource fails to close, the others are closed and the error is thrown', async () => {
  const { closed, step } = recorded();
  const stack = new CleanupStack();
  stack.defer(step('first'));
  stack.defer(step('second', new Error('second')));
  await expect(stack[Symbol.asyncDispose]()).rejects.toThrow('second');
  expect(closed).toEqual(['second', 'first']);

  stack.defer(step('third', new Error('third')));
  stack.defer(step('fourth', new Error('fourth')));
  await expect(stack[Symbol.asyncDispose]()).rejects.toMatchObject({
    errors: [{ message: 'fourth' }, { message: 'third' }],
  });
});
