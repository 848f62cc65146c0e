// Loaded into each server before its program, so that the product needs no hooks for measurements.
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { answerCalls, cpuSeconds } from './remote.js';

/** What a benchmark can ask of a server process. */
export interface Probe {
  cpuSeconds(): number;
  /** Bytes in use after a full collection. */
  heapBytes(): number;
}

function heapBytes(): number {
  setFlagsFromString('--expose-gc');
  runInNewContext('gc()');
  return process.memoryUsage().heapUsed;
}

answerCalls<Probe>({ cpuSeconds, heapBytes });
// A server that has stopped must be able to exit.
process.channel?.unref();
