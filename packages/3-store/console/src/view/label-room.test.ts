import { expect, test } from 'vitest';
import { boxOfText, LabelRoom } from './label-room.js';

test('a label that would cover an earlier one is left out, and takes no room itself', () => {
  const room = new LabelRoom();
  room.reserve(boxOfText('leader', 100, 100));
  const labels = [
    boxOfText('vote for me', 110, 105, 'start'),
    boxOfText('yes', 150, 105, 'start'),
    boxOfText('no', 180, 110, 'end'),
    boxOfText('leader', 100, 120),
  ];
  expect(labels.map((box) => room.take(box))).toEqual([false, true, false, true]);
});
