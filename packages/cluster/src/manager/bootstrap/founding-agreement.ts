import { toHex } from '@flotilla/bytes';
import { delay, type Runtime } from '@flotilla/runtime';
import { CLUSTER_ID_BYTES } from '@flotilla/wire';
import { joinRejected } from '../metadata/cluster-errors.js';
import { decideFounding, type FoundingDecision } from './founding-decision.js';
import type { SeedFindings } from './seed-survey.js';

/**
 * Wait before the seeds are asked again: doubled each time, up to the maximum (ms). The smallest seed, for which the
 * others wait, is quicker; they find the cluster there when they ask again, in the order in which they started.
 */
const SMALLEST_ASKS_AGAIN_MS = 50;
const OTHERS_ASK_AGAIN_MS = 250;
const ASK_AGAIN_MAX_MS = 1_000;
/** A seed lets smaller ones join first for no longer than this (ms). */
const LETS_OTHERS_JOIN_MS = 1_000;
/**
 * After its start, a founder gives silent seeds this long to answer (ms). One that was started at the same time may hold
 * a restored or recovered cluster, which the empty majority knows nothing of.
 */
const WAITS_FOR_ALL_SEEDS_MS = 3_000;

/** What agreeing on a founder needs of its node. */
export interface FoundingAgreementOptions {
  readonly runtime: Runtime;
  /** Found without a majority of the seeds. */
  readonly forced: boolean;
  /** Asks all seeds what they are. */
  readonly survey: () => Promise<SeedFindings>;
  /** Shows the id to nodes that dial this one; undefined: no longer. */
  readonly claim: (clusterId: string | undefined) => void;
  /** Called whenever the reason for waiting changes. */
  readonly waiting: (reason: string) => void;
  readonly signal: AbortSignal;
}

/** What the seeds agreed on: to join a cluster, or to found one with this id. */
export type FoundingAgreement = { readonly kind: 'join' } | { readonly kind: 'found'; readonly clusterId: string };

/**
 * Asks the seeds until one of them belongs to a cluster, or this node may found one.
 *
 * Two nodes may both think that it is up to them, when their lists of seeds differ or both are forced. So a founder
 * first shows the id of its cluster, and then asks all seeds once more: of two that do so at the same time at least one
 * sees the other, and withdraws.
 *
 * @throws JoinRejected where a seed refuses to say whether it belongs to a cluster; Aborted
 */
export async function agreeOnFounding(options: FoundingAgreementOptions): Promise<FoundingAgreement> {
  const { runtime, waiting, signal } = options;
  let told: string | undefined;
  let joinsAtMs = Infinity;
  const needsAllUntilMs = runtime.now() + WAITS_FOR_ALL_SEEDS_MS;
  for (let factor = 1; ; factor *= 2) {
    const decision = await decide(options, runtime.now() < needsAllUntilMs);
    if (decision.kind === 'found') return decision;
    if (decision.kind === 'join') {
      joinsAtMs = Math.min(joinsAtMs, runtime.now() + LETS_OTHERS_JOIN_MS);
      if (decision.isNext || runtime.now() >= joinsAtMs) return { kind: 'join' };
      await delay(runtime, SMALLEST_ASKS_AGAIN_MS, signal);
      continue;
    }
    if (decision.reason !== told) waiting(decision.reason);
    told = decision.reason;
    const firstMs = decision.isSmallest ? SMALLEST_ASKS_AGAIN_MS : OTHERS_ASK_AGAIN_MS;
    const pauseMs = Math.min(firstMs * factor, ASK_AGAIN_MAX_MS);
    await delay(runtime, decision.withdrew === true ? pauseMs * (1 + runtime.random()) : pauseMs, signal);
  }
}

/** `withdrew`: another founder was met. The two must not ask again at the same time. */
type Decision =
  | Extract<FoundingDecision, { kind: 'join' }>
  | (Extract<FoundingDecision, { kind: 'wait' }> & { readonly withdrew?: boolean })
  | Extract<FoundingAgreement, { kind: 'found' }>;

async function decide(options: FoundingAgreementOptions, needsAll: boolean): Promise<Decision> {
  const first = await ask(options, needsAll);
  if (first.kind !== 'found') return first;
  const clusterId = toHex(options.runtime.randomBytes(CLUSTER_ID_BYTES));
  options.claim(clusterId);
  const second = await ask(options, needsAll);
  if (second.kind === 'found') return { kind: 'found', clusterId };
  options.claim(undefined);
  return second.kind === 'wait' ? { ...second, withdrew: true } : second;
}

async function ask(
  options: FoundingAgreementOptions,
  needsAll: boolean,
): Promise<Exclude<FoundingDecision, { kind: 'refused' }>> {
  const { survey, forced, signal } = options;
  const findings = await survey();
  // An aborted request proves nothing.
  signal.throwIfAborted();
  const decision = decideFounding(findings, forced);
  const silent = [...findings].flatMap(([seed, { kind }]) => (kind === 'silent' ? seed : []));
  if (decision.kind === 'found' && needsAll && !forced && silent.length > 0) {
    const reason = `no answer from ${silent.join(', ')} yet. The cluster is founded without it in a moment`;
    return { kind: 'wait', reason, isSmallest: true };
  }
  if (decision.kind !== 'refused') return decision;
  const { by, error } = decision;
  throw joinRejected(
    by,
    error,
    `${by} refused this node, and may belong to a cluster: no other one is founded beside it. It said: ${error.message}`,
  );
}
