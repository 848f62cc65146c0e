import { FLAG, FUNCTION, invalidArgument, isFlotillaError, oneOf } from '@flotilla/errors/internal';
import { toOneByteString } from '@flotilla/protocol/internal';
import { KEY_CALL_RULES } from '../data/arguments.js';
import { copiedSelector, type KeySelector, rangeOf } from '../data/key-selector.js';
import type { KeyValuePair } from '../data/key-value-pair.js';
import { callRules, checkCall, RANGE_REFUSES } from '../data/option-rules.js';
import type { ScanOptions } from '../data/requests.js';
import { unnamedReservedKeys } from '../data/unnamed-keys.js';
import { lineOf } from './line-format.js';
import type { ExportLinesOptions, KeyStore, LinesContext } from './lines-api.js';

const RULES = /* @__PURE__ */ (() =>
  callRules(
    'exportLines',
    {
      ...KEY_CALL_RULES,
      consistency: oneOf('linearizable', 'follower', 'stale'),
      atomic: FLAG,
      allKeyspaces: FLAG,
      onProgress: FUNCTION,
    },
    ...RANGE_REFUSES,
  ))();
const KEYS_PER_PROGRESS = 1_000;

/** It tells of an earlier import or restore into this cluster, and no import stores it. */
const IMPORTED_MARK = /^_machine\/(?:[^}]*\}\/imported$|~~copy\/)/;

type Lines = AsyncGenerator<string, void, undefined>;

/** @throws {FlotillaError} InvalidArgument */
export function exportLines(context: LinesContext, selector: KeySelector, options: ExportLinesOptions): Lines {
  checkCall(options, RULES);
  rangeOf(selector);
  if (options.allKeyspaces === true && (context.named === undefined || (options.keyspace ?? 0) !== 0)) {
    throw invalidArgument('allKeyspaces', 'an export takes one keyspace or all of them, not both');
  }
  return linesOf(context, copiedSelector(selector), options);
}

async function* linesOf(
  { store, keyspace: bound, named, runtime }: LinesContext,
  selector: KeySelector,
  options: ExportLinesOptions,
): Lines {
  const { allKeyspaces, onProgress, ...scan } = options;
  const { consistency: _, atomic: __, ...call } = scan;
  const names = allKeyspaces === true ? ((await named?.list(call).catch(noneIfTooOld)) ?? []) : [];
  let [read, exported, leased, machineKeys] = [0, 0, 0, 0];
  const report = (): void => onProgress?.({ exported, leased, ...(machineKeys > 0 && { machineKeys }) });
  for (const keyspace of [undefined, ...names]) {
    const from = keyspace === undefined || named === undefined ? store : named.open(keyspace);
    const source = keyspace ?? bound ?? options.keyspace ?? 0;
    const reservedKindOf = unnamedReservedKeys(source, selector);
    for await (const pair of scanWithTtl(from, selector, scan)) {
      if (source === 0 && IMPORTED_MARK.test(toOneByteString(pair.key))) continue;
      const reserved = reservedKindOf(pair.key);
      if (pair.lease !== 0) leased++;
      else if (reserved === 'machine') machineKeys++;
      else if (reserved === undefined) {
        yield lineOf(pair, keyspace, pair.ttlMs === undefined ? undefined : runtime.wallClock() + pair.ttlMs);
        exported++;
      }
      if (++read % KEYS_PER_PROGRESS === 0) report();
    }
  }
  report();
}

/** Servers that refuse to list named keyspaces have none. */
function noneIfTooOld(error: unknown): [] {
  if (isFlotillaError(error, 'IncompatibleVersion')) return [];
  throw error;
}

/** Servers that refuse `withTtl` have no keys that expire. */
export async function* scanWithTtl(
  store: KeyStore,
  selector: KeySelector,
  options: ScanOptions,
): AsyncGenerator<KeyValuePair> {
  let hasBegun = false;
  try {
    for await (const pair of store.scan(selector, { ...options, withTtl: true })) {
      hasBegun = true;
      yield pair;
    }
  } catch (error) {
    if (hasBegun || !isFlotillaError(error, 'IncompatibleVersion')) throw error;
    yield* store.scan(selector, options);
  }
}
