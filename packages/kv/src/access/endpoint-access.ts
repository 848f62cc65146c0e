import type { MetricFamily } from '@flotilla/cluster';
import { type FlotillaError, isFlotillaError } from '@flotilla/errors';
import { unauthorized } from '@flotilla/errors/internal';
import type { Runtime } from '@flotilla/runtime';
import type { KeyspaceEntry } from '../protocol/request-lane.js';
import type { TokenVerifier, VerifiedToken } from './rights.js';
import { SubjectMeters } from './subject-meter.js';

/** A refusal for the log. It never contains a token. */
export interface AccessRefusal {
  readonly code: string;
  readonly reason: string;
  readonly address: string;
  /** Undefined without a valid token. */
  readonly subject: string | undefined;
  /** Refusals since the last one that was logged, this one included. */
  readonly count: number;
}

/** The codes of refusals that are counted. The last two are the limits of a subject. */
const CODES = ['Unauthorized', 'PermissionDenied', 'Overloaded', 'LimitExceeded'] as const;
/** At most one refusal of each code is logged in this time, so that no visitor can fill the log (ms). */
const LOG_INTERVAL_MS = 1_000;
/** Names that are remembered. Beyond that, they are looked up again. */
const NAMES_MAX = 100_000;

/** What the connections of an endpoint share to control access. The server around it sets the three callbacks. */
export class EndpointAccess {
  /** Undefined: tokens are refused. */
  tokens: TokenVerifier | undefined;
  /** Finds or creates a named keyspace for the holder of a token, who may not use the directory. */
  keyspace: ((name: string, create: boolean) => Promise<KeyspaceEntry | undefined>) | undefined;
  log: ((refusal: AccessRefusal) => void) | undefined;
  readonly subjects: SubjectMeters;
  readonly #runtime: Runtime;
  /** No id is used twice, so an entry is never wrong. */
  readonly #names = new Map<number, string>();
  readonly #refusals = new Map<string, { total: number; logged: number; loggedAt: number }>(
    CODES.map((code) => [code, { total: 0, logged: 0, loggedAt: -Infinity }]),
  );

  constructor(runtime: Runtime) {
    this.#runtime = runtime;
    this.subjects = new SubjectMeters(runtime);
  }

  readonly nameOf: (keyspace: number) => string | undefined = (keyspace) => this.#names.get(keyspace);

  /** Rejects as `TokenVerifier.verify` does. */
  async verify(token: string): Promise<VerifiedToken> {
    if (this.tokens === undefined) throw unauthorized('this server takes no tokens');
    return this.tokens.verify(token);
  }

  /** Looks a keyspace up, and remembers its name. */
  async resolve(name: string, create: boolean): Promise<KeyspaceEntry | undefined> {
    const entry = await this.keyspace?.(name, create);
    if (this.#names.size >= NAMES_MAX) this.#names.clear();
    if (entry !== undefined) this.#names.set(entry.id, name);
    return entry;
  }

  /** Counts and logs an error, if it is a refusal of access. */
  refused(error: unknown, address: string, subject: string | undefined): void {
    const counts = isFlotillaError(error) ? this.#refusals.get(error.code) : undefined;
    if (counts === undefined) return;
    counts.total++;
    const now = this.#runtime.now();
    if (now < counts.loggedAt + LOG_INTERVAL_MS) return;
    const { code, message: reason } = error as FlotillaError;
    this.log?.({ code, reason, address, subject, count: counts.total - counts.logged });
    counts.logged = counts.total;
    counts.loggedAt = now;
  }

  metric(): MetricFamily {
    return {
      name: 'flotilla_access_refusals_total',
      type: 'counter',
      help: 'Requests that were refused for their token or certificate, or for the limits of their subject.',
      samples: Array.from(this.#refusals, ([code, { total }]) => ({ labels: { code }, value: total })),
    };
  }
}

/** By KvEndpoint. */
export const ENDPOINT_ACCESS: WeakMap<object, EndpointAccess> = new WeakMap();
