import { Worker } from 'node:worker_threads';

/**
 * Reports unhandled rejections and uncaught exceptions until the returned function is called. The process keeps
 * running.
 */
export function onUnhandledRejection(listener: (error: unknown) => void): () => void {
  process.on('unhandledRejection', listener);
  process.on('uncaughtException', listener);
  return () => {
    process.off('unhandledRejection', listener);
    process.off('uncaughtException', listener);
  };
}

/** The thread's program. It is text, so that it also works in a bundle of one file. */
const WATCH = `
  const { parentPort, workerData: limitMs } = require('node:worker_threads');
  const usedMs = () => (process.cpuUsage().user + process.cpuUsage().system) / 1000;
  let startMs = usedMs();
  parentPort.on('message', () => (startMs = usedMs()));
  setInterval(() => {
    if (usedMs() - startMs <= limitMs) return;
    require('node:fs').writeSync(2, 'a run used more than ' + limitMs + ' ms of processor time; killing its process\\n');
    process.kill(process.pid, 'SIGKILL');
  }, Math.min(limitMs, 1000));
`;

/**
 * Kills this process if it uses more than `limitMs` of processor time between two calls of the returned function.
 * Unlike a timeout, this does not depend on the load of the computer. It needs a thread, since an endless loop blocks
 * timers.
 */
export function startWatchdog(limitMs: number): () => void {
  const thread = new Worker(WATCH, { eval: true, workerData: limitMs, execArgv: [] });
  thread.unref();
  return (): void => thread.postMessage('reset', []);
}
