import {
  check,
  checkOptions,
  checkUnknownOptions,
  FLAG,
  FUNCTION,
  type KnownOptions,
  LIST,
  oneOf,
  POSITIVE,
  type Rule,
  type Rules,
  TEXT,
  WHOLE,
} from '@flotilla/errors/internal';
import { IDEMPOTENCY_KEY_PATTERN } from '@flotilla/protocol/internal';
import { CALL_RULES, KEY_CALL_RULES, KEYSPACE, TIME_TO_LIVE } from './arguments.js';
import { BOUNDS, CONDITION, RESTRAINT, EXPIRY, HISTORY, ORDER, PAGE, PLACE } from './foreign-options.js';

/** The options of one call: their rules, and the unknown ones that it refuses. */
export interface CallRules extends KnownOptions {
  readonly rules: Rules;
}

/** Stands for options that were left out, and costs no check. */
export const NO_OPTIONS = {};

/** Checks the values and the names of a call's options. @throws {FlotillaError} InvalidArgument */
export function checkCall(options: unknown, call: CallRules): void {
  if (options === NO_OPTIONS) return;
  checkOptions(options, call.rules);
  checkUnknownOptions(options, call);
  // `lock: undefined` is what a failed `tryLock` gives. The write must not go ahead without a lock.
  if (options !== undefined && 'lock' in call.rules && 'lock' in (options as object)) {
    check('lock', (options as { readonly lock: unknown }).lock, LOCK);
  }
}

/** @param refused Patterns of the unknown options that the call must not ignore; see foreign-options.ts */
export function callRules(call: string, rules: Rules, ...refused: readonly string[]): CallRules {
  return { call, rules, names: Object.keys(rules), refused: new RegExp(`^(${refused.join('|')})$`) };
}

const CONSISTENCY = oneOf('linearizable', 'follower', 'stale');
const SORT_ORDER = oneOf('none', 'ascend', 'descend');

const UNCHANGED: Rule = {
  must: 'be a pair that was read, its modRevision, or undefined for a key that was missing',
  holds: (value) =>
    WHOLE.holds(value) || WHOLE.holds((value as { readonly modRevision?: unknown } | null)?.modRevision),
};

const LOCK: Rule = {
  must: 'be a lock or leadership that a client has returned',
  holds: (value) => typeof (value as { guard?: { run?: unknown } } | null)?.guard?.run === 'function',
};

export const IDEMPOTENCY_KEY: Rule = {
  must: 'have 1 to 255 characters of ASCII',
  holds: (key) => typeof key === 'string' && IDEMPOTENCY_KEY_PATTERN.test(key),
};

export const GUARDED: Rules = { ...KEY_CALL_RULES, lock: LOCK };
const WRITE: Rules = { ...GUARDED, idempotencyKey: IDEMPOTENCY_KEY };
const NUMBER: Rules = { keyspace: KEYSPACE, ttlMs: TIME_TO_LIVE, keepTtl: FLAG };
const PUT: Rules = { ...NUMBER, prevKv: FLAG, ignoreValue: FLAG, lease: WHOLE };
export const PUT_REFUSES: readonly string[] = [PLACE, CONDITION, RESTRAINT, EXPIRY];
const NUMBER_REFUSES = [...PUT_REFUSES, 'min.*|max.*|limit|floor|ceil.*|clamp|initial.*|default.*|prevkv'];
const DELETE: Rules = { keyspace: KEYSPACE, prevKv: FLAG };
const DELETE_REFUSES = [PLACE, CONDITION, RESTRAINT, BOUNDS, PAGE];
const RANGE: Rules = {
  keyspace: KEYSPACE,
  revision: WHOLE,
  keysOnly: FLAG,
  withTtl: FLAG,
  limit: POSITIVE,
  sortTarget: oneOf('key', 'version', 'create', 'mod', 'value'),
  sortOrder: SORT_ORDER,
  countOnly: FLAG,
  minModRevision: WHOLE,
  maxModRevision: WHOLE,
  minCreateRevision: WHOLE,
  maxCreateRevision: WHOLE,
};
export const RANGE_REFUSES: readonly string[] = [
  PLACE,
  BOUNDS,
  PAGE,
  ORDER,
  HISTORY,
  'atomic.*|snapshot|consistent|isolat.*',
];
const READ: Rules = { ...KEY_CALL_RULES, consistency: CONSISTENCY, keysOnly: FLAG, withTtl: FLAG };

export const UPDATE_RULES: CallRules = /* @__PURE__ */ (() =>
  callRules(
    'update',
    { ...WRITE, ...NUMBER, attemptsMax: POSITIVE },
    ...PUT_REFUSES,
    '.*(attempt|retr[yi]|tries).*|default.*|initial.*',
  ))();
export const PUT_RULES: CallRules = callRules(
  'put',
  { ...WRITE, ...PUT, ifMissing: FLAG, ifExists: FLAG, ifUnchanged: UNCHANGED },
  ...PUT_REFUSES,
);
export const EXPIRE_RULES: CallRules = callRules('expire', WRITE, ...PUT_REFUSES);
export const NUMBER_RULES: Readonly<Record<'add' | 'min' | 'max', CallRules>> = {
  add: callRules('add', { ...WRITE, ...NUMBER }, ...NUMBER_REFUSES),
  min: callRules('min', { ...WRITE, ...NUMBER }, ...NUMBER_REFUSES),
  max: callRules('max', { ...WRITE, ...NUMBER }, ...NUMBER_REFUSES),
};
export const GET_RULES: CallRules = callRules('get', { ...READ, revision: WHOLE }, PLACE, BOUNDS, HISTORY, 'default.*');
export const RANGE_RULES: CallRules = callRules(
  'range',
  { ...READ, ...RANGE, cursor: TEXT, atomic: FLAG },
  ...RANGE_REFUSES,
);
export const DELETE_RULES: CallRules = callRules(
  'delete',
  { ...WRITE, ...DELETE, ifUnchanged: UNCHANGED },
  ...DELETE_REFUSES,
);
export const SCAN_RULES: CallRules = callRules(
  'scan',
  { ...READ, sortTarget: oneOf('key'), sortOrder: SORT_ORDER, cursor: TEXT, bufferedPairsMax: POSITIVE, atomic: FLAG },
  ...RANGE_REFUSES,
);
export const WATCH_RULES: CallRules = callRules(
  'watch',
  {
    ...KEY_CALL_RULES,
    startRevision: WHOLE,
    cursor: TEXT,
    prevKv: FLAG,
    progress: FLAG,
    onConnection: FUNCTION,
    filters: {
      must: "be an array of 'put' and 'delete'",
      holds: (value) => Array.isArray(value) && value.every((kind) => kind === 'put' || kind === 'delete'),
    },
  },
  PLACE,
  BOUNDS,
  HISTORY,
  'no(put|delete)|only.*|events?|types?|match|pattern|.*initial.*|once|limit',
);
export const FOLLOW_RULES: CallRules = callRules(
  'follow',
  { ...KEY_CALL_RULES, onConnection: FUNCTION },
  ...RANGE_REFUSES,
);
/** Calls that name a lease by its id, or list leases. */
export const LEASE_CALL_RULES: CallRules = /* @__PURE__ */ (() =>
  callRules('a call on leases', KEY_CALL_RULES, PLACE, RESTRAINT))();

export const TXN_RULES: CallRules = callRules('txn', WRITE, ...PUT_REFUSES);
/** The parts of a transaction. */
export const TXN_PARTS: CallRules = callRules(
  'a transaction',
  { compares: LIST, success: LIST, failure: LIST },
  ...PUT_REFUSES,
  'then|do|else|otherwise|ops?|operations?|mutations?|requests?|writes?|(on)?(succe|fail).*|cmps?|puts?|deletes?|gets?',
);
export const TXN_PUT_RULES: CallRules = callRules('a put in a transaction', PUT, ...PUT_REFUSES);
export const TXN_NUMBER_RULES: CallRules = callRules('a number in a transaction', NUMBER, ...NUMBER_REFUSES);
export const TXN_DELETE_RULES: CallRules = callRules('a delete in a transaction', DELETE, ...DELETE_REFUSES);
/** A limit of 0 means none. */
export const TXN_RANGE_RULES: CallRules = callRules(
  'a get in a transaction',
  { ...RANGE, limit: WHOLE },
  ...RANGE_REFUSES,
);

const fields = (call: string, names: readonly string[], ...refused: readonly string[]): KnownOptions => ({
  ...callRules(call, {}, ...refused),
  names,
});

/** The fields of an operation that is written out. Its options belong into `options`. */
export const OPERATION_FIELDS: KnownOptions = fields(
  'an operation',
  ['kind', 'key', 'value', 'selector', 'txn', 'options'],
  ...PUT_REFUSES,
  ...RANGE_REFUSES,
  'prevkv|ignorevalue|opts',
);
export const COMPARE_FIELDS: KnownOptions = fields(
  'a condition',
  ['key', 'end', 'target', 'relation', 'operand'],
  PLACE,
  BOUNDS,
  'not|negate',
);

const selector = (...names: readonly string[]): KnownOptions =>
  fields(`the selector { ${names.join(', ')} }`, names, ...RANGE_REFUSES, 'keys?');

/** The forms of a selector. Each refuses the fields of the others, or a delete would take more than was meant. */
export const SELECTORS: Readonly<Record<'prefix' | 'from' | 'key', KnownOptions>> = {
  prefix: selector('prefix'),
  from: selector('from'),
  key: selector('key', 'end'),
};

export const COMPACT_RULES: CallRules = /* @__PURE__ */ (() =>
  callRules('compact', CALL_RULES, PLACE, RESTRAINT, 'group'))();
/** The fields of a compaction's target. */
export const COMPACT_TARGET_RULES: Rules = { group: WHOLE, revision: POSITIVE, keyspace: KEYSPACE, cursor: TEXT };
export const REPLICA_RULES: CallRules = /* @__PURE__ */ (() =>
  callRules('reading a replica', CALL_RULES, 'consistency', ...RANGE_REFUSES))();
export const EXPORT_RULES: CallRules = /* @__PURE__ */ (() =>
  callRules('exportGroup', { ...CALL_RULES, consistency: oneOf('linearizable', 'stale') }, ...RANGE_REFUSES))();
