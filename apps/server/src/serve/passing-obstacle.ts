import { isFlotillaError } from '@flotilla/errors';

/** Something that keeps a server from starting now, and may go away without anybody changing its settings. */
export interface PassingObstacle {
  /** The same for the same obstacle, whatever its message says. */
  readonly kind: string;
  /** How long to wait for it (ms). */
  readonly patienceMs: number;
}

/** The address comes with its network, the name with its server, the certificate's time with a clock that was set. */
const NOT_THERE_YET: ReadonlySet<string> = new Set([
  'EADDRNOTAVAIL',
  'ENETDOWN',
  'ENETUNREACH',
  'ENOTFOUND',
  'EAI_AGAIN',
  'CERT_NOT_YET_VALID',
]);

/**
 * What a data folder answers while its disk is not mounted, read-only, unreachable or full. Refused permissions belong
 * here: administrators protect an empty mount point by making it unwritable.
 */
const DISK_NOT_READY: ReadonlySet<string> = new Set([
  'ENOENT',
  'EROFS',
  'EACCES',
  'EPERM',
  'ENODEV',
  'ENXIO',
  'ENOTCONN',
  'ESTALE',
  'ETIMEDOUT',
  'EHOSTDOWN',
  'EBUSY',
  'EMFILE',
  'ENFILE',
  'ENOSPC',
  'EDQUOT',
]);

/** The owner of a locked folder may be the server's predecessor, which is about to end (ms). */
const LOCKED_PATIENCE_MS = 5_000;

/** Recognises temporary obstacles. Undefined for an error that needs an operator. */
export function passingObstacle(error: unknown): PassingObstacle | undefined {
  if (!isFlotillaError(error)) return undefined;
  if (error.code === 'StorageLocked') return { kind: error.code, patienceMs: LOCKED_PATIENCE_MS };
  const isOfDisk = error.code === 'StorageFailed' || error.code === 'StorageFull';
  const code = systemCodeOf(error.cause);
  if (code === undefined || !(isOfDisk ? DISK_NOT_READY : NOT_THERE_YET).has(code)) return undefined;
  return { kind: `${error.code} ${code}`, patienceMs: Infinity };
}

/** The code that the system gave, such as EADDRNOTAVAIL, of an error or of what caused it. */
function systemCodeOf(error: unknown): string | undefined {
  if (!(error instanceof Error)) return undefined;
  if (isFlotillaError(error)) return systemCodeOf(error.cause);
  return 'code' in error && typeof error.code === 'string' ? error.code : systemCodeOf(error.cause);
}
