export { type EmbeddedServer, serve, type ServeOptions } from './serve/embedded-server.js';
export type { TransportSettings } from './serve/transport-settings.js';
export { transportsOf } from './serve/transports.js';
