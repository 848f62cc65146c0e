import type { NodeStatus } from '@flotilla/cluster';
import type { CertificateStatus } from '../certificates/identity-keeper.js';
import type { ClusterHealth } from '../health/cluster-health.js';
import type { MemoryStatus } from './data-memory.js';

/** The fields that the server process adds to the node's status. */
export interface HostStatus {
  readonly pid: number;
  readonly version: string;
  /** Address of the HTTP server. */
  readonly http: string;
  /** Absolute path. */
  readonly dataFolder: string;
  /** What happened to it while the server runs; null: it is there. */
  readonly dataFolderProblem: string | null;
  readonly uptimeMs: number;
  /** Time in which its thread was not idle; null if the runtime does not measure it. */
  readonly busyMs: number | null;
  /** The certificate that it shows; null without TLS. */
  readonly certificate: CertificateStatus | null;
  readonly memory: MemoryStatus;
}

/** What `/status` answers: this node's own view, which needs no leader anywhere. */
export type ServerStatus = NodeStatus & HostStatus & { readonly health: ClusterHealth };
