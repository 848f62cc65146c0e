import { utf8Encode } from '@flotilla/bytes';
import { utf8Decode } from '@flotilla/bytes/internal';
import { encodeHead, NO_HEAD } from '@flotilla/machine-format/internal';
import { VirtualWorld } from '@flotilla/runtime/virtual';
import { expect, test } from 'vitest';
import { InstanceOrder } from './instance-order.js';
import type { Entry } from './line-format.js';

const HEAD = encodeHead({ ...NO_HEAD, id: 1, version: 1, saveId: 1, parts: 2 });

/** The keys that are written together. */
function steps(keys: string[], value = HEAD): string[][] {
  const order = new InstanceOrder(new VirtualWorld({ seed: 1 }).createRuntime());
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

test('work follows all states, and what may start follows what it may need', () => {
  const idle = ['{b}/timer/zzzzzzzzzz', '{b}/waits/1'];
  const work = [...idle, '~{a}/out/effect/1', '{a}/timer/0', '~{b}/out/effect/1', '~{b}/got/1', '~{a}/out/to-b/1'];
  expect(steps([...work.toReversed(), '{a}', 'user/{b}']).flat()).toEqual(['{a}', 'user/{b}', ...work]);
});

test('at its limit, work is written early, and a head that it has preceded is refused', () => {
  const large = new Uint8Array(1_048_576);
  const timers = Array.from({ length: 64 }, (_, at) => `{a}/timer/${10 + at}`);
  expect(steps(['{a}', ...timers, '{a}'], large)).toEqual([['{a}', ...timers], ['{a}']]);
  expect(() => steps([...timers, '{a}'], large)).toThrow(expect.objectContaining({ code: 'LimitExceeded' }));
});
