import type { FlotillaError, Rule } from '@flotilla/errors';
import {
  checkUnknownOptions,
  DURATION,
  FLAG,
  invalidConfig,
  isObject,
  oneOf,
  POSITIVE,
  type Rules,
  shown,
  SIGNAL,
  TEXT,
} from '@flotilla/errors/internal';
import type { Runtime } from '@flotilla/runtime';
import type { Transport } from '@flotilla/transport';
import { OPEN_TELEMETRY, type OpenTelemetry } from './machine/open-telemetry.js';

/** A token, or a function that gets one. The function is called again before a token expires, and after a refusal. */
export type TokenSource = string | (() => string | Promise<string>);

/** Limits of a client. A call that would exceed one is not sent, and rejects with a definite `Overloaded`. */
export interface ClientLimits {
  /** Pending calls, across all nodes (default 16,384). */
  readonly pendingRequestsMax: number;
  /** Bytes of their commands (default 64 MiB). */
  readonly pendingBytesMax: number;
  /** Requests in flight on one connection; further ones are queued (default 2,048). */
  readonly inFlightPerNodeMax: number;
  /** Watches that have not ended (default 1,024). */
  readonly watchesMax: number;
  /** Events buffered per watch. A full watch pauses until half of them have been read (default 8,192). */
  readonly watchEventsMax: number;
  /** The same in bytes of keys and values (default 8 MiB). */
  readonly watchBytesMax: number;
}

/** Options for `FlotillaClient.connect`. */
export interface ClientOptions {
  /**
   * Addresses of some nodes of one cluster, such as `ws://127.0.0.1:7001`. One reachable node is enough: the
   * client discovers the others.
   */
  readonly endpoints: readonly string[];
  /** Transports for the schemes of the addresses. Clients may share them. */
  readonly transports: readonly Transport[];
  /** Whether `close`, or a failed `connect`, also closes `transports` (default false). */
  readonly closeTransports?: boolean;
  /** Clock, timers and randomness (default: those of the machine). */
  readonly runtime?: Runtime;
  /**
   * `on` (default): every write belongs to a session, which applies it once however often it is sent, so that it is
   * retried after any failure. `off`: a write whose outcome is not known rejects with outcome `unknown`.
   */
  readonly sessions?: 'on' | 'off';
  /** How long a session outlives its last command, in ms (default 60,000; at least twice `requestTimeoutMs`). */
  readonly sessionTtlMs?: number;
  /** Timeout of a call, in ms (default 10,000). */
  readonly requestTimeoutMs?: number;
  /** Timeout of one attempt before another node is tried, in ms. Doubles with each attempt (default 2,000). */
  readonly attemptTimeoutMs?: number;
  /** Timeout of `connect`, in ms (default: `requestTimeoutMs`). */
  readonly connectTimeoutMs?: number;
  /**
   * A token from `signToken`, or a function that gets one. The function is called again before the token expires, and
   * watches and locks go on. The client has the token's rights and no others.
   */
  readonly token?: TokenSource;
  /** The module `@opentelemetry/api`. With it, each command of a machine carries the active trace context. */
  readonly openTelemetry?: OpenTelemetry | undefined;
  /**
   * The `value` of locks that are taken without one, which names their holder in the console and in `flotilla locks`.
   * On Node and Deno, `connect` without a token sets it to text such as `pid 4711 on web-1`. Elsewhere it is empty.
   */
  readonly lockHolder?: string | undefined;
  /** Aborts `connect`. */
  readonly signal?: AbortSignal;
  readonly limits?: Partial<ClientLimits>;
}

export const DEFAULT_CLIENT_LIMITS: ClientLimits = {
  pendingRequestsMax: 16_384,
  pendingBytesMax: 64 * 1_048_576,
  inFlightPerNodeMax: 2_048,
  watchesMax: 1_024,
  watchEventsMax: 8_192,
  watchBytesMax: 8 * 1_048_576,
};

/** Validated options, with all defaults filled in. */
export interface ClientSettings {
  readonly hasToken: boolean;
  readonly lockHolder: string | undefined;
  readonly sessions: 'on' | 'off';
  readonly sessionTtlMs: number;
  readonly requestTimeoutMs: number;
  readonly attemptTimeoutMs: number;
  readonly connectTimeoutMs: number;
  readonly limits: ClientLimits;
  readonly openTelemetry?: OpenTelemetry | undefined;
}

/** Fills in defaults. @throws {FlotillaError} InvalidConfig for a value that cannot be used */
export function clientSettings(options: ClientOptions): ClientSettings {
  checkOption('options', options, OBJECT);
  for (const [name, rule] of Object.entries(RULES)) checkOption(name, options[name as keyof ClientOptions], rule);
  for (const [name, rule] of Object.entries(OPTIONAL_RULES)) {
    const value = options[name as keyof ClientOptions];
    if (value !== undefined) checkOption(name, value, rule);
  }
  // A variable that is not set must not leave the client with more rights than was meant.
  if ('token' in options && options.token === undefined)
    throw badOption('token', 'is undefined; leave it out to connect without one');
  checkUnknownOptions(options, { call: 'connect', names: CLIENT_OPTION_NAMES, refused: REFUSED });
  const limits = { ...DEFAULT_CLIENT_LIMITS, ...options.limits };
  for (const [key, value] of Object.entries(limits)) {
    if (!Object.hasOwn(DEFAULT_CLIENT_LIMITS, key)) throw badOption(`limits.${key}`, 'is not a known limit');
    checkOption(`limits.${key}`, value, POSITIVE);
  }
  const requestTimeoutMs = options.requestTimeoutMs ?? 10_000;
  return {
    hasToken: options.token !== undefined,
    lockHolder: options.lockHolder,
    sessions: options.sessions ?? 'on',
    requestTimeoutMs,
    sessionTtlMs: Math.ceil(Math.max(options.sessionTtlMs ?? 60_000, 2 * requestTimeoutMs)),
    attemptTimeoutMs: options.attemptTimeoutMs ?? 2_000,
    connectTimeoutMs: options.connectTimeoutMs ?? requestTimeoutMs,
    limits,
    openTelemetry: options.openTelemetry,
  };
}

const OBJECT: Rule = { must: 'be an object', holds: isObject };
const FINITE: Rule = { must: DURATION.must, holds: (value) => DURATION.holds(value) && Number.isFinite(value) };

const RULES: Rules = {
  endpoints: {
    must: 'be an array with the address of at least one node',
    holds: (value) => Array.isArray(value) && value.length > 0 && value.every((each) => typeof each === 'string'),
  },
  transports: {
    must: 'be an array with at least one transport',
    holds: (value) => Array.isArray(value) && value.length > 0,
  },
};
const OPTIONAL_RULES: Rules = {
  runtime: OBJECT,
  closeTransports: FLAG,
  sessions: oneOf('on', 'off'),
  sessionTtlMs: FINITE,
  requestTimeoutMs: FINITE,
  attemptTimeoutMs: FINITE,
  connectTimeoutMs: FINITE,
  limits: OBJECT,
  openTelemetry: OPEN_TELEMETRY,
  lockHolder: TEXT,
  signal: SIGNAL,
  token: {
    must: 'be a string or a function',
    holds: (value) => typeof value === 'string' || typeof value === 'function',
  },
};

/** A client has no default keyspace or prefix, and its transports do the encryption. */
const REFUSED = /^(keyspace|namespace|(key)?prefix|db|database|readonly|tls|ssl|credentials)$/;

function checkOption(key: string, value: unknown, { must, holds }: Rule): void {
  if (!holds(value)) throw badOption(key, `must ${must}, got ${shown(value)}`);
}

function badOption(key: string, reason: string): FlotillaError<'InvalidConfig'> {
  return invalidConfig(key, reason, { message: `client option ${key} ${reason}` });
}

/** Names of all options, for callers that refuse others. */
export const CLIENT_OPTION_NAMES: readonly string[] = [...Object.keys(RULES), ...Object.keys(OPTIONAL_RULES)];
