import { sleep } from '@flotilla/fleet';
import { type Lane, laneOf, NEMESES, type NemesisKind, planFaults } from '../plan/plan.js';
import { diskFull } from './disk-full.js';
import { lossy, oneWay, partition, slow } from './links.js';
import { members, transfer, wipe } from './members.js';
import type { NemesisContext, Nemesis } from './nemesis.js';
import { kill, pause, restart } from './processes.js';

const NEMESIS_OF: Readonly<Record<NemesisKind, Nemesis>> = {
  kill,
  pause,
  restart,
  transfer,
  'disk-full': diskFull,
  wipe,
  members,
  partition,
  'one-way': oneWay,
  slow,
  lossy,
};

/** Counts the faults by kind and variant. */
export class FaultTally {
  readonly #counts = new Map<NemesisKind, Map<string, number>>();

  count(kind: NemesisKind, what: string): void {
    const counts = this.#counts.get(kind) ?? new Map<string, number>();
    this.#counts.set(kind, counts.set(what, (counts.get(what) ?? 0) + 1));
  }

  of(kind: NemesisKind): number {
    return [...(this.#counts.get(kind)?.values() ?? [])].reduce((sum, count) => sum + count, 0);
  }

  /** All counts in the order of `kinds`, such as `kill 7 (all 2, leader 5)`. */
  text(kinds: readonly NemesisKind[]): string {
    return kinds
      .map((kind) => {
        const parts = [...(this.#counts.get(kind) ?? [])].toSorted(([one], [other]) => (one < other ? -1 : 1));
        const detail = parts.map(([what, count]) => `${what} ${count}`).join(', ');
        return `${kind} ${this.of(kind)}${detail === '' ? '' : ` (${detail})`}`;
      })
      .join(', ');
  }
}

/** Options for `runLanes`. */
export interface LanesOptions {
  readonly context: NemesisContext;
  readonly seed: string;
  readonly kinds: readonly NemesisKind[];
  /** Whether to stop before the time is over. */
  readonly isEnough: () => boolean;
  readonly tally: FaultTally;
  /** Called after every fault, with a line for the story of the run. */
  readonly say: (text: string) => void;
}

/** Runs the faults of all lanes until the context's signal aborts or `isEnough` returns true. */
export async function runLanes(options: LanesOptions): Promise<void> {
  await Promise.all((Object.keys(NEMESES) as Lane[]).map(async (lane) => await runLane(lane, options)));
}

async function runLane(lane: Lane, { context, seed, kinds, isEnough, tally, say }: LanesOptions): Promise<void> {
  const own = kinds.filter((kind) => laneOf(kind) === lane);
  for (const { kind, restMs, random } of planFaults(seed, lane, own)) {
    await sleep(restMs, context.signal);
    if (context.signal.aborted || isEnough()) return;
    const begun = performance.now();
    const what = await NEMESIS_OF[kind](context, random);
    if (what !== undefined) tally.count(kind, what);
    say(`${kind}: ${what ?? 'no effect'}, ${Math.round(performance.now() - begun)} ms`);
  }
}
