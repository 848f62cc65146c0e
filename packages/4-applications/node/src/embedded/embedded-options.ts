import type { FlotillaError } from '@flotilla/errors';
import type { NodeStorage } from '@flotilla/storage';
import type { Transport } from '@flotilla/transport';
import type { LogLevel } from '../log/logger.js';

/** Certificates in PEM: contents of files, not their names. */
export interface Credentials {
  /** Certificate of the cluster's authority. No other authority is trusted. */
  readonly ca: string;
  /** This side's own certificate. */
  readonly cert: string;
  /** Its private key. */
  readonly key: string;
}

/** One entry of the log. Its fields are plain data. */
export interface LogRecord {
  /** A stable name, such as `storage.full`. */
  readonly event: string;
  readonly [field: string]: unknown;
}

/** Takes the log as records. A logger of pino or Bunyan fits as it is. The message is the name of the event. */
export interface RecordLogger {
  debug(record: LogRecord, message: string): void;
  info(record: LogRecord, message: string): void;
  warn(record: LogRecord, message: string): void;
  error(record: LogRecord, message: string): void;
}

/** The options that `serve` and every form of `replicate` share. */
export interface EmbeddedOptions {
  /** Folder for the data of this server alone; made if missing. Give either this or `storage`. */
  readonly folder?: string;
  /** Log, snapshots and catalog of your own, in the place of a folder. `stop` closes it, and so does a failed start. */
  readonly storage?: NodeStorage;
  /**
   * Transports of your own, which serve their schemes in the place of the built-in ones. `stop` closes them, and so
   * does a failed start. A peer that such a transport lets in has all rights, unless the transport reports its
   * certificate.
   */
  readonly transports?: readonly Transport[];
  /** The mount point of the disk that holds `folder`. The server does not start while nothing is mounted there. */
  readonly dataMount?: string;
  /**
   * Needed for `wss:` and `quic:` addresses: the folder that `flotilla cert node` made, or the PEM texts themselves.
   * Files can be renewed while the server runs, whereas texts need a restart.
   */
  readonly tls?: string | Credentials;
  /** In the place of `tls`, for files with other names: the path of the authority's certificate. */
  readonly tlsCa?: string;
  /** The path of this server's certificate. It goes with `tlsCa`. */
  readonly tlsCert?: string;
  /** The path of this server's private key. It goes with `tlsCa`. */
  readonly tlsKey?: string;
  /** How often the files are read again, in ms (default 60,000, or 1,000 with `spiffeMembers`; 0: only on request). */
  readonly tlsReloadMs?: number;
  /** Allows `ws:` beyond this computer, which anybody on the way can read and forge (default false). */
  readonly allowPlain?: boolean;
  /** How long the start waits for its folder and its ports, which a predecessor may still hold (default 5,000 ms). */
  readonly startWaitMs?: number;
  /**
   * How long `stop` waits for running calls and effects (default 10,000 ms). Calls that outlast it may end as
   * `unknown`.
   */
  readonly stopGraceMs?: number;
  /**
   * First stops the server that this process already runs on the same folder, or with `storage` at the same address
   * (default false). Set it if a development server, such as Vite, runs your module again after each edit.
   */
  readonly takeOver?: boolean;
  /**
   * Called if this server fails or is removed, for each group whose replica stops here (GroupStopped), and if the data
   * outgrows the heap (QuotaExceeded). Default: the error goes to the console, unless there is a `logger`.
   */
  readonly onFailed?: (error: FlotillaError) => void;
  /** Receives the log as records. Without this and `log`, only warnings that announce an outage go to the console. */
  readonly logger?: RecordLogger;
  /** Receives the log, line by line. */
  readonly log?: (line: string) => void;
  /** The least level for `logger` and `log`: `debug`, `info` (default), `warn` or `error`. */
  readonly logLevel?: LogLevel;
  /** The format of the lines for `log` (default `text`). */
  readonly logFormat?: 'text' | 'json';
}
