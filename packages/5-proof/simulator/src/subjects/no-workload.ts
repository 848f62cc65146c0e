import type { Workload } from './subject.js';

/** For a run that has its own clients. */
export const NO_WORKLOAD: Workload = {
  operations: 0,
  undecided: 0,
  start: () => Promise.resolve(),
  stop: () => Promise.resolve(),
  probe: () => Promise.resolve(),
  check: () => undefined,
  close: () => Promise.resolve(),
};
