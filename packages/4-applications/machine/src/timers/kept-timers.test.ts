import { decodeOutboxItem } from '@flotilla/machine-format/internal';
import { expect, test } from 'vitest';
import { putsOfKeptItem } from './kept-timers.js';

test('the error of a kept item is shortened only beside arguments that nearly fill a value', () => {
  const error = { name: 'Error', message: '語'.repeat(1_100) };
  const messageBeside = (length: number) => {
    const item = { id: 'a', name: 'done', args: ['x'.repeat(length)], createdAtMs: 0, failures: 1, error };
    return decodeOutboxItem(putsOfKeptItem(item)[0]!.value).error?.message.length;
  };
  expect([messageBeside(10), messageBeside(1_044_400)]).toEqual([1_100, 500]);
});
