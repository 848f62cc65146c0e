import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { indentedJson } from './indented-json.js';

test('any JSON is indented as JSON.stringify would, whatever its white space', async () => {
  await fc.assert(
    fc.property(fc.jsonValue({ maxDepth: 6 }), fc.constantFrom('', '\t'), (value, space) => {
      expect(indentedJson(JSON.stringify(value, undefined, space))).toBe(JSON.stringify(value, undefined, 2));
    }),
  );
});

test('long numbers, repeated keys and their order stay as they are stored', () => {
  expect(indentedJson('{"2":12345678901234567890,"1":1.10,"1":[ ]}')).toBe(
    '{\n  "2": 12345678901234567890,\n  "1": 1.10,\n  "1": []\n}',
  );
});

test('other text is not taken for JSON', () => {
  expect(['', '{"a":', 'a, b'].map(indentedJson)).toEqual([undefined, undefined, undefined]);
});

test('deep nesting adds a bounded amount of white space', () => {
  expect(indentedJson('['.repeat(1_000) + ']'.repeat(1_000))?.length).toBeLessThan(2_500);
});
