// For the other packages of Flotilla only. These names may change in any release.
export { keyedRequests } from './keyed-requests.js';
export { digestOf, digestOfCall } from './digests.js';
export { IdempotencyKeys } from './idempotency-keys.js';
export { KeyedRequest } from './keyed-request.js';
export type { KeyRecord } from './stored-record.js';
