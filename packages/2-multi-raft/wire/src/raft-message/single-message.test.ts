import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { message, mutated } from '../../test/arbitraries.js';
import { decodeRaftMessage, encodeRaftMessage } from '../index.js';

const VOTE = Uint8Array.of(1, 2, 5, 3, 0, 1, 7);

test('a single message is decoded as it was encoded', async () => {
  await fc.assert(
    fc.property(message, (one) => {
      expect(decodeRaftMessage(encodeRaftMessage(one))).toEqual(one);
    }),
  );
});

test('a single message keeps its format (golden bytes)', () => {
  expect(decodeRaftMessage(VOTE)).toMatchObject({ type: 5, to: 2, from: 1, term: 7 });
  expect(encodeRaftMessage(decodeRaftMessage(VOTE))).toEqual(VOTE);
});

test('a local message cannot be encoded', () => {
  expect(() => encodeRaftMessage({ ...decodeRaftMessage(VOTE), type: 0 })).toThrow('sent between nodes');
});

test('damaged bytes give a message or a typed error', async () => {
  const outcomeOf = (bytes: Uint8Array): unknown => {
    try {
      decodeRaftMessage(bytes);
      return 'decoded';
    } catch (error) {
      return (error as { code?: string }).code;
    }
  };
  await fc.assert(
    fc.property(mutated(message.map(encodeRaftMessage)), (bytes) => {
      expect(['decoded', 'MalformedFrame', 'IncompatibleVersion']).toContain(outcomeOf(bytes));
    }),
  );
});
