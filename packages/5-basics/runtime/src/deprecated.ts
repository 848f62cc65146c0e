// Names that index.ts keeps only because a release offered them.
export {
  /** @deprecated Internal to Flotilla. */ type Backoff,
  /** @deprecated Internal to Flotilla. */ backoffMs,
} from './backoff.js';
export { /** @deprecated Internal to Flotilla. */ DeadlineSweep } from './deadline-sweep.js';
