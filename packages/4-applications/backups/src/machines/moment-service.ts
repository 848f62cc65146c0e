import { notReady } from '@flotilla/errors/internal';
import type { Timer } from '@flotilla/runtime';
import { LedMoment } from './led-moment.js';
import { CONFIRM, KEEP, LIST_CHUNKS, PAUSE, READ_CHUNK, RESERVE } from './machine-requests.js';
import type { MemberCalls } from './member-calls.js';
import type { SpoolParts } from './spooled-state.js';

/** A moment ends so long after the last request of its writer (ms). */
export const MOMENT_TTL_MS = 30_000;

/** Answers the writer's requests about its moment. A member has one moment at a time, and a new one ends the last. */
export class MomentService implements Disposable {
  readonly #calls: MemberCalls;
  #current: { readonly id: number; readonly moment: LedMoment } | undefined;
  #expiry: Timer | undefined;
  #isStopped = false;

  constructor(calls: MemberCalls, parts: SpoolParts) {
    this.#calls = calls;
    calls.serve(RESERVE, async ({ id, groups }, signal): Promise<undefined> => {
      this.#end();
      if (!this.#isStopped) this.#current = { id, moment: new LedMoment(calls, parts, groups) };
      await this.#renewed(id).reserve(signal);
    });
    calls.serve(PAUSE, async ({ id, limitMs }, signal) => await this.#renewed(id).pause(limitMs, signal));
    calls.serve(CONFIRM, async ({ id, groups }, signal): Promise<undefined> => {
      await this.#renewed(id).confirm(groups, signal);
    });
    calls.serve(KEEP, async ({ id, groups }): Promise<undefined> => {
      if (this.#current?.id !== id) return;
      if (groups.length === 0) this.#end();
      else this.#renewed(id).keep(groups);
    });
    calls.serve(
      LIST_CHUNKS,
      async ({ id, group, page }, signal) => await this.#renewed(id).stateOf(group).page(page, signal),
    );
    calls.serve(
      READ_CHUNK,
      async ({ id, group, offset, size }) => await this.#renewed(id).stateOf(group).read(offset, size),
    );
  }

  #renewed(id: number): LedMoment {
    if (this.#current?.id !== id) throw notReady('this member no longer has the moment of the backup');
    this.#expiry?.cancel();
    this.#expiry = this.#calls.runtime.setTimer(MOMENT_TTL_MS, () => this.#end());
    return this.#current.moment;
  }

  #end(): void {
    this.#expiry?.cancel();
    this.#current?.moment.keep([]);
    this.#current = undefined;
  }

  [Symbol.dispose](): void {
    this.#isStopped = true;
    this.#end();
  }
}
