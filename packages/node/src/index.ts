export type { Credentials, EmbeddedOptions, LogRecord, RecordLogger } from './embedded/embedded-options.js';
export type { BackupsOptions } from './backups/backups-option.js';
export type { ReplicateOptions } from './embedded/replicate-bytes.js';
export type { GroupServer } from './embedded/group-node.js';
export type { EmbeddedServer, ServeOptions } from './embedded/embedded-server.js';
export { serve } from './serve.js';
export type { SpiffeOptions } from './spiffe/spiffe-policy.js';
export { transportsOf } from './transports/transports.js';
export type { TransportSettings } from './transports/web-socket.js';
