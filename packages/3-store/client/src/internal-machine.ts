// For the other packages of Flotilla only. These names may change in any release.
export { checkSchema, describeIssues } from './data/json-values.js';
export type { OwnIndex } from './machine/built-index.js';
export { CallOrder, type Send } from './machine/call-order.js';
export { type CallerParts, callerPartsOf } from './machine/caller-parts.js';
export { ClientCaller, type StateAnswer } from './machine/client-caller.js';
export { followQuery } from './machine/followed-query.js';
export {
  fetchPairs,
  headAmong,
  READS_APPENDS,
  type StateDecoder,
  stateDecoder,
  type StateReader,
} from './machine/instance-reader.js';
export { type ClientSource, instancesFrom, type MachineCaller } from './machine/instances.js';
export { listInstances, showInstance } from './machine/listing.js';
export { OPEN_TELEMETRY, traceIn } from './machine/open-telemetry.js';
export { listWork, orderOf, WORK_STATES, retryOrDropBy } from './machine/work.js';
export { sendCalls, standInFor } from './machine/send-calls.js';
export { verdictNow } from './data/schema-verdict.js';
export { liveOf } from './live/follow-store.js';
export { boundsOf } from './machine/index-text.js';
