import { expect, test } from 'vitest';
import { copyInSteps } from './copy.js';
import { encodeValue } from './value-codec.js';

function copied<T>(value: T): { copy: T; pauses: number } {
  const steps = copyInSteps(value);
  for (let pauses = 0; ; pauses++) {
    const step = steps.next();
    if (step.done === true) return { copy: step.value, pauses };
  }
}

test('a small value is copied without a pause, keeps its order and shares nothing', () => {
  const [inner, date, bytes] = [{ n: 1 }, new Date(5), Uint8Array.of(7)];
  const value = { map: new Map([[inner, [inner, undefined]]]), set: new Set([inner, {}]), date, ['__proto__']: bytes };
  const before = encodeValue(value);
  const { copy, pauses } = copied(value);
  inner.n++;
  date.setTime(6);
  bytes.fill(0);
  expect([encodeValue(copy), pauses]).toEqual([before, 0]);
});

test('the copy of a large value pauses inside a nested container', () => {
  const value = { rows: Array.from({ length: 3_000 }, (_, at) => at) };
  expect(copied(value)).toEqual({ copy: value, pauses: 2 });
});
