import type { Observation } from './observation.js';

/** Receives all observations synchronously and in order. */
export interface Observer {
  observe(observation: Observation): void;
}
