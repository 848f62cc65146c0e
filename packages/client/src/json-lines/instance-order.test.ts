import { utf8Encode } from '@flotilla/bytes';
import { utf8Decode } from '@flotilla/bytes/internal';
import { encodeHead, NO_HEAD } from '@flotilla/machine-format/internal';
import { expect, test } from 'vitest';
import { InstanceOrder } from './instance-order.js';
import type { Entry } from './line-format.js';

const HEAD = encodeHead({ ...NO_HEAD, id: 1, version: 1, saveId: 1, parts: 2 });

/** The keys that are written together. */
function steps(keys: string[], value = HEAD): string[][] {
  const order = new InstanceOrder();
  const taken = keys.map((key, line) => order.take({ key: utf8Encode(`_machine/${key}`), value, line } as Entry));
  return [...taken, order.takeWaiting()]
    .filter((entries) => entries.length > 0)
    .map((entries) => entries.map(({ key }) => utf8Decode(key).slice('_machine/'.length)));
}

test('a head is written together with its parts, and after the parts that it does not name', () => {
  const state = ['{a}', '{a}/part/1/0', '{a}/part/1/1'];
  expect(steps([...state, '{a}/part/2/0', '{b}'])).toEqual([['{a}/part/2/0'], state, ['{b}']]);
});

test('parts that come before their head stay there', () => {
  const keys = ['{a}/part/1/0', '~~built/{a}/timer/1', '{a}'];
  expect(steps(keys).flat()).toEqual(keys);
});

test('the timers and effects of an export do not wait', () => {
  const keys = ['{a}', '{a}/timer/1', '{a}/waits/1', '{b}', '~{a}/out/effect/1', 'user/{c}'];
  expect(steps(keys).flat()).toEqual(keys);
});

test('early timers follow the state of their instance, or else the last line', () => {
  const keys = ['{c}/timer/1', '{a}/timer/1', '{a}/waits/1', '{a}', '{a}/part/1/0', '{b}'];
  expect(steps(keys).flat()).toEqual([3, 4, 1, 2, 5, 0].map((at) => keys[at]));
});

test('a head is refused if its timers could wait no longer', () => {
  const large = new Uint8Array(1_048_576);
  const timers = Array.from({ length: 64 }, (_, at) => `{a}/timer/${10 + at}`);
  expect(steps(timers, large)).toEqual([timers]);
  expect(() => steps([...timers, '{a}'], large)).toThrow(expect.objectContaining({ code: 'LimitExceeded' }));
});
