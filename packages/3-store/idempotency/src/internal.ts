// For the other packages of Flotilla only. These names may change in any release.
export { callsOnce } from './call-once.js';
export { digestOf, digestOfCall } from './digests.js';
export { IdempotencyKeys } from './idempotency-keys.js';
export { KeyedRequest } from './keyed-request.js';
export type { KeyRecord } from './stored-record.js';
