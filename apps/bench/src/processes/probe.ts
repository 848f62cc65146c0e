// Loaded into each server before its program, so that the product needs no hooks for measurements.
import { type LoopPauses, watchLoop } from '../event-loop/loop-pauses.js';
import { type IoEvent, recordIo } from '../timeline/record-io.js';
import { cpuSeconds } from './cpu-seconds.js';
import { answerCalls } from './remote.js';

/** What a benchmark can ask of a server process. */
export interface Probe {
  cpuSeconds(): number;
  recordIo(seconds: number): Promise<readonly IoEvent[]>;
  watchLoop(seconds: number): Promise<LoopPauses>;
}

answerCalls<Probe>({ cpuSeconds, recordIo, watchLoop });
// A server that has stopped must be able to exit.
process.channel?.unref();
