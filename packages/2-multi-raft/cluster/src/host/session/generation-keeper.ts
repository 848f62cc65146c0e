import { ByteReader } from '@flotilla/bytes';
import type { Runtime, Timer } from '@flotilla/runtime';
import { SESSION_GENERATION_MS } from '@flotilla/wire/internal';
import type { HostedGroups } from '../group-set/hosted-groups.js';
import type { ProposalSink } from '../group/completion-sink.js';
import { encodeNextGeneration } from './session-generations.js';
import { hasSessions } from './session-layer.js';

/** Interval between checks of the led groups, in ms. */
const SCAN_MS = 1_000;

/** Options for `GenerationKeeper`. */
export interface GenerationKeeperOptions {
  readonly groups: HostedGroups;
  readonly runtime: Runtime;
  /** Whether the groups must get no entry yet. */
  readonly isHeld?: () => boolean;
  /** Called after each check, with the generation of each led group that has one. */
  readonly scanned?: (generations: ReadonlyMap<number, number>) => void;
}

/** Since when this node has led a group in its present generation. */
interface Led {
  readonly generation: number;
  readonly sinceMs: number;
  isProposing: boolean;
}

/**
 * Proposes the generations of sessions in the groups that this node leads: the first one, and then a new one from time
 * to time, so that ended sessions can be forgotten. Its clock decides only when, never what is applied.
 */
export class GenerationKeeper implements Disposable {
  readonly #options: GenerationKeeperOptions;
  #led = new Map<number, Led>();
  #timer: Timer | undefined;

  constructor(options: GenerationKeeperOptions) {
    this.#options = options;
    this.#scheduleScan();
  }

  #scheduleScan(): void {
    this.#timer = this.#options.runtime.setTimer(SCAN_MS, () => {
      if (this.#options.isHeld?.() !== true) this.#scan();
      this.#scheduleScan();
    });
  }

  #scan(): void {
    const { groups, runtime, scanned } = this.#options;
    const before = this.#led;
    const generations = new Map<number, number>();
    this.#led = new Map();
    for (const { id, isLeader, machine } of groups.set.all()) {
      if (!isLeader || !hasSessions(machine)) continue;
      const { current, hasEnded } = machine.generations;
      const known = before.get(id);
      const led =
        known?.generation === current ? known : { generation: current, sinceMs: runtime.now(), isProposing: false };
      this.#led.set(id, led);
      if (current !== 0) generations.set(id, current);
      const isDue = current === 0 || (hasEnded && runtime.now() - led.sinceMs >= SESSION_GENERATION_MS);
      if (isDue && !led.isProposing) this.#propose(id, led);
    }
    scanned?.(generations);
  }

  #propose(group: number, led: Led): void {
    const { groups, runtime } = this.#options;
    const from = led.generation;
    // After a failure, the next scan tries again.
    const done = (): void => void (led.isProposing = false);
    const sink: ProposalSink = { applied: done, failed: done };
    led.isProposing = true;
    groups.submit(group, encodeNextGeneration(from, from === 0 ? firstGeneration(runtime) : from + 1), sink, 0);
  }

  [Symbol.dispose](): void {
    this.#timer?.cancel();
  }
}

/** A random number of 48 bits. A group that was restored or repaired must not reopen a generation of its past. */
function firstGeneration(runtime: Runtime): number {
  const random = new ByteReader(runtime.randomBytes(6));
  return 1 + random.u16() * 2 ** 32 + random.u32();
}

/** The generation that a local replica has applied; 0 if there is no replica, or it has none. */
export function localGeneration(groups: HostedGroups, group: number): number {
  const machine = groups.set.get(group)?.machine;
  return machine !== undefined && hasSessions(machine) ? machine.generations.current : 0;
}
