import type { MetricFamily } from '@flotilla/cluster';
import { type FlotillaError, isFlotillaError, unauthorized } from '@flotilla/errors/internal';
import type { KeyspaceEntry, TokenVerifier } from '@flotilla/protocol/internal';
import { BoundedCache, type Runtime } from '@flotilla/runtime/internal';
import { TurnQueue } from '../endpoint/turn-queue.js';
import { SubjectMeters } from './subject-meter.js';
import { TokensInUse } from './tokens-in-use.js';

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
/**
 * Tokens of connections whose verification begins in one turn. Verifications share their threads with the log's writes.
 */
const VERIFICATIONS_PER_TURN = 4;

const NO_TOKENS: TokenVerifier = { verify: () => Promise.reject(unauthorized('this server takes no tokens')) };

/** What access control needs of the program around it. */
export interface AccessSources {
  /** Default: all tokens are refused. */
  readonly tokens?: TokenVerifier;
  /** Finds or creates a named keyspace for the holder of a token, who may not use the directory. */
  readonly keyspace?: (name: string, create: boolean) => Promise<KeyspaceEntry | undefined>;
  readonly log?: (refusal: AccessRefusal) => void;
}

/**
 * What all gates of one server or HTTP handler share: the meters of subjects, names of keyspaces, and counts of
 * refusals.
 */
export class EndpointAccess {
  readonly runtime: Runtime;
  readonly subjects: SubjectMeters;
  readonly tokensInUse: TokensInUse;
  /** Sets the pace at which visitors are admitted: they can ask for nothing before their token is verified. */
  readonly verifications: TurnQueue;
  /** Names of keyspaces by their ids. No id is used twice, so an entry is never wrong. */
  readonly names: BoundedCache<number, string> = new BoundedCache(NAMES_MAX);
  readonly #sources: () => AccessSources;
  /** By error code: how many there were, how many of them the log has reported, and when it last did. */
  readonly #refusals = new Map<string, { total: number; logged: number; loggedAt: number }>(
    CODES.map((code) => [code, { total: 0, logged: 0, loggedAt: -Infinity }]),
  );

  /** @param sources Asked at each use, since the gateway of a server starts after its endpoint */
  constructor(runtime: Runtime, sources: () => AccessSources) {
    this.runtime = runtime;
    this.subjects = new SubjectMeters(runtime);
    this.tokensInUse = new TokensInUse(runtime, () => this.tokens);
    this.verifications = new TurnQueue(runtime, VERIFICATIONS_PER_TURN);
    this.#sources = sources;
  }

  get tokens(): TokenVerifier {
    return this.#sources().tokens ?? NO_TOKENS;
  }

  /** Looks a keyspace up, and remembers its name. */
  async resolve(name: string, create: boolean): Promise<KeyspaceEntry | undefined> {
    const entry = await this.#sources().keyspace?.(name, create);
    if (entry !== undefined) this.names.set(entry.id, name);
    return entry;
  }

  /** Counts and logs an error, if it is a refusal of access. */
  refused(error: unknown, address: string, subject: string | undefined): void {
    const counts = isFlotillaError(error) ? this.#refusals.get(error.code) : undefined;
    if (counts === undefined) return;
    counts.total++;
    const now = this.runtime.now();
    if (now < counts.loggedAt + LOG_INTERVAL_MS) return;
    const { code, message: reason } = error as FlotillaError;
    this.#sources().log?.({ code, reason, address, subject, count: counts.total - counts.logged });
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
