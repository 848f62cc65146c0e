// Loaded into each server before its program, so that the product needs no hooks for measurements.
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { answerCalls, cpuSeconds } from './remote.js';

/** What a benchmark can ask of a server process. */
export interface Probe {
  cpuSeconds(): number;
  /** Bytes of the heap and of buffers in use after a full collection. */
  usedBytes(): number;
  residentBytes(): number;
}

function usedBytes(): number {
  setFlagsFromString('--expose-gc');
  // Buffers are freed in the background. The second collection waits for that.
  runInNewContext('gc(); gc()');
  const { heapUsed, arrayBuffers } = process.memoryUsage();
  return heapUsed + arrayBuffers;
}

answerCalls<Probe>({ cpuSeconds, usedBytes, residentBytes: () => process.memoryUsage.rss() });
// A server that has stopped must be able to exit.
process.channel?.unref();
