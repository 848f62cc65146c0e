import type { Prng } from '@flotilla/runtime/virtual';
import type { NemesisKind } from '../plan/plan.js';
import type { Testbed } from '../processes/testbed.js';
import type { Operator } from './operator.js';

/** What a nemesis can use. */
export interface Arena {
  readonly fleet: Testbed;
  readonly operator: Operator;
  /** Election timeout of the servers in ms; durations are multiples of it. */
  readonly electionTimeoutMs: number;
  /** Writes large values until the signal aborts, so that the logs of the servers grow fast. */
  fillLogs(signal: AbortSignal): Promise<void>;
  /** Aborts when the time for faults is over. */
  readonly signal: AbortSignal;
}

/**
 * Injects one fault and heals it as far as possible. Never rejects because of the state of the cluster. Resolves with a
 * short description, or `undefined` if the fault had no effect.
 */
export type Nemesis = (arena: Arena, random: Prng) => Promise<string | undefined>;

export type Nemeses = Readonly<Record<NemesisKind, Nemesis>>;
