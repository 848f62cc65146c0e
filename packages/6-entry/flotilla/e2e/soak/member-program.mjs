// A member with keys, a typed machine and a database. For each line of its input, it collects garbage and prints its
// live memory.
import { createRequire } from 'node:module';
import os from 'node:os';
import process from 'node:process';
import { createInterface } from 'node:readline';
import { defineMachine, replicate } from '../../../../../dist/index.js';
import { defineDatabase } from '../../../../../dist/sqlite.js';
import { liveMemory } from './live-memory.mjs';
import * as shop from './shop.mjs';

// The memory of the open tenants follows from this figure.
os.totalmem = () => 2 ** 30;

const { hasThreads, addon, ...options } = JSON.parse(process.argv[2]);
const { mallocBytes } = createRequire(import.meta.url)(addon);
const counter = defineMachine({
  initial: () => ({ count: 0 }),
  commands: { add: (state) => ++state.count },
  queries: { count: (state) => state.count },
});
const module = hasThreads ? new URL('shop.mjs', import.meta.url) : undefined;
await replicate({ ...options, machines: { counter, shop: defineDatabase({ ...shop, module }) } });
console.log('ready');

for await (const _ of createInterface({ input: process.stdin })) {
  const memory = await liveMemory();
  console.log(`live ${JSON.stringify({ ...memory, native: mallocBytes() })}`);
}
