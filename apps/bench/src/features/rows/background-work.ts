// Timers and messages, of typed machines and of tenants.
import { setTimeout as delay } from 'node:timers/promises';
import { PATIENT } from '../amounts.js';
import type { Cluster } from '../cluster.js';
import type { Feature } from '../feature.js';
import { PUTS } from '../floors.js';
import { listsOf, teamsOf } from '../inputs.js';
import { repeat } from '../repeat.js';

/** An instance or a tenant. Each timer and each message adds 1 to its count. */
interface Counting {
  add(): Promise<unknown>;
  setTimers(count: number): Promise<unknown>;
  sendMessages(count: number, to: string): Promise<unknown>;
  count(): Promise<number>;
}

const IN_ONE_CALL = 100;
/** A shorter pause would add more queries to the measured work (ms). */
const POLL_MS = 10;
const COMMON = { sizes: [200, 3_000], floor: PUTS } as const;

/** Orders the work in several calls, and waits until the receiver, whose count was 1, has got all of it. */
async function complete(size: number, order: (count: number) => Promise<unknown>, receiver: Counting): Promise<number> {
  await repeat(Math.ceil(size / IN_ONE_CALL), (at) => order(Math.min(IN_ONE_CALL, size - at * IN_ONE_CALL)));
  const signal = AbortSignal.timeout(PATIENT.timeoutMs);
  while ((await receiver.count()) <= size) await delay(POLL_MS, undefined, { signal });
  return size;
}

function rowsFor(kind: string, of: (cluster: Cluster, key: string) => Counting): Feature[] {
  return [
    {
      ...COMMON,
      name: `timers due at once, ${kind}, client`,
      unit: 'timer',
      input: 'timers',
      async prepare({ cluster, size, name }) {
        const owner = of(cluster, name);
        await owner.add();
        return () => complete(size, (count) => owner.setTimers(count), owner);
      },
    },
    {
      ...COMMON,
      name: `messages to one receiver, ${kind}, client`,
      unit: 'message',
      input: 'messages',
      async prepare({ cluster, size, name }) {
        const [sender, receiver] = [of(cluster, name), of(cluster, `${name}-to`)];
        await Promise.all([sender.add(), receiver.add()]);
        return () => complete(size, (count) => sender.sendMessages(count, `${name}-to`), receiver);
      },
    },
  ];
}

export const BACKGROUND_ROWS: readonly Feature[] = [
  ...rowsFor('typed', (cluster, key) => listsOf(cluster).of(key)),
  ...rowsFor('tenant', (cluster, key) => teamsOf(cluster).of(key)),
];
