// For the other packages of Flotilla only. These names may change in any release.
export { ClientHistory, type ClientInput, type ClientOutput } from './workload/client-history.js';
export { ClientLoop, type Mix } from './workload/client-loop.js';
export { Counters } from './workload/counters.js';
export { EventOrderCheck } from './workload/event-order-check.js';
export { KeyRing } from './workload/keys.js';
export { checkLinearizable } from './workload/linearizable.js';
export { Watcher } from './workload/watcher.js';
