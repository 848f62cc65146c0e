import type { CallOptions, FlotillaClient } from '@flotilla/client';
import type {
  ClusterEvent,
  ClusterNode,
  ClusterNodeConfig,
  ReplaceRebalancerParts,
  Readiness,
} from '@flotilla/cluster';
import type { BackupsOptions } from '../backups/backups-option.js';
import type { EmbeddedOptions } from './embedded-options.js';
import type { SpiffeOptions } from '../spiffe/spiffe-policy.js';

/** Options for `serve`: those of the node, and what its process needs. */
export interface ServeOptions
  extends Omit<ClusterNodeConfig, 'listen' | 'seeds' | 'advertise'>, EmbeddedOptions, SpiffeOptions {
  /** Addresses for peers and clients, such as `ws://127.0.0.1:7101`. */
  readonly listen: string | readonly string[];
  /**
   * Addresses of the first servers of the cluster, the same on all of them (default: this server alone, which then
   * founds a cluster of one). A name stands for all its addresses; set `founders` with it.
   */
  readonly seeds?: string | readonly string[];
  /** Addresses that others dial (default: those of `listen`). */
  readonly advertise?: string | readonly string[];
  /**
   * Addresses for clients with a token, such as pages: `ws:` on loopback behind a proxy, or with `tls` also `wss:` and
   * `wt:`.
   */
  readonly listenPages?: string | readonly string[];
  /** Origins of the pages that may connect (default none). `http://localhost:*` stands for any port. */
  readonly allowedOrigins?: string | readonly string[];
  /**
   * Address of `/livez`, `/readyz`, `/metrics`, `/status` and `/console`, such as `http://127.0.0.1:7201` (default:
   * none). Anybody who can reach it can read them.
   */
  readonly http?: string;
  /**
   * Serves the HTTP API below `/v1/`, at `http` and on the listeners for pages (default `off`). With `token`, every
   * request needs one. With `local`, requests from this computer to `http` need none.
   */
  readonly httpApi?: 'off' | 'token' | 'local';
  /** Host names that requests to `http` may use besides addresses and localhost; `*` allows all. */
  readonly allowedHosts?: string | readonly string[];
  /** Memory that the data may take, in bytes (default: from the memory of the process; 0: no quota). */
  readonly quotaBytes?: number;
  /**
   * Once the keys on this server take this many bytes, holders of tokens can add no more. The rest of the quota stays
   * for clients without a token (default and 0: no such limit).
   */
  readonly visitorQuotaBytes?: number;
  /**
   * How many clients may be connected to this server, over all its listeners (default 10,000, or fewer if `ulimit -n`
   * is low). Further ones are refused with Overloaded, and try again. Other servers do not count.
   */
  readonly clientConnectionsMax?: number;
  /**
   * Memory for the recent writes that each group keeps, for reads of old revisions and for watches that reconnect, in
   * bytes (default 16 MiB, at least 64 KiB). The setting of a group's leader applies.
   */
  readonly historyBytes?: number;
  /** How many recent writes each group keeps at most (default 100,000, at least 100). */
  readonly historyVersions?: number;
  /**
   * Backs up the cluster at intervals into a bucket or a shared folder, and stores only what has changed (default: no
   * backups).
   */
  readonly backups?: BackupsOptions | undefined;
  /** Replaces parts of the rebalancer. Give all servers the same: it runs on the leader of group 0. */
  readonly rebalancerParts?: ReplaceRebalancerParts;
  /**
   * If this server was removed from its cluster before this start, it sets its folder aside and joins as a new member
   * (default false). The start then resolves only when the server has heard from its cluster.
   */
  readonly rejoinAfterRemoval?: boolean;
  /** Gets each event of the node, such as a change of leader. */
  readonly onEvent?: (event: ClusterEvent) => void;
}

/** A server inside this program. */
export interface EmbeddedServer extends AsyncDisposable {
  /** The node itself: status, readiness, metrics, members, events. */
  readonly node: ClusterNode;
  /**
   * Resolves once the server serves; rejects with what made it fail. It has no timeout by default. A server that joins
   * two others also waits until it votes, so that one of them may then stop.
   */
  ready(wait?: AbortSignal | CallOptions): Promise<void>;
  /** What `/readyz` would answer now, for a health route of the program. */
  readiness(): Readiness;
  /**
   * A client for keys and locks, with all rights, which reaches this server without a socket. Waits as `ready` does. It
   * needs no closing: `stop` releases its locks, and ends its watches.
   */
  client(wait?: AbortSignal | CallOptions): Promise<FlotillaClient>;
  /** Reads the files of the certificates again now. If they are invalid, it logs why and keeps the previous ones. */
  reloadCertificates(): Promise<void>;
  /**
   * Refuses new calls with a definite Shutdown, and waits up to `stopGraceMs` for running calls and effects. Then hands
   * over leadership, and closes everything. Idempotent.
   */
  stop(): Promise<void>;
}
