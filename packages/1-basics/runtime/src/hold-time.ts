import type { Runtime } from './runtime.js';

/**
 * Makes virtual time stand still until real I/O has settled, so that its duration cannot change a run. The work must
 * not wait for any runtime. Other runtimes need no help.
 */
export function holdTimeFor<T>(runtime: Runtime, work: Promise<T>): Promise<T> {
  (runtime as Runtime & { holdTimeFor?(work: Promise<unknown>): void }).holdTimeFor?.(work);
  return work;
}
