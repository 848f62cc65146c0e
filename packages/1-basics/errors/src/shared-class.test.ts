import { expect, test } from 'vitest';
import { FlotillaError } from './flotilla-error.js';
import { shareAmongCopies } from './shared-class.js';

test('an error of another copy of Flotilla is an instance of FlotillaError, but not of its subclasses', () => {
  class Copy extends Error {}
  shareAmongCopies(Copy, 'FlotillaError');
  class Special extends FlotillaError {}
  const values: unknown[] = [
    new Copy(),
    new Special('Aborted', { message: '', details: {} }),
    new Error(),
    null,
    'text',
  ];
  expect(values.map((value) => value instanceof FlotillaError)).toEqual([true, true, false, false, false]);
  expect(values.map((value) => value instanceof Special)).toEqual([false, true, false, false, false]);
});
