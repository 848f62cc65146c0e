// For the other packages of Flotilla only. These names may change in any release.
export { Api } from './api.js';
export { forEventSource } from './event-source.js';
export { type ApiRequest, BODY_MS, type EventStream, READER_MS, type Reply } from './exchange.js';
export { bodyIncomplete, bodyTooLarge, bodyTooSlow, errorReply } from './refusals.js';
export { failureOf, OTHER_ROUTE } from './failures.js';
export { basePathIn } from './routing.js';
export type { ServedDatabases, ServedTenants } from './served-tenants.js';
