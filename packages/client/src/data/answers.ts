import type { CommandAnswer, DeleteRangeAnswer, OperationAnswer, RangeAnswer } from '@flotilla/kv/protocol';
import { detachedPair, KeyValuePair, pairOf } from './key-value-pair.js';
import type { PutResult, TxnOpResult, TxnResult, WriteResult } from './results.js';

/** A group's answer to a range read. */
export interface GroupRange {
  readonly group: number;
  /** The node that answered. */
  readonly node: number;
  readonly revision: number;
  readonly answer: RangeAnswer;
}

/** A group's answer to a delete. */
export interface GroupDelete {
  readonly group: number;
  readonly revision: number;
  readonly answer: DeleteRangeAnswer;
}

/** The error for an answer that does not match its command. */
export function wrongAnswerKind(answer: { readonly kind: string }, wanted: string): Error {
  return new Error(`an answer of kind ${answer.kind} to a ${wanted}`);
}

export function readPut({ revision, answer }: CommandAnswer, group: number): PutResult {
  if (answer.kind !== 'put') throw wrongAnswerKind(answer, 'put');
  return { group, revision, prevKv: answer.prevKv === undefined ? undefined : detachedPair(answer.prevKv) };
}

/** The result of a get: its pair, with bytes of its own. */
export function readGet({ answer }: CommandAnswer): KeyValuePair | undefined {
  if (answer.kind !== 'range') throw wrongAnswerKind(answer, 'range');
  const [kv] = answer.kvs;
  return kv === undefined ? undefined : detachedPair(kv);
}

/** One group's part of a range. */
export function readRange({ revision, answer }: CommandAnswer, group: number, node: number): GroupRange {
  if (answer.kind !== 'range') throw wrongAnswerKind(answer, 'range');
  return { group, node, revision, answer };
}

/** One group's part of a delete. */
export function readDelete({ revision, answer }: CommandAnswer, group: number): GroupDelete {
  if (answer.kind !== 'deleteRange') throw wrongAnswerKind(answer, 'delete');
  return { group, revision, answer };
}

export function readTxn({ revision, answer }: CommandAnswer, group: number): TxnResult {
  if (answer.kind !== 'txn') throw wrongAnswerKind(answer, 'txn');
  return { group, revision, succeeded: answer.succeeded, results: answer.answers.map(memberResult) };
}

export function readCompact({ revision, answer }: CommandAnswer, group: number): WriteResult {
  if (answer.kind !== 'compact') throw wrongAnswerKind(answer, 'compact');
  return { group, revision };
}

function memberResult(answer: OperationAnswer): TxnOpResult {
  switch (answer.kind) {
    case 'put':
      return { kind: 'put', prevKv: pairOf(answer.prevKv) };
    case 'range': {
      const { count, more } = answer;
      return { kind: 'range', kvs: answer.kvs.map((kv) => new KeyValuePair(kv)), count, more };
    }
    case 'deleteRange':
      return {
        kind: 'delete',
        deleted: answer.deleted,
        prevKvs: answer.prevKvs.map((kv) => new KeyValuePair(kv)),
      };
    case 'txn':
      return { kind: 'txn', succeeded: answer.succeeded, results: answer.answers.map(memberResult) };
    case 'leaseGrant':
      // Transactions of the public interface grant no leases.
      throw wrongAnswerKind(answer, 'txn');
  }
}
