import { toHex } from '@flotilla/bytes/internal';
import type { Peers } from '@flotilla/cluster/internal';
import { invariant, shutdown } from '@flotilla/errors/internal';
import { intactOutboxItem, keyWithSuffix, type StoredOutboxItem } from '@flotilla/machine-format/internal';
import { delay, onAbort, type Runtime } from '@flotilla/runtime';
import { HELD_REASON } from '../instance/import-hold.js';
import { type InstanceAddress, storedKeyOf } from '../instance/instance-address.js';
import type { Leadership } from '../leader/leadership.js';
import { waitAfter } from '../timers/timer-waits.js';
import { type AttemptEnd, attemptOf, NO_RUNNER } from './effect-item.js';
import { ATTEMPT_STATUS, type AttemptReport, type EffectOfRunner, type RunnerStatus } from './effect-requests.js';
import type { MailRouter } from './mail-requests.js';
import type { Turn } from './outbox-keeper.js';
import type { Recorder } from './recorder.js';

/** The pause between two tries to record an attempt (ms). */
const RETRY_MS = 250;
/** How long a stop waits for the records of the attempts that it has cut off (ms). */
const LAST_RECORDS_MS = 100;
const PROCESS_BYTES = 4;

interface Attempt {
  readonly address: InstanceAddress;
  /** That of the store when the item was last seen to be this member's. */
  revision: number;
  /** Cuts off the user's code. */
  readonly running: AbortController;
  /** Whether the effect has ended otherwise, so that nothing is left to record. */
  isObsolete: boolean;
  readonly recorded: Promise<void>;
}

interface AttemptsParts {
  readonly peers: Peers;
  readonly runtime: Runtime;
  readonly router: MailRouter;
  readonly leadership: Leadership;
  readonly recorder: Recorder;
}

/**
 * The attempts of this process, from their start until their end is recorded. They do not depend on leadership: a
 * member that hands a group over, or was too busy to keep it, lets them finish and reports to the next leader.
 */
export class Attempts {
  /** Names this process in the items of effects: its member's id, and a random number. */
  readonly runner: string;
  readonly #parts: AttemptsParts;
  /** By the key of the item in the store. */
  readonly #open = new Map<string, Attempt>();
  readonly #stopped = new AbortController();
  #mayStart = true;

  constructor(parts: AttemptsParts) {
    const { peers, runtime } = (this.#parts = parts);
    this.runner = `${peers.nodeId}-${toHex(runtime.randomBytes(PROCESS_BYTES))}`;
    peers.handle(ATTEMPT_STATUS, async (effect) => this.#ownStatus(effect));
  }

  /** False once this member drains or stops. */
  get mayStart(): boolean {
    return this.#mayStart;
  }

  get runnerOfNewEffects(): string {
    return this.#mayStart ? this.runner : NO_RUNNER;
  }

  /** If this process has an attempt of the turn's effect: a promise for its record. */
  recordOf({ address, queue }: Turn): Promise<void> | undefined {
    return this.#open.get(keyWithSuffix(address.stored, queue.prefix))?.recorded;
  }

  /** Makes an attempt. Resolves when its end is recorded, or need not be. */
  async make(turn: Turn, item: StoredOutboxItem, run: (signal: AbortSignal) => Promise<AttemptEnd>): Promise<void> {
    const { address, store, queue } = turn;
    const { runner } = this;
    const key = keyWithSuffix(address.stored, queue.prefix);
    invariant(!this.#open.has(key), () => `the effect ${item.id} would run twice at a time in one process`);
    invariant(item.runner === runner, () => `process ${runner} would run the effect ${item.id} of ${item.runner}`);
    const { promise: recorded, resolve } = Promise.withResolvers<void>();
    const attempt = { address, revision: store.revision, running: new AbortController(), isObsolete: false, recorded };
    this.#open.set(key, attempt);
    const unwatch = onAbort(turn.signal, () => this.#review(key, attempt));
    try {
      const end = await run(attempt.running.signal);
      await this.#record(turn, attempt, {
        to: address.key,
        suffix: queue.prefix,
        runner,
        attempt: attemptOf(item),
        end,
      });
    } finally {
      unwatch();
      this.#open.delete(key);
      resolve();
    }
  }

  /** Keeps trying, since a result that is dropped costs another run. */
  async #record({ troubled }: Turn, attempt: Attempt, report: AttemptReport): Promise<void> {
    const { runtime, recorder } = this.#parts;
    const { signal } = this.#stopped;
    while (!attempt.isObsolete && !signal.aborted) {
      try {
        await recorder.report(report);
        return;
      } catch (error) {
        troubled(waitAfter(error).reason);
        await delay(runtime, RETRY_MS, signal);
      }
    }
  }

  /** Call it several times a second. It aborts the attempts whose effects have ended, or gone to another member. */
  review(): void {
    for (const [key, attempt] of this.#open) this.#review(key, attempt);
  }

  #review(key: string, attempt: Attempt): void {
    const store = this.#parts.router.localStoreOf(attempt.address.key);
    // A replica that has come back to this member may be behind the one on which the attempt began.
    if (store === undefined || store.revision < attempt.revision) return;
    const stored = store.latest(key);
    if (stored !== undefined && stored.mod <= attempt.revision) return;
    attempt.revision = store.revision;
    attempt.isObsolete ||= stored === undefined;
    if (intactOutboxItem(stored?.value)?.runner === this.runner) return;
    cutOff(attempt, 'the effect was cancelled or dropped, or another member has taken it over');
  }

  /**
   * Ends the attempts of an instance that an import holds. They would write to a state that they have not read, and
   * keep their slots until its end. Their effects start again after it.
   */
  yieldToImport(owner: string): void {
    for (const attempt of this.#open.values()) {
      if (attempt.address.stored !== owner) continue;
      attempt.isObsolete = true;
      // User code must not run while entries are applied.
      this.#parts.runtime.nextTurn(() => cutOff(attempt, HELD_REASON));
    }
  }

  /** Asks another process about an effect. One that does not answer counts as gone. */
  async statusAt(effect: EffectOfRunner): Promise<RunnerStatus> {
    const { peers } = this.#parts;
    const member = memberOfRunner(effect.runner);
    if (member === peers.nodeId || !peers.isReachable(member)) return 'gone';
    return peers.call(member, ATTEMPT_STATUS, effect).catch(() => 'gone');
  }

  #ownStatus({ to, suffix, runner }: EffectOfRunner): RunnerStatus {
    const { leadership, router } = this.#parts;
    if (runner !== this.runner || this.#stopped.signal.aborted) return 'gone';
    // A deposed leader starts effects until it learns of its successor.
    const isBusy = this.#open.has(keyWithSuffix(storedKeyOf(to), suffix)) || leadership.leads(router.groupOf(to));
    return isBusy ? 'busy' : 'idle';
  }

  /** See `MachineStores.drain`. */
  async drain(signal: AbortSignal): Promise<void> {
    this.#mayStart = false;
    const recorded = Promise.all(Array.from(this.#open.values(), (attempt) => attempt.recorded));
    await doneOrAborted(recorded, signal);
    if (this.#open.size === 0) return;
    this.#abortAll();
    // Their records tell the next leader that this was not a crash.
    const late = new AbortController();
    const timer = this.#parts.runtime.setTimer(LAST_RECORDS_MS, () => late.abort());
    await doneOrAborted(recorded, late.signal);
    timer.cancel();
  }

  stop(): void {
    this.#mayStart = false;
    this.#stopped.abort(shutdown('this member is stopping'));
    this.#abortAll();
  }

  #abortAll(): void {
    for (const { running } of this.#open.values()) running.abort(shutdown('this member is stopping'));
  }
}

function cutOff({ running }: Attempt, message: string): void {
  running.abort(Object.assign(new Error(message), { name: 'AbortError' }));
}

export function memberOfRunner(runner: string): number {
  return Number.parseInt(runner, 10);
}

/** Waits for work, but no longer than until a signal aborts. The work goes on. */
export function doneOrAborted(work: Promise<unknown>, signal: AbortSignal): Promise<unknown> {
  return new Promise((resolve, reject) => {
    if (signal.aborted) resolve(undefined);
    void work.then(resolve, reject).finally(onAbort(signal, () => resolve(undefined)));
  });
}
