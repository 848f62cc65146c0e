// The failed timers, effects and messages of all instances, for operators.
import { utf8Encode } from '@flotilla/bytes/internal';
import {
  ANY_VERSION,
  type Call,
  DEFAULT_MACHINE,
  encodeBatch,
  instanceOfHead,
  instancesPrefix,
  MACHINE_NAME,
  RESERVED_PREFIX,
  toOneByteString,
  withInstanceKey,
} from '@flotilla/protocol/internal';
import {
  callOf,
  decodeValue,
  END_SUFFIX,
  FAILED_PREFIX,
  FAILURES_SUFFIX,
  intactOutboxItem,
  keyWithSuffix,
  MAILBOX,
  publicItemOf,
  RECEIPT_PREFIX,
  type StoredOutboxItem,
} from '@flotilla/machine-format/internal';
import type { BasicCalls } from '../core/basic-client.js';
import type { Send } from './call-order.js';
import type { CallerParts } from './caller-parts.js';
import { readOptionsOf } from './instance-reader.js';
import type { InstanceOptions, ListWorkOptions, WorkItem } from './instances-api.js';
import { sendCalls } from './send-calls.js';

export const WORK_STATES = ['waiting', 'parked', 'failed', 'handled'] as const;

/** The work of one machine, or of all. */
export async function* listWork(
  client: BasicCalls,
  machine: string | undefined,
  options: ListWorkOptions,
): AsyncGenerator<WorkItem, void> {
  yield* workOfMachine(client, machine ?? DEFAULT_MACHINE, options);
  if (machine !== undefined) return;
  const { state: _state, prefix: _prefix, name: _name, ...call } = options;
  for await (const name of namedMachines(client, call)) yield* workOfMachine(client, name, options);
}

/** It reads one key of each machine, and skips the others. */
async function* namedMachines(client: BasicCalls, options: InstanceOptions): AsyncGenerator<string, void> {
  const root = RESERVED_PREFIX.machine;
  for (let key: string | Uint8Array = root; ;) {
    const page = await client.range({ key, end: `${root}{` }, { ...readOptionsOf(options), limit: 1, keysOnly: true });
    const [first] = page.kvs;
    if (first === undefined) return;
    const [name = '', rest] = toOneByteString(first.key).slice(root.length).split('/');
    const isMachine = rest !== undefined && name !== DEFAULT_MACHINE && MACHINE_NAME.holds(name);
    if (isMachine) yield name;
    key = isMachine ? root + name + END_SUFFIX : Uint8Array.of(...first.key, 0);
  }
}

export async function* workOfMachine(
  client: BasicCalls,
  machine: string,
  { state, prefix, name, ...options }: ListWorkOptions,
): AsyncGenerator<WorkItem, void> {
  const heads = instancesPrefix(machine, prefix);
  for await (const item of (state === 'handled' ? handledWork : workInMailboxes)(client, heads, options)) {
    if (item.state === (state ?? item.state) && item.name === (name ?? item.name)) yield item;
  }
}

async function* workInMailboxes(
  client: BasicCalls,
  heads: string,
  options: InstanceOptions,
): AsyncGenerator<WorkItem, void> {
  for await (const pair of client.scan({ prefix: keyWithSuffix(heads, MAILBOX) }, readOptionsOf(options))) {
    const key = pair.keyText().replace(MAILBOX, '');
    const headEnd = key.indexOf('}') + 1;
    const suffix = MAILBOX + key.slice(headEnd);
    const instance = instanceOfHead(utf8Encode(key.slice(0, headEnd)));
    const item = suffix.startsWith(RECEIPT_PREFIX) ? undefined : intactOutboxItem(pair.value);
    if (instance === undefined || item === undefined) continue;
    const state = suffix.startsWith(FAILED_PREFIX) ? 'failed' : item.parked ? 'parked' : 'waiting';
    yield { ...withInstanceKey(instance), state, ...publicItemOf(item) };
  }
}

async function* handledWork(
  client: BasicCalls,
  prefix: string,
  options: InstanceOptions,
): AsyncGenerator<WorkItem, void> {
  for await (const pair of client.scan({ prefix }, { ...readOptionsOf(options), keysOnly: true })) {
    if (!pair.keyText().endsWith(FAILURES_SUFFIX)) continue;
    const instance = instanceOfHead(pair.key.subarray(0, -FAILURES_SUFFIX.length));
    const stored = await client.get(pair.key, readOptionsOf(options));
    if (instance === undefined || stored === undefined) continue;
    for (const item of decodeValue(stored.value) as StoredOutboxItem[]) {
      if (item.failed !== undefined) yield { ...withInstanceKey(instance), state: 'handled', ...publicItemOf(item) };
    }
  }
}

/** The call for `retryOrDropBy`. */
export function orderOf(order: 'retry' | 'drop', id: string, force: boolean = false): Call {
  return callOf(order, force ? [id, true] : [id]);
}

/** Takes one order to retry or drop an item to the leader of its instance. */
export function retryOrDropBy({ sender }: CallerParts): Send {
  return async (headKey, calls, options) => {
    const body = encodeBatch({ version: ANY_VERSION, question: 'work', calls });
    const reply = await sendCalls(sender, { kind: 'call', headKey, name: 'retry or drop', body, near: 0 }, options);
    return reply.kind === 'outcomes' ? reply.outcomes : [];
  };
}
