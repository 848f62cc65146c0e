import type { LedGroup } from '@flotilla/routing';
import type { Change, Pass } from '../control/reconcile-loop.js';

/** Election timeouts for which a preferred node must be up again before it gets leaders back. */
const PROBATION_ELECTIONS = 10;
/** The probation doubles with each loss up to this long, and starts anew after this long without a loss (ms). */
const PROBATION_MS_MAX = 600_000;
/** Election timeouts after which a node that did not tell its labels is asked again. */
const ASK_AGAIN_ELECTIONS = 10;

/** Options for a `LeaderPreference`. */
export interface LeaderPreferenceOptions {
  /** Labels, the most preferred first. */
  readonly preference: readonly string[];
  readonly electionTimeoutMs: number;
  readonly labelsOf: (node: number) => Promise<readonly string[]>;
}

/** The nodes with the earliest label of the preference that any of them has. All of them if none has one. */
export function mostPreferred(
  nodes: readonly number[],
  preference: readonly string[],
  labels: ReadonlyMap<number, readonly string[]>,
): readonly number[] {
  for (const label of preference) {
    const matching = nodes.filter((node) => labels.get(node)?.includes(label));
    if (matching.length > 0) return matching;
  }
  return nodes;
}

/**
 * Narrows the nodes that the balancer may choose as leaders to those that the operator prefers. Elections know nothing
 * of it, so it cannot delay a fail-over. A preferred node that loses a leadership gets no new ones for a while: with a
 * bad disk or link, it would lose them again and again.
 */
export class LeaderPreference {
  readonly #options: LeaderPreferenceOptions;
  readonly #labels = new Map<number, readonly string[]>();
  /** When each node is asked for its labels again; Infinity: it has answered. */
  readonly #askAtMs = new Map<number, number>();
  /** The leader of each group at the last plan. */
  readonly #leaders = new Map<number, number>();
  readonly #probations = new Map<number, { readonly lengthMs: number; untilMs: number }>();

  constructor(options: LeaderPreferenceOptions) {
    this.#options = options;
  }

  /** A node that connects may have been restarted with other labels. */
  notice(changes: readonly Change[]): void {
    for (const change of changes) if (change.kind === 'peer-connected') this.#askAtMs.delete(change.node);
  }

  /** Asks for missing labels. Returns whether each node has answered or failed to, so that a plan will last. */
  learnLabels(pass: Pass, nodes: ReadonlySet<number>): boolean {
    for (const node of nodes) {
      if ((this.#askAtMs.get(node) ?? -Infinity) <= pass.nowMs)
        pass.start(`labels ${node}`, () => this.#ask(node, pass.nowMs));
    }
    return [...nodes].every((node) => this.#askAtMs.has(node));
  }

  async #ask(node: number, nowMs: number): Promise<void> {
    const { labelsOf, electionTimeoutMs } = this.#options;
    try {
      this.#labels.set(node, await labelsOf(node));
      this.#askAtMs.set(node, Infinity);
    } catch {
      this.#askAtMs.set(node, nowMs + ASK_AGAIN_ELECTIONS * electionTimeoutMs);
    }
  }

  /** Asks the nodes for their labels now. Never rejects: a node that does not answer keeps those that it had. */
  async refresh(nodes: readonly number[], nowMs: number): Promise<void> {
    await Promise.all(nodes.map((node) => this.#ask(node, nowMs)));
  }

  /** The most preferred of these nodes, by the labels that are known. */
  best(nodes: readonly number[]): readonly number[] {
    return mostPreferred(nodes, this.#options.preference, this.#labels);
  }

  /** The balancer moves this group's leader, so the present one is not at fault. */
  moved(group: number): void {
    this.#leaders.delete(group);
  }

  /** The groups, each with only the voters that should lead it. */
  narrow(groups: readonly LedGroup[], eligible: ReadonlySet<number>, nowMs: number): readonly LedGroup[] {
    this.#updateProbations(groups, eligible, nowMs);
    const isTrusted = (node: number): boolean => (this.#probations.get(node)?.untilMs ?? nowMs) <= nowMs;
    return groups.map((led) => {
      const able = led.voters.filter((node) => eligible.has(node) && (node === led.leader || isTrusted(node)));
      return able.length === 0 ? led : { ...led, voters: this.best(able) };
    });
  }

  #updateProbations(groups: readonly LedGroup[], eligible: ReadonlySet<number>, nowMs: number): void {
    for (const { group, leader } of groups) {
      if (leader === 0) continue;
      const before = this.#leaders.get(group) ?? leader;
      this.#leaders.set(group, leader);
      if (before !== leader) this.#lost(before, nowMs);
    }
    // The time of a probation runs only while the node is up.
    for (const [node, probation] of this.#probations) {
      if (nowMs - probation.untilMs > PROBATION_MS_MAX) this.#probations.delete(node);
      else if (!eligible.has(node)) probation.untilMs = nowMs + probation.lengthMs;
    }
  }

  #lost(node: number, nowMs: number): void {
    const { preference, electionTimeoutMs } = this.#options;
    const last = this.#probations.get(node);
    const isPreferred = preference.some((label) => this.#labels.get(node)?.includes(label));
    // One fault costs a node many leaderships, and counts once.
    if (!isPreferred || (last !== undefined && nowMs < last.untilMs)) return;
    const lengthMs = Math.min(
      PROBATION_MS_MAX,
      last === undefined ? PROBATION_ELECTIONS * electionTimeoutMs : 2 * last.lengthMs,
    );
    this.#probations.set(node, { lengthMs, untilMs: nowMs + lengthMs });
  }
}
