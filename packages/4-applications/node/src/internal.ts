// For the other packages of Flotilla only. These names may change in any release.
// Every command loads this entry point, so it must import neither the server, nor QUIC, nor the X.509 library.
export { isSpiffeId } from '@flotilla/routing/internal';
export { canonicalOrigin, LOCAL_ORIGINS } from '@flotilla/transport/internal/multiplex';
export { BACKUP_VARIABLES } from './backups/backup-variables.js';
export { certificateFacts, type CertificateFacts, readCertificates } from './certificates/certificate-facts.js';
export { certificateHosts } from './certificates/certificate-hosts.js';
export type { CertificateStatus } from './certificates/certificate-reloader.js';
export { readCredentials } from './certificates/read-credentials.js';
export {
  type Deno,
  denoHere,
  type DenoPermission,
  isMissingPermission,
  isNotCapable,
  notPermitted,
} from './deno/deno.js';
export { requireServePermissions } from './deno/serve-permissions.js';
export { parsePath, PATH_HOST, type PathHost } from './files/parse-path.js';
export { readPemFile, readTextFile } from '@flotilla/storage-node/internal';
export { parseAllowedHosts, parseHttpAddress } from './http/http-address.js';
export { byteSize } from './log/byte-size.js';
export { createLogger, LOG_LEVELS, type Logger } from './log/logger.js';
export { printable, printableJson } from './log/printable.js';
export { processName } from './process-name.js';
export { stateFolder } from './files/state-folder.js';
export { openError, transferError, unusable } from './restore/file-errors.js';
export { claimFolder, kindOfFolder } from './server/folder-kind.js';
export { bindError } from './server/preconditions.js';
export { SVID_RELOAD_MS } from './spiffe/svid.js';
export { SpiffePolicy } from './spiffe/spiffe-policy.js';
export { bundleTransport, svidTransport } from './spiffe/svid-transport.js';
export { isQuicAddress, requireCertificates, type TlsFiles, webSocketTransportOf } from './transports/web-socket.js';
export { VERSION } from './version.js';
export type { LogLevel } from './log/logger.js';
