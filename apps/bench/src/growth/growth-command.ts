import { randomBytes } from 'node:crypto';
import { setTimeout as delay } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import type { FlotillaClient } from '@flotilla/client';
import { runLoad } from '../figures/load.js';
import { tableText } from '../figures/table.js';
import { GrowingCluster, REPLICAS } from './growing-cluster.js';

export const GROWTH_USAGE: string = `bench growth [throughput|spread] [--disk-ms 20] [--seconds 8] [--groups 64] [--group-mb 10]

Grows a cluster of local server processes from three to six. throughput: puts before and after, on simulated disks of fixed latency.
spread: the time until the groups are spread, and the bytes copied. The defaults of spread need several GB of memory and of disk.`;

type Print = (line: string) => void;

const BEFORE = 3;
const AFTER = 6;
const MB = 1_000_000;
/** Six servers can hold and lead equally many of these groups. */
const THROUGHPUT = { groups: 12, keys: 2_000, clients: 128, valueBytes: 1_024, blockBytes: 4_096 };
const FILL = { clients: 32, valueBytes: 20_000 };

/** Measures what three more servers bring, and what it costs to move data to them. */
export async function runGrowth(words: readonly string[], print: Print): Promise<number> {
  const { values, positionals } = parseArgs({
    args: [...words],
    allowPositionals: true,
    options: {
      'disk-ms': { type: 'string', default: '20' },
      seconds: { type: 'string', default: '8' },
      groups: { type: 'string', default: '64' },
      'group-mb': { type: 'string', default: '10' },
    },
  });
  for (const [name, word] of Object.entries(values)) {
    if (!/^[1-9]\d*$/.test(word)) throw new RangeError(`--${name} must be an integer ≥ 1, got ${word}`);
  }
  const part = positionals.join(' ');
  if (!['', 'throughput', 'spread'].includes(part)) throw new RangeError(`expected throughput or spread, got ${part}`);
  if (part !== 'spread') await measureThroughput(Number(values['disk-ms']), Number(values.seconds), print);
  if (part !== 'throughput') await measureSpread(Number(values.groups), Number(values['group-mb']) * MB, print);
  return 0;
}

async function measureThroughput(latencyMs: number, seconds: number, print: Print): Promise<void> {
  const { groups, keys, clients, valueBytes, blockBytes } = THROUGHPUT;
  const value = new Uint8Array(valueBytes).fill(7);
  const disks = [
    { name: `${latencyMs} ms per 4 KiB`, model: { latencyMs, blockBytes }, rates: [] as number[] },
    // The log merges all that waits into one write, so this disk is never the limit.
    {
      name: `${latencyMs} ms per write`,
      model: { latencyMs, blockBytes: Number.MAX_SAFE_INTEGER },
      rates: [] as number[],
    },
  ];
  await using cluster = new GrowingCluster(groups);
  for (const servers of [BEFORE, AFTER]) {
    const client = await cluster.growTo(servers);
    await cluster.leadersSpread();
    const put = (number: number): Promise<unknown> => client.put(`key-${number % keys}`, value);
    // Warm-up: the first write to a vShard opens a session, and the code must be compiled.
    await Promise.all(Array.from({ length: keys }, (_, number) => put(number)));
    for (const { model, rates } of disks) {
      await cluster.useDisks(model);
      rates.push((await runLoad(clients, delay(1_000 * seconds), put)).perSecond);
    }
    await cluster.useDisks(null);
  }
  const rows = disks.map(({ name, rates: [before = 0, after = 0] }) => ({
    disk: name,
    [`puts/s of ${BEFORE} servers`]: before,
    [`puts/s of ${AFTER} servers`]: after,
    gain: after / before,
  }));
  const notes = [`${clients} clients put values of ${valueBytes} bytes into ${groups} groups.`];
  print(tableText({ rows, notes }, { pad: true }));
}

async function measureSpread(groups: number, groupBytes: number, print: Print): Promise<void> {
  await using cluster = new GrowingCluster(groups);
  const client = await cluster.growTo(BEFORE);
  await cluster.leadersSpread();
  await fill(client, groups * groupBytes);
  const [bytesBefore, beginMs] = [await cluster.bytesReceived(), performance.now()];
  await cluster.growTo(AFTER);
  const seconds = (performance.now() - beginMs) / 1_000;
  const copied = (await cluster.bytesReceived()) - bytesBefore;
  const needed = Math.floor((groups * REPLICAS) / AFTER) * (AFTER - BEFORE) * groupBytes;
  print(
    `spread: ${groups} groups of ${groupBytes / MB} MB in ${seconds.toFixed(1)} s; ` +
      `${(copied / MB).toFixed(0)} MB copied, ${needed / MB} MB had to move, ${(copied / needed).toFixed(2)} x`,
  );
}

async function fill(client: FlotillaClient, bytes: number): Promise<void> {
  const value = new Uint8Array(randomBytes(FILL.valueBytes));
  let left = bytes / FILL.valueBytes;
  const write = async (): Promise<void> => {
    while (left > 0) await client.put(`key-${left--}`, value);
  };
  await Promise.all(Array.from({ length: FILL.clients }, write));
}
