import {
  badArgument,
  check,
  checkUnknownOptions,
  type FlotillaError,
  limitExceeded,
  oneOf,
  record,
  WHOLE,
} from '@flotilla/errors/internal';
import {
  checkTxnTotal,
  type Compare,
  type CompareRelation,
  deleteRangeOperation,
  expiryOf,
  type KeyRange,
  type NumberOperation,
  type Operation,
  putOperation,
  type PutOperation,
  rangeOperation,
  type RangeOperation,
  TXN_OPERATIONS_MAX,
  type TxnOperation,
} from '@flotilla/protocol/internal';
import { rangeOf } from './key-selector.js';
import { type BytesLike, bytesOf, decimalOf } from './arguments.js';
import {
  checkCall,
  COMPARE_FIELDS,
  OPERATION_FIELDS,
  TXN_DELETE_RULES,
  TXN_NUMBER_RULES,
  TXN_PARTS,
  TXN_PUT_RULES,
  TXN_RANGE_RULES,
} from './option-rules.js';
import type {
  CompareSpec,
  KeyCallOptions,
  NumberOptions,
  PutOptions,
  RangeOptions,
  Relation,
  TxnOpSpec,
  TxnSpec,
} from './requests.js';

const RELATIONS: { readonly [R in Relation]: CompareRelation } = {
  '=': 'equal',
  '!=': 'notEqual',
  '>': 'greater',
  '<': 'less',
  '>=': 'atLeast',
  '<=': 'atMost',
};
const RELATION = oneOf(...Object.keys(RELATIONS));
const TARGET = oneOf('version', 'create', 'mod', 'value');

/** @throws {FlotillaError} InvalidArgument */
export function putOperationOf(key: BytesLike, value: BytesLike, options: PutOptions | undefined): PutOperation {
  const [keyBytes, valueBytes] = [bytesOf(key, 'key'), bytesOf(value, 'value')];
  if (options?.ttlMs === undefined) return putOperation(keyBytes, valueBytes, options);
  const { ttlMs, ...others } = options;
  return putOperation(keyBytes, valueBytes, { ...others, ...expiryOf({ ttlMs: wholeTtl(ttlMs) }) });
}

/** @throws {FlotillaError} InvalidArgument */
export function numberOperationOf(
  action: NumberOperation['action'],
  key: BytesLike,
  value: number | bigint,
  { ttlMs, keepTtl = true }: NumberOptions = {},
): NumberOperation {
  return {
    kind: 'number',
    action,
    key: bytesOf(key, 'key'),
    operand: decimalOf(value, 'value'),
    isBigInt: typeof value === 'bigint',
    ...expiryOf({ ttlMs: wholeTtl(ttlMs), keepTtl }),
  };
}

/** Undefined: the key does not expire. */
function wholeTtl(ttlMs: number | undefined): number | undefined {
  return ttlMs === undefined || ttlMs === Infinity ? undefined : Math.ceil(ttlMs);
}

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
 * @param seen Counts the operations and compares at all depths, since a nested transaction may occur many times
 * @throws {FlotillaError} InvalidArgument, LimitExceeded
 */
export function txnOperationOf(
  spec: TxnSpec,
  keyspace?: string | number,
  depthLeft: number = TXN_OPERATIONS_MAX,
  seen: { total: number } = { total: 0 },
): TxnOperation {
  if (depthLeft === 0) throw tooDeep();
  record('txn', spec);
  checkCall(spec, TXN_PARTS);
  seen.total += (spec.compares?.length ?? 0) + (spec.success?.length ?? 0) + (spec.failure?.length ?? 0);
  checkTxnTotal(seen.total);
  return {
    kind: 'txn',
    compares: (spec.compares ?? []).map(compareOf),
    success: (spec.success ?? []).map((member) => memberOf(member, keyspace, depthLeft, seen)),
    failure: (spec.failure ?? []).map((member) => memberOf(member, keyspace, depthLeft, seen)),
  };
}

function memberOf(
  spec: TxnOpSpec,
  keyspace: string | number | undefined,
  depthLeft: number,
  seen: { total: number },
): Operation {
  checkUnknownOptions(record('operation', spec), OPERATION_FIELDS);
  const own = (spec as { readonly options?: KeyCallOptions }).options?.keyspace;
  if (own !== undefined && keyspace !== undefined && own !== keyspace) {
    throw badArgument('keyspace', `be that of the transaction (${keyspace}), which txn or commit takes`, own);
  }
  switch (spec.kind) {
    case 'put':
      checkCall(spec.options, TXN_PUT_RULES);
      return putOperationOf(spec.key, spec.value, spec.options);
    case 'add':
    case 'min':
    case 'max':
      checkCall(spec.options, TXN_NUMBER_RULES);
      return numberOperationOf(spec.kind, spec.key, spec.value, spec.options);
    case 'range':
      checkCall(spec.options, TXN_RANGE_RULES);
      return rangeOperationOf(rangeOf(spec.selector), spec.options ?? {});
    case 'delete':
      checkCall(spec.options, TXN_DELETE_RULES);
      return deleteRangeOperation(rangeOf(spec.selector), spec.options);
    case 'txn':
      return txnOperationOf(spec.txn, keyspace, depthLeft - 1, seen);
    default:
      throw badArgument(
        'operation',
        'be a put, add, min, max, range, delete or txn',
        (spec as { readonly kind?: unknown }).kind,
      );
  }
}

/** @throws {FlotillaError} InvalidArgument */
export function compareOf(spec: CompareSpec): Compare {
  checkUnknownOptions(record('compare', spec), COMPARE_FIELDS);
  const { key, end, target, relation, operand } = spec;
  check('target', target, TARGET);
  check('relation', relation, RELATION);
  const compare = {
    key: bytesOf(key, 'key'),
    end: end === undefined ? undefined : bytesOf(end, 'end'),
    target,
    relation: RELATIONS[relation],
  };
  if (target !== 'value') {
    check('operand', operand, WHOLE);
    return { ...compare, operand: operand as number };
  }
  if (typeof operand !== 'number' && typeof operand !== 'bigint')
    return { ...compare, operand: bytesOf(operand, 'operand') };
  return { ...compare, operand: decimalOf(operand, 'operand'), isNumeric: true };
}

function tooDeep(): FlotillaError<'LimitExceeded'> {
  const message = `transactions nested more than ${TXN_OPERATIONS_MAX} deep; nothing was written`;
  return limitExceeded('depth of transactions', TXN_OPERATIONS_MAX, TXN_OPERATIONS_MAX + 1, message);
}
