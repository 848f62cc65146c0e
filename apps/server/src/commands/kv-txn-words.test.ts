import { compare, op } from '@flotilla/client';
import { describe, expect, test } from 'vitest';
import { parseCondition, parseOperation } from './kv-txn-words.js';

describe('transactions as text', () => {
  test('conditions are parsed', () => {
    expect(parseCondition('a exists')).toEqual({ key: 'a', target: 'version', relation: '>', operand: 0 });
    expect(parseCondition('a missing')).toEqual({ key: 'a', target: 'version', relation: '=', operand: 0 });
    expect(parseCondition('a mod > 7')).toEqual({ key: 'a', target: 'mod', relation: '>', operand: 7 });
    expect(parseCondition('"my key" value != "two words"')).toEqual({
      key: 'my key',
      target: 'value',
      relation: '!=',
      operand: 'two words',
    });
  });

  test('operations are parsed', () => {
    expect(parseOperation('put a "b c"')).toEqual({ kind: 'put', key: 'a', value: 'b c' });
    expect(parseOperation('get a')).toEqual({ kind: 'range', selector: 'a' });
    expect(parseOperation('del a')).toEqual({ kind: 'delete', selector: 'a' });
  });

  test('a number compares by size, and a value still byte by byte', () => {
    expect(parseCondition('a number >= -9.5')).toEqual(compare('a', 'value', '>=', -9.5));
    expect(parseCondition('a value <= 9')).toEqual(compare('a', 'value', '<=', '9'));
  });

  test.each([
    'a mod = 7.00000000000000001',
    'a mod = 9007199254740993',
    'a version = ""',
    `a number > 0.${'0'.repeat(400)}1`,
  ])('a number that would be rounded is refused (%#)', (text) =>
    expect(() => parseCondition(text)).toThrow(expect.objectContaining({ code: 'InvalidArgument' })),
  );

  test('a write takes a time to live', () => {
    expect(parseOperation('put a ttl ttl 1m keep-ttl')).toEqual(op.put('a', 'ttl', { ttlMs: 60_000, keepTtl: true }));
    expect(parseOperation('add a -1 ttl 2s')).toEqual(op.add('a', -1, { ttlMs: 2_000 }));
  });

  test.each([
    ['+7', 7],
    ['-.50', -0.5],
    ['9007199254740993', 9_007_199_254_740_993n],
    ['-9007199254740993.00', -9_007_199_254_740_993n],
  ])('the number %s is read exactly', (text, number) => {
    expect(parseOperation(`max a ${text}`)).toEqual(op.max('a', number));
  });

  test.each([
    '',
    'a',
    'a is 7',
    'a mod ~ 7',
    'a mod = seven',
    'a mod = -1',
    'a mod = 1 2',
    'a exists now',
    '"a\\q" exists',
  ])('the condition %j is refused', (text) => {
    expect(() => parseCondition(text)).toThrow(expect.objectContaining({ code: 'InvalidArgument' }) as Error);
  });

  test.each([
    '',
    'put a',
    'put a b c',
    'get',
    'get a b',
    'delete a',
    'del',
    'put a b ttl 30',
    'get a keep-ttl',
    'add a',
    'add a 1,5',
    'add a 0x10',
    'add a -',
    'add a 0.1234567890123456789',
  ])('the operation %j is refused', (text) => {
    expect(() => parseOperation(text)).toThrow(expect.objectContaining({ code: 'InvalidArgument' }) as Error);
  });
});

test('with --base64, the keys and values of a transaction are bytes', () => {
  const [key, value] = [Uint8Array.of(255), Uint8Array.of(0, 1)];
  expect(parseCondition('/w== value = AAE=', { base64: true })).toEqual(compare(key, 'value', '=', value));
  expect(parseCondition('/w== version > 7', { base64: true })).toEqual(compare(key, 'version', '>', 7));
  expect(parseOperation('put /w== AAE=', { base64: true })).toEqual(op.put(key, value));
});
