import { DurationHistogram, histogramSamples, type MetricFamily, type MetricSample } from '@flotilla/cluster/internal';
import { isFlotillaError } from '@flotilla/errors';
import type { Command } from '@flotilla/protocol';
import type { Runtime } from '@flotilla/runtime';
import { JobClock } from './job-clock.js';

/** Requests as metrics name them; `session` opens or ends a client's session. */
const OPERATIONS = [
  'range',
  'put',
  'number',
  'delete',
  'txn',
  'compact',
  'lease',
  'keyspace',
  'call',
  'query',
  'session',
  'malformed',
] as const;
export type MeteredOperation = (typeof OPERATIONS)[number];

/**
 * Outcomes of requests in metrics. `redirected`: the client retries at another node. `refused`: the request is invalid
 * or impossible. `unavailable`: this node could not serve it now. `unknown`: it may have been applied.
 */
const OUTCOMES = ['ok', 'redirected', 'refused', 'unavailable', 'unknown'] as const;
export type MeteredOutcome = (typeof OUTCOMES)[number];

const REDIRECTING: ReadonlySet<string> = new Set(['NotLeader', 'WrongOwner', 'GroupNotFound', 'VShardNotMapped']);
const UNAVAILABLE: ReadonlySet<string> = new Set([
  'NotReady',
  'QuorumLost',
  'Overloaded',
  'ProposalDropped',
  'GroupStopped',
  'StorageFull',
  'StorageFailed',
  'Shutdown',
  'Timeout',
]);

/** A request in progress. */
export interface Metered {
  /** Microseconds that wrap at 2^32: a small integer, which costs no memory of its own. */
  readonly begun: number;
  readonly operation: MeteredOperation;
}

/** Counts requests and their durations, by operation and outcome. The hot path allocates nothing. */
export class RequestMeter {
  readonly #clock: JobClock;
  readonly #histograms = new Map(
    OPERATIONS.map((operation) => [
      operation,
      new Map(OUTCOMES.map((outcome) => [outcome, new DurationHistogram()] as const)),
    ]),
  );

  constructor(runtime: Runtime) {
    this.#clock = new JobClock(runtime);
  }

  /** The time for `Metered.begun`. */
  now(): number {
    return (this.#clock.now() * 1_000) | 0;
  }

  /** A request has its answer. */
  ended({ begun, operation }: Metered, outcome: MeteredOutcome): void {
    this.#histograms
      .get(operation)
      ?.get(outcome)
      ?.add(((this.now() - begun) >>> 0) / 1e6);
  }

  /** A request was answered with an error. */
  failed(request: Metered, error: unknown): void {
    this.ended(request, outcomeOf(error));
  }

  /** The counts. Outcomes with a count of 0 are omitted, except `ok`. */
  metrics(): readonly MetricFamily[] {
    const counts: MetricSample[] = [];
    const durations: MetricSample[] = [];
    for (const [operation, outcomes] of this.#histograms) {
      for (const [outcome, histogram] of outcomes) {
        if (histogram.count === 0 && (outcome !== 'ok' || operation === 'malformed')) continue;
        const labels = { operation, outcome };
        counts.push({ labels, value: histogram.count });
        durations.push(...histogramSamples(histogram, labels));
      }
    }
    return [
      {
        name: 'flotilla_requests_total',
        help: 'Requests of clients that were answered, by operation and outcome.',
        type: 'counter',
        samples: counts,
      },
      {
        name: 'flotilla_request_duration_seconds',
        help: 'Time from the receipt of a request to its answer, by operation and outcome.',
        type: 'histogram',
        samples: durations,
      },
    ];
  }
}

/** The name of an operation of the protocol. */
export function meteredOperation(kind: Command['operation']['kind']): MeteredOperation {
  switch (kind) {
    case 'deleteRange':
      return 'delete';
    case 'keyspaceCreate':
    case 'keyspaceDrop':
      return 'keyspace';
    case 'put':
    case 'number':
    case 'range':
    case 'txn':
    case 'compact':
    case 'call':
    case 'query':
      return kind;
    default:
      return 'lease';
  }
}

function outcomeOf(error: unknown): MeteredOutcome {
  if (!isFlotillaError(error)) return 'unknown';
  if (REDIRECTING.has(error.code)) return 'redirected';
  if (error.outcome === 'unknown') return 'unknown';
  return UNAVAILABLE.has(error.code) ? 'unavailable' : 'refused';
}
