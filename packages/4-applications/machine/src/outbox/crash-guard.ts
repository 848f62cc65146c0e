import type { Runtime } from '@flotilla/runtime';

/**
 * What happens to an effect after its first, second and third crash in a row. It pauses, so that the dead member can
 * come back. For `aloneMs`, no other suspect starts beside it, so that the next crash counts only for the guilty one.
 */
const STAGES = [
  { pauseMs: 1_000, aloneMs: 0 },
  { pauseMs: 4_000, aloneMs: 2_000 },
  { pauseMs: 10_000, aloneMs: Infinity },
] as const;

/** With more crashes in a row, an effect is parked. */
export const CRASHES_MAX: number = STAGES.length;

/** The processes that are remembered as gone. Forgetting one only costs another pause. */
const GONE_MAX = 256;

/** Paces the effects that may have killed the process which ran them. */
export class CrashGuard {
  readonly #runtime: Runtime;
  /** When each process was found gone. So a backlog pauses once, and not for each of its effects. */
  readonly #goneAt = new Map<string | undefined, number>();
  /** Resolves when the last suspect in the line has had its time alone. */
  #line: Promise<void> = Promise.resolve();

  constructor(runtime: Runtime) {
    this.#runtime = runtime;
  }

  isGone(runner: string): boolean {
    return this.#goneAt.has(runner);
  }

  answered(runner: string): void {
    this.#goneAt.delete(runner);
  }

  /** Notes that a process is gone. Returns how much longer an effect of it pauses, in ms. */
  pauseAfter(runner: string | undefined, crashes: number): number {
    const now = this.#runtime.now();
    const since = this.#goneAt.get(runner) ?? now;
    if (this.#goneAt.size > GONE_MAX) this.#goneAt.clear();
    this.#goneAt.set(runner, since);
    return since + (STAGES[crashes - 1] ?? STAGES[0]).pauseMs - now;
  }

  /** Runs the attempt of an effect, if need be after those of the other suspects. */
  async inTurn(crashes: number, attempt: () => Promise<void>): Promise<void> {
    const aloneMs = STAGES[Math.min(crashes, CRASHES_MAX) - 1]?.aloneMs ?? 0;
    if (aloneMs === 0) return attempt();
    const before = this.#line;
    const { promise, resolve: letNextStart } = Promise.withResolvers<void>();
    this.#line = promise;
    await before;
    const timer = aloneMs === Infinity ? undefined : this.#runtime.setTimer(aloneMs, letNextStart);
    try {
      await attempt();
    } finally {
      timer?.cancel();
      letNextStart();
    }
  }
}
