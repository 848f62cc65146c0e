// What the threads of a member keep after a garbage collection. Each thread imports this file.
import { setTimeout as sleep } from 'node:timers/promises';
import { getHeapSpaceStatistics, getHeapStatistics } from 'node:v8';
import { BroadcastChannel, isMainThread } from 'node:worker_threads';

const channel = new BroadcastChannel('live memory');
let otherThreads = 0;
let onAnswer;

channel.addEventListener('message', ({ data }) => {
  if (isMainThread) return data === 'started' ? otherThreads++ : onAnswer(data);
  if (data === 'measure') void liveMemoryOfThread().then((memory) => channel.postMessage(memory));
});
if (!isMainThread) channel.postMessage('started');

/** The sums of `heap` and `handles` over all threads, in bytes. */
export async function liveMemory() {
  const total = await liveMemoryOfThread();
  const answers = [];
  const { promise, resolve } = Promise.withResolvers();
  onAnswer = (memory) => answers.push(memory) === otherThreads && resolve();
  channel.postMessage('measure');
  if (otherThreads > 0) await promise;
  return answers.reduce((sum, { heap, handles }) => ({ heap: sum.heap + heap, handles: sum.handles + handles }), total);
}

async function liveMemoryOfThread() {
  // Native objects are freed some time after the collection that has found them.
  for (let round = 0; round < 3; round++) await sleep(20, globalThis.gc());
  // Compiled code grows for as long as V8 optimizes further functions.
  const spaces = getHeapSpaceStatistics().filter(({ space_name }) => !/code|trusted/.test(space_name));
  const heap = spaces.reduce((sum, space) => sum + space.space_used_size, 0);
  return { heap, handles: getHeapStatistics().used_global_handles_size };
}
