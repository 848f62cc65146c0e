// For the other packages of Flotilla only. These names may change in any release.
export { isFallbackFor, withPort } from './address/address.js';
export * from './multiplex/acceptor.js';
export {
  type CertificateRole,
  certificateRole,
  roleCertificateName,
  CLIENT_CERTIFICATE_NAME,
  isReservedName,
  NODE_CERTIFICATE_NAME,
  nodeCertificateName,
} from './certificate-names.js';
export { FrameScheduler } from './frame-scheduler.js';
export { defaultTransportLimits, transportLimits } from './limits.js';
export { requireTls, type TlsCredentials } from './multiplex/check-credentials.js';
export { ListeningTransport } from './multiplex/endpoints.js';
export { unauthorizedPeer } from './multiplex/errors.js';
export { WAITED_FOR_BYTES } from './multiplex/message-socket.js';
export { Queue } from './multiplex/queue.js';
export { transportMetrics } from './observe.js';
export { ANONYMOUS_BYTES_MAX } from './multiplex/probation.js';
// The public names too, so that a file needs only one import of this package.
export * from './index.js';
