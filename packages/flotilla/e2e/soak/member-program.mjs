// A member with keys, a typed machine and a database. For each line of its input, it collects garbage and prints the
// size of its heap.
import os from 'node:os';
import process from 'node:process';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { defineMachine, replicate } from '../../../../dist/index.js';
import { defineDatabase } from '../../../../dist/sqlite.js';
import * as shop from './shop.mjs';

// With more memory, a member would keep all tenants of the test open, and never close one.
os.totalmem = () => 2 ** 30;

const { hasThreads, ...options } = JSON.parse(process.argv[2]);
const counter = defineMachine({
  initial: () => ({ count: 0 }),
  commands: { add: (state) => ++state.count },
  queries: { count: (state) => state.count },
});
const module = hasThreads ? new URL('shop.mjs', import.meta.url) : undefined;
await replicate({ ...options, machines: { counter, shop: defineDatabase({ ...shop, module }) } });
console.log('ready');

for await (const _ of createInterface({ input: process.stdin })) {
  // Native objects are freed some time after the collection that has found them.
  for (let round = 0; round < 3; round++) await sleep(50, globalThis.gc());
  console.log(`heap ${process.memoryUsage().heapUsed}`);
}
