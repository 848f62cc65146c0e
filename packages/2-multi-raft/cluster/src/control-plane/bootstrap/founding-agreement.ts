import { toHex } from '@flotilla/bytes/internal';
import { backoffMs, delay, type Runtime } from '@flotilla/runtime/internal';
import { CLUSTER_ID_BYTES } from '@flotilla/wire/internal';
import { joinRejected } from '../metadata/cluster-errors.js';
import { decideFounding, type FoundingDecision, type FoundingSettings } from './founding-decision.js';
import { countServers, type SeedFindings } from './seed-survey.js';

/**
 * Backoff between two surveys of the seeds, doubled up to the maximum (ms). The smallest seed retries sooner, because
 * the others wait for it.
 */
const SMALLEST_RETRY_MS = 50;
const OTHERS_RETRY_MS = 250;
const RETRY_MAX_MS = 1_000;
/** The longest time that a seed waits for smaller seeds to join first (ms). */
const JOIN_ORDER_TIMEOUT_MS = 1_000;

/** Options for `agreeOnFounding`. */
export interface FoundingAgreementOptions {
  readonly runtime: Runtime;
  readonly settings: FoundingSettings;
  /** Asks all seeds whether they belong to a cluster. */
  readonly survey: () => Promise<SeedFindings>;
  /** Announces the cluster id in hellos. Undefined withdraws it. */
  readonly claim: (clusterId: string | undefined) => void;
  /** Called whenever the reason for waiting changes. */
  readonly waiting: (reason: string) => void;
  readonly signal: AbortSignal;
}

/** The outcome: join a cluster, or found one with this id, which is meant to begin with this many servers. */
export type FoundingAgreement =
  | { readonly kind: 'join' }
  | { readonly kind: 'found'; readonly clusterId: string; readonly servers: number };

/**
 * Asks the seeds until one of them belongs to a cluster, or this node may found one.
 *
 * Two nodes may both decide to found, if their seed lists differ or both are forced. So a founder first announces its
 * cluster id, and then asks all seeds again. If two do so at the same time, at least one sees the other and withdraws.
 *
 * @throws JoinRejected if a seed refuses to say whether it belongs to a cluster; Aborted
 */
export async function agreeOnFounding(options: FoundingAgreementOptions): Promise<FoundingAgreement> {
  const { runtime, waiting, signal } = options;
  let lastReason: string | undefined;
  let joinsAtMs = Infinity;
  let mayClaim = false;
  for (let round = 1; ; round++) {
    const decision: Decision = await decide(options, mayClaim);
    if (decision.kind === 'found') return decision;
    if (decision.kind === 'join') {
      joinsAtMs = Math.min(joinsAtMs, runtime.now() + JOIN_ORDER_TIMEOUT_MS);
      if (decision.isNext || runtime.now() >= joinsAtMs) return { kind: 'join' };
      await delay(runtime, SMALLEST_RETRY_MS, signal);
      continue;
    }
    if (decision.reason !== lastReason) waiting(decision.reason);
    lastReason = decision.reason;
    mayClaim = decision.withdrew === true && decision.onlyLacksAnswers;
    const firstMs = decision.isSmallest ? SMALLEST_RETRY_MS : OTHERS_RETRY_MS;
    const pauseMs = backoffMs({ firstMs, maxMs: RETRY_MAX_MS }, round);
    await delay(runtime, decision.withdrew === true ? pauseMs * (1 + runtime.random()) : pauseMs, signal);
  }
}

type Wait = Extract<FoundingDecision, { kind: 'wait' }> & {
  /** This node would found the cluster if the silent seeds had answered. */
  readonly onlyLacksAnswers: boolean;
  /** This node has taken back its claim. If it met another founder, the two must not retry at the same time. */
  readonly withdrew?: boolean;
};

type Decision = Extract<FoundingDecision, { kind: 'join' }> | Wait | Extract<FoundingAgreement, { kind: 'found' }>;

/** @param mayClaim The survey before the claim has succeeded already. Safety rests only on the survey after it */
async function decide(options: FoundingAgreementOptions, mayClaim: boolean): Promise<Decision> {
  const first = mayClaim ? undefined : await ask(options);
  if (first !== undefined && first.kind !== 'found') return first;
  const clusterId = toHex(options.runtime.randomBytes(CLUSTER_ID_BYTES));
  options.claim(clusterId);
  const second = await ask(options);
  if (second.kind === 'found') return { kind: 'found', clusterId, servers: second.servers };
  options.claim(undefined);
  return second.kind === 'wait' ? { ...second, withdrew: true } : second;
}

async function ask(
  options: FoundingAgreementOptions,
): Promise<Extract<FoundingDecision, { kind: 'join' }> | Wait | { readonly kind: 'found'; readonly servers: number }> {
  const { survey, settings, signal } = options;
  const findings = await survey();
  // An aborted request proves nothing.
  signal.throwIfAborted();
  const decision = decideFounding(findings, settings);
  if (decision.kind === 'found') return { kind: 'found', servers: countServers(findings, settings.founders).all };
  if (decision.kind === 'join') return decision;
  if (decision.kind === 'wait') {
    const kinds = new Set([...findings.values()].map(({ kind }) => kind));
    return { ...decision, onlyLacksAnswers: decision.isSmallest && kinds.has('silent') && !kinds.has('founding') };
  }
  const { by, error } = decision;
  throw joinRejected(
    by,
    error,
    `${by} refused this node, and may belong to a cluster: no other one is founded beside it. It said: ${error.message}`,
  );
}
