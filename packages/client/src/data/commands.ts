import type { FlotillaError } from '@flotilla/errors';
import {
  badArgument,
  check,
  checkUnknownOptions,
  limitExceeded,
  oneOf,
  record,
  WHOLE,
} from '@flotilla/errors/internal';
import {
  type Compare,
  type CompareRelation,
  type KeyRange,
  type Operation,
  putOperation,
  type RangeOperation,
  rangeOperation,
  TXN_OPERATIONS_MAX,
  type TxnOperation,
} from '@flotilla/kv/protocol';
import { deleteRangeOperation } from '@flotilla/kv/internal/protocol';
import { rangeOf } from './key-selector.js';
import { type BytesLike, bytesOf } from './arguments.js';
import {
  checkCall,
  COMPARE_FIELDS,
  OPERATION_FIELDS,
  TXN_DELETE_RULES,
  TXN_PARTS,
  TXN_PUT_RULES,
  TXN_RANGE_RULES,
} from './option-rules.js';
import type { CompareSpec, KeyCallOptions, RangeOptions, Relation, TxnOpSpec, TxnSpec } from './requests.js';

const RELATIONS: { readonly [R in Relation]: CompareRelation } = {
  '=': 'equal',
  '!=': 'notEqual',
  '>': 'greater',
  '<': 'less',
};
const RELATION = oneOf(...Object.keys(RELATIONS));
const TARGET = oneOf('version', 'create', 'mod', 'value');

/** Converts range options to the operation that each group runs. */
export function rangeOperationOf(
  range: KeyRange,
  options: RangeOptions,
  overrides: Partial<RangeOperation> = {},
): RangeOperation {
  // `count` is not an option of the caller.
  return { ...rangeOperation(range, options), count: 'total', ...overrides };
}

/**
 * The operation of a transaction.
 *
 * @param keyspace Undefined: it is not known yet
 * @throws {FlotillaError} InvalidArgument, LimitExceeded
 */
export function txnOperationOf(spec: TxnSpec, keyspace?: number, depthLeft: number = TXN_OPERATIONS_MAX): TxnOperation {
  if (depthLeft === 0) throw tooDeep();
  record('txn', spec);
  checkCall(spec, TXN_PARTS);
  return {
    kind: 'txn',
    compares: (spec.compares ?? []).map(compareOf),
    success: (spec.success ?? []).map((member) => memberOf(member, keyspace, depthLeft)),
    failure: (spec.failure ?? []).map((member) => memberOf(member, keyspace, depthLeft)),
  };
}

function memberOf(spec: TxnOpSpec, keyspace: number | undefined, depthLeft: number): Operation {
  checkUnknownOptions(record('operation', spec), OPERATION_FIELDS);
  const own = (spec as { readonly options?: KeyCallOptions }).options?.keyspace;
  if (own !== undefined && keyspace !== undefined && own !== keyspace) {
    throw badArgument('keyspace', `be that of the transaction (${keyspace}), which txn or commit takes`, own);
  }
  switch (spec.kind) {
    case 'put':
      checkCall(spec.options, TXN_PUT_RULES);
      return putOperation(bytesOf(spec.key, 'key'), bytesOf(spec.value, 'value'), spec.options);
    case 'range':
      checkCall(spec.options, TXN_RANGE_RULES);
      return rangeOperationOf(rangeOf(spec.selector), spec.options ?? {});
    case 'delete':
      checkCall(spec.options, TXN_DELETE_RULES);
      return deleteRangeOperation(rangeOf(spec.selector), spec.options);
    case 'txn':
      return txnOperationOf(spec.txn, keyspace, depthLeft - 1);
    default:
      throw badArgument('operation', 'be a put, range, delete or txn', (spec as { readonly kind?: unknown }).kind);
  }
}

/** @throws {FlotillaError} InvalidArgument */
export function compareOf(spec: CompareSpec): Compare {
  checkUnknownOptions(record('compare', spec), COMPARE_FIELDS);
  const { key, end, target, relation, operand } = spec;
  check('target', target, TARGET);
  check('relation', relation, RELATION);
  if (target !== 'value') check('operand', operand, WHOLE);
  return {
    key: bytesOf(key, 'key'),
    end: end === undefined ? undefined : bytesOf(end, 'end'),
    target,
    relation: RELATIONS[relation],
    operand: target === 'value' ? bytesOf(operand as BytesLike, 'operand') : (operand as number),
  };
}

function tooDeep(): FlotillaError<'LimitExceeded'> {
  const message = `transactions nested more than ${TXN_OPERATIONS_MAX} deep; nothing was written`;
  return limitExceeded('depth of transactions', TXN_OPERATIONS_MAX, TXN_OPERATIONS_MAX + 1, message);
}
