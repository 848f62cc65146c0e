export { connectHttp3 } from './client.js';
export { H3_EXCESSIVE_LOAD } from './error-code.js';
export { requestValidator } from './origin-policy.js';
export { serveHttp3 } from './server.js';
export type { AcceptedSession, Http3Server, ServeOptions } from './server.js';
export type { WebTransportSession } from './web-transport-session.js';
