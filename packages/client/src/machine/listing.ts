// What the keys of the store tell about machines and their instances.
import { type InstanceName, instanceOfHead } from '@flotilla/kv/internal/protocol';
import {
  decodeTimer,
  decodeTrace,
  failedTimerOf,
  scheduledCommandOf,
  TIMER_PREFIX,
  TRACE_SUFFIX,
} from '@flotilla/machine-format/internal';
import type { Keyspace } from '../core/scoped-client.js';
import { fetchPairs, headAmong, readOptionsOf, type StateReader } from './instance-reader.js';
import type { InstanceOptions, InstanceReport } from './instances-api.js';

const TIMERS_SHOWN_MAX = 100;

/** The instances whose keys in the store begin with a prefix. */
export async function* listInstances(
  client: Keyspace,
  prefix: string,
  options: InstanceOptions,
): AsyncGenerator<InstanceName, void, undefined> {
  for await (const { key } of client.scan({ prefix }, { ...readOptionsOf(options), keysOnly: true })) {
    const instance = instanceOfHead(key);
    if (instance !== undefined) yield instance;
  }
}

export async function showInstance(
  client: Keyspace,
  reader: StateReader,
  options: InstanceOptions,
): Promise<InstanceReport<object> | undefined> {
  const prefix = reader.range.key + TIMER_PREFIX;
  for (;;) {
    const [pairs, { kvs }, trace] = await Promise.all([
      fetchPairs(client, reader.range, options),
      client.range({ prefix }, { ...readOptionsOf(options), limit: TIMERS_SHOWN_MAX }),
      client.get(reader.range.key + TRACE_SUFFIX, readOptionsOf(options)),
    ]);
    const head = headAmong(pairs, reader.range.key);
    if (head.id === 0) return undefined;
    const state = await reader.stateOf(pairs, options);
    if (state === undefined) continue;
    const timers = kvs.map((pair) => scheduledCommandOf(pair.keyText().slice(prefix.length), decodeTimer(pair.value)));
    const failedTimers = trace === undefined ? [] : decodeTrace(trace.value).map(failedTimerOf);
    return { state, version: head.version, changedAtMs: head.timeMs, timerCount: head.timers, timers, failedTimers };
  }
}
