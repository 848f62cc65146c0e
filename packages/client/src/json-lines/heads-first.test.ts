import { utf8Encode } from '@flotilla/bytes';
import { utf8Decode } from '@flotilla/bytes/internal';
import { expect, test } from 'vitest';
import { HeadsFirst } from './heads-first.js';
import type { Entry } from './line-format.js';

function ordered(keys: string[], value = new Uint8Array(0)): string[] {
  const order = new HeadsFirst();
  const entries = keys.flatMap((key, line) => order.take({ key: utf8Encode(`_machine/${key}`), value, line } as Entry));
  return [...entries, ...order.takeWaiting()].map(({ key }) => utf8Decode(key).slice('_machine/'.length));
}

test('the keys of an instance follow its head, and its effects come last', () => {
  const keys = ['~{a}/out/effect/1', '{a}/timer/1', '{b}/timer/1', '~~built/{a}/x', '{a}', '{a}/waits/1'];
  expect(ordered(keys)).toEqual([3, 4, 1, 5, 2, 0].map((at) => keys[at]));
});

test('at its limit, parts go ahead of their head, and a head whose timers have gone ahead is refused', () => {
  const large = new Uint8Array(1_048_576);
  const keys = [...Array.from({ length: 64 }, (_, at) => `{a}/part/1/${at}`), '{a}'];
  expect(ordered(keys, large)).toEqual(keys);
  expect(() => ordered(['{a}/timer/1', ...keys], large)).toThrow(expect.objectContaining({ code: 'LimitExceeded' }));
});
