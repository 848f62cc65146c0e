// For the other packages of Flotilla only. These names may change in any release.
export { prefixOf } from './conformance/log-crash.js';
export { type LogWorkload, randomBatches, scriptedBatches, workloadOf } from './conformance/log-workload.js';
export { differenceOf } from './log/tee-log-engine.js';
