// What a bundler for browsers finds under the name `flotilla`. A file with a machine's definition thus works
// everywhere. It repeats client.ts, because the build loses the `export *` of an entry that another one imports.
export * from '@flotilla/client';
export { type ErrorCode, FlotillaError, isFlotillaError } from '@flotilla/errors';
export { certificateProof, type CertificateProofOptions, type PeerProof } from '@flotilla/transport/proof';
export { vshardOfKey } from './vshard-of-key.js';
export { connect, type ConnectOptions } from './connect-from-web.js';
export { defineMachine } from '@flotilla/machine';
export type * from './types.js';
