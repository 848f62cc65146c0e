// Loaded into each server before its program, so that the product needs no hooks for measurements.
import { answerCalls, cpuSeconds } from './remote.js';

/** What a benchmark can ask of a server process. */
export interface Probe {
  cpuSeconds(): number;
}

answerCalls<Probe>({ cpuSeconds });
// A server that has stopped must be able to exit.
process.channel?.unref();
