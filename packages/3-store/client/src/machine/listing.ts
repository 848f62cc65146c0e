// What the keys of the store tell about machines and their instances.
import { isFlotillaError } from '@flotilla/errors';
import {
  chosenKey,
  DEFAULT_MACHINE,
  fromOneByteString,
  type InstanceName,
  instancesPrefix,
  MACHINE_NAME,
  RESERVED_PREFIX,
  toOneByteString,
} from '@flotilla/protocol/internal';
import {
  decodeHead,
  decodeOutboxItem,
  decodeTimer,
  decodeTrace,
  decodeValue,
  failedTimerOf,
  FAILURES_SUFFIX,
  type Head,
  keyWithSuffix,
  OUTBOX_PREFIX,
  type OutboxItem,
  publicItemOf,
  scheduledCommandOf,
  type StoredOutboxItem,
  TENANT_HEAD_FORMAT,
  timeOfRecord,
  TIMER_PREFIX,
  TRACE_SUFFIX,
  WORK_SUFFIX,
} from '@flotilla/machine-format/internal';
import type { BasicCalls } from '../core/basic-client.js';
import { callerPartsOf } from './caller-parts.js';
import { fetchPairs, headAmong, readOptionsOf, type StateReader } from './instance-reader.js';
import type { InstanceOptions, InstanceReport } from './instances-api.js';
import { ListedKeys } from './listed-keys.js';

/** Of timers, and of effects and messages. */
const SHOWN_MAX = 100;
const BUFFERED_KEYS = 4_096;
/** The default machine has the last instances, since its keys go on with a brace. */
const MACHINES_END = '_machine/|';

/** The instances of all machines. */
export async function* listInstances(
  client: BasicCalls,
  options: InstanceOptions,
): AsyncGenerator<InstanceName, void, undefined> {
  const parts = callerPartsOf(client);
  for (let key = fromOneByteString(RESERVED_PREFIX.machine); ;) {
    let first: string | undefined;
    for await (const pair of client.scan(
      { key, end: MACHINES_END },
      { ...readOptionsOf(options), keysOnly: true, bufferedPairsMax: 1 },
    )) {
      first = toOneByteString(pair.key);
      break;
    }
    if (first === undefined) return;
    const [, folder = ''] = /^_machine\/(\{|[^/]*)/.exec(first) ?? [];
    const machine = folder === '{' ? DEFAULT_MACHINE : folder;
    const scan = { cursor: undefined, sortOrder: 'ascend', bufferedPairsMax: BUFFERED_KEYS } as const;
    const isMachine = folder !== DEFAULT_MACHINE && MACHINE_NAME.holds(machine);
    const all = isMachine ? new ListedKeys(parts, instancesPrefix(machine), options).found(scan) : [];
    for await (const found of all) yield { machine, key: chosenKey(found.key) };
    key = fromOneByteString(afterFolder(folder, first));
  }
}

function afterFolder(folder: string, key: string): string {
  if (folder === '{') return MACHINES_END;
  return key === RESERVED_PREFIX.machine + folder ? `${key}\0` : `${RESERVED_PREFIX.machine}${folder}0`;
}

export async function showInstance(
  client: BasicCalls,
  reader: StateReader,
  options: InstanceOptions,
): Promise<InstanceReport<object> | undefined> {
  const prefix = reader.range.key + TIMER_PREFIX;
  for (;;) {
    const [pairs, { kvs }, trace, outbox, failures] = await Promise.all([
      fetchPairs(client, reader.range, options),
      client.range({ prefix }, { ...readOptionsOf(options), limit: SHOWN_MAX }),
      client.get(reader.range.key + TRACE_SUFFIX, readOptionsOf(options)),
      outboxOf(client, reader.range.key, options),
      client.get(reader.range.key + FAILURES_SUFFIX, readOptionsOf(options)),
    ]);
    const record = pairs.get(reader.range.key)?.value;
    const isTenant = record?.[0] === TENANT_HEAD_FORMAT;
    const head = isTenant
      ? await headOfTenant(client, reader.range.key, record, options)
      : headAmong(pairs, reader.range.key);
    if (head.id === 0) return undefined;
    const state = isTenant ? {} : await reader.stateOf(pairs, options);
    if (state === undefined) continue;
    const timers = kvs.map((pair) => scheduledCommandOf(pair.keyText().slice(prefix.length), decodeTimer(pair.value)));
    const failedTimers = trace === undefined ? [] : decodeTrace(trace.value).map(failedTimerOf);
    const outboxFailures =
      failures === undefined ? [] : (decodeValue(failures.value) as StoredOutboxItem[]).map(publicItemOf);
    const { version, timeMs: changedAtMs, timers: timerCount } = head;
    return { state, version, changedAtMs, timerCount, timers, failedTimers, outbox, outboxFailures };
  }
}

async function headOfTenant(
  client: BasicCalls,
  key: string,
  record: Uint8Array,
  options: InstanceOptions,
): Promise<Pick<Head, 'id' | 'version' | 'timeMs' | 'timers'>> {
  const work = await client.get(key + WORK_SUFFIX, readOptionsOf(options));
  return {
    id: 1,
    version: 1,
    timeMs: timeOfRecord(record),
    timers: work === undefined ? 0 : decodeHead(work.value, 0).timers,
  };
}

async function outboxOf(client: BasicCalls, headKey: string, options: InstanceOptions): Promise<OutboxItem[]> {
  try {
    const prefix = keyWithSuffix(headKey, OUTBOX_PREFIX);
    const { kvs } = await client.range({ prefix }, { ...readOptionsOf(options), limit: SHOWN_MAX });
    return kvs.map(({ value }) => publicItemOf(decodeOutboxItem(value)));
  } catch (error) {
    // A grant for the keys of single instances does not cover their mailboxes.
    if (isFlotillaError(error, 'PermissionDenied')) return [];
    throw error;
  }
}
