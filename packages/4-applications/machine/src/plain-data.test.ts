import { expect, test } from 'vitest';
import { defineMachine } from './define-machine.js';
import { withoutPlainData } from './plain-data.js';

test('plain data is left out at its position or path, also within arrays, and the rest stays', () => {
  const args = [{ a: 1 }, [{ answers: { b: 2 }, id: 3 }], 'c'];
  expect(withoutPlainData({ save: [0, '1.answers', 2, '5.x'] }, 'save', args)).toEqual([
    null,
    [{ answers: null, id: 3 }],
    'c',
  ]);
  expect([withoutPlainData({ save: [0] }, 'toString', args), args[0]]).toEqual([args, { a: 1 }]);
});

test.for([
  { sav: [0] },
  { save: 0 },
  { save: [-1] },
  { save: ['answers'] },
  { save: ['0..a'] },
  { save: [[0]] },
  ['save'],
])('the declaration %j is refused', (plainData) => {
  const define = () => defineMachine({ initial: () => ({}), commands: { save() {} }, plainData } as never);
  expect(define).toThrow(expect.objectContaining({ code: 'InvalidArgument' }));
});
