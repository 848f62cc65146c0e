import { toHex } from '@flotilla/bytes/internal';
import { expect, onTestFinished, test, vi } from 'vitest';
import { copyOf } from './copy.js';
import { isEqual } from './equality.js';
import { encodeValue } from './value-codec.js';

test('bytes keep their form in a copy, and other forms are not equal to them', () => {
  const forms = [Uint8Array.of(1), Buffer.of(1), Uint8Array.of(1).buffer];
  expect(forms.map(copyOf)).toStrictEqual(forms);
  for (const one of forms) expect(forms.filter((other) => isEqual(one, other))).toStrictEqual([one]);
});

test('a runtime without Buffer gets bytes whose toString works or throws, and which are stored as a Buffer again', () => {
  onTestFinished(() => void vi.unstubAllGlobals());
  const given = Buffer.from('hi');
  vi.stubGlobal('Buffer', undefined);
  const bytes = copyOf(given);
  vi.unstubAllGlobals();
  expect([bytes.toString(), bytes.toString('hex'), bytes.toString('base64')]).toEqual(['hi', '6869', 'aGk=']);
  expect(() => bytes.toString('latin1')).toThrow(expect.objectContaining({ code: 'InvalidArgument' }));
  expect(toHex(encodeValue(bytes))).toBe('d9d9f7426869');
});
