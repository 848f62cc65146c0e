import type { OperationAnswer, PutAnswer, RangeAnswer, TxnAnswer } from '@flotilla/protocol';
import { type NumberAnswer, toOneByteString } from '@flotilla/protocol/internal';
import type { AnswerKind, AnswerOf } from '../request/pending-request.js';
import { detachedPair, KeyValuePair, pairOf } from './key-value-pair.js';
import type { PutResult, TxnOpResult, TxnResult } from './results.js';

/** An answer, and where it came from. */
export interface GroupAnswer<K extends AnswerKind> {
  readonly answer: AnswerOf<K>;
  readonly revision: number;
  readonly group: number;
  readonly node: number;
}

export function groupAnswer<K extends AnswerKind>(
  answer: AnswerOf<K>,
  revision: number,
  group: number,
  node: number,
): GroupAnswer<K> {
  return { answer, revision, group, node };
}

export function readPut({ prevKv }: PutAnswer, revision: number, group: number): PutResult {
  return { group, revision, prevKv: prevKv === undefined ? undefined : detachedPair(prevKv) };
}

/** The result of a get: its pair, with bytes of its own. */
export function readGet({ kvs: [kv] }: RangeAnswer): KeyValuePair | undefined {
  return kv === undefined ? undefined : detachedPair(kv);
}

export function readNumber({ value, isBigInt }: NumberAnswer): number | bigint {
  return isBigInt ? BigInt(toOneByteString(value)) : Number(toOneByteString(value));
}

export function readTxn({ succeeded, answers }: TxnAnswer, revision: number, group: number): TxnResult {
  return { group, revision, succeeded, results: answers.map(memberResult) };
}

function memberResult(answer: OperationAnswer): TxnOpResult {
  switch (answer.kind) {
    case 'put':
      return { kind: 'put', prevKv: pairOf(answer.prevKv) };
    case 'number':
      return { kind: 'number', value: readNumber(answer) };
    case 'range': {
      const { count, more } = answer;
      return { kind: 'range', kvs: answer.kvs.map((kv) => new KeyValuePair(kv)), count, more };
    }
    case 'deleteRange':
      return { kind: 'delete', deleted: answer.deleted, prevKvs: answer.prevKvs.map((kv) => new KeyValuePair(kv)) };
    case 'txn':
      return { kind: 'txn', succeeded: answer.succeeded, results: answer.answers.map(memberResult) };
    case 'leaseGrant':
      // Transactions of the public interface grant no leases.
      throw new Error('unexpected answer of kind leaseGrant in a transaction');
  }
}
