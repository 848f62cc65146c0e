import { utf8Encode } from '@flotilla/bytes/internal';
import { decodeBatch, DEFAULT_SUBJECT_LIMITS, encodeBatch, headKeyOf } from '@flotilla/protocol/internal';
import { expect, test } from 'vitest';
import { SubjectMeter } from './subject-meter.js';
import { TokenGate } from './token-gate.js';

test.for([
  { sent: 'kind', passed: 'kind' },
  { sent: 'migrate', passed: undefined },
] as const)("a visitor's call with the question $sent goes on with $passed", ({ sent, passed }) => {
  const access = { subjects: { of: () => new SubjectMeter({ now: () => 0 }) } };
  const grants = [{ machine: 'hall', key: 'a', commands: ['count'] }];
  const gate = new TokenGate(access as never, '', { subject: 'ada', grants, limits: DEFAULT_SUBJECT_LIMITS } as never);
  const body = encodeBatch({ version: 0, question: sent, calls: [{ name: 'count', args: Uint8Array.of(0x80) }] });
  const operation = { kind: 'call', key: utf8Encode(headKeyOf('a', 'hall')), body } as const;
  const admitted = gate.admitCommand({ keyspace: 0, operation }, body.length);
  expect(decodeBatch(admitted.operation.body)).toMatchObject({ question: passed, caller: 'ada' });
});
