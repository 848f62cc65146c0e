import { hostTurn } from '../host-turn.js';
import { checkedDelay } from '../runtime.js';
import { EventQueue } from './event-queue.js';
import { Prng } from './prng.js';
import { VirtualRuntime, type VirtualRuntimeOptions } from './virtual-runtime.js';

const WALL_CLOCK_START_MS_DEFAULT = 1_767_225_600_000;
const EVENTS_PER_INSTANT_MAX_DEFAULT = 1_000_000;
const DEADLINE_MS_DEFAULT = 60_000;
/** Macrotask hops that are requested together while a world is driven. */
const TURNS_AHEAD_MAX = 64;

/** Options for `VirtualWorld`. */
export interface VirtualWorldOptions {
  /** Seed for all randomness of the world and its runtimes (default 0). */
  readonly seed?: number | string;
  /** Wall clock at virtual time 0, in ms since 1970 (default 2026-01-01T00:00:00Z). */
  readonly wallClockStartMs?: number;
  /** More events than this at one virtual instant are treated as an endless loop (default 1,000,000). */
  readonly eventsPerInstantMax?: number;
}

/** Thrown if a condition is not met before the deadline, or before the world runs out of events. */
export class VirtualDeadline extends Error {
  override readonly name = 'VirtualDeadline';
}

/**
 * Virtual time: one event queue, shared by the runtimes of all nodes. Time stands still unless one driver moves the
 * world: `advance`, `runUntil`, `settle` or `step`.
 *
 * Events happen in the order of (time, source, sequence), where the source is the number of the runtime. Before each
 * event, and before each check of a condition, a real macrotask hop drains all microtasks. The order therefore does not
 * depend on how the host runs promises. The world does not wait for real I/O.
 */
export class VirtualWorld {
  /** Randomness for parts of the world that belong to no node: networks, faults, schedules. */
  readonly prng: Prng;
  readonly #wallClockStartMs: number;
  readonly #eventsPerInstantMax: number;
  readonly #queue: EventQueue = new EventQueue();
  /** The real I/O that the next event waits for. None of them rejects. */
  readonly #holds = new Set<Promise<unknown>>();
  #nowMs = 0;
  #sources = 0;
  #sequence = 0;
  #eventsAtInstant = 0;
  #driven = false;

  constructor(options: VirtualWorldOptions = {}) {
    this.prng = new Prng(options.seed ?? 0);
    this.#wallClockStartMs = options.wallClockStartMs ?? WALL_CLOCK_START_MS_DEFAULT;
    this.#eventsPerInstantMax = options.eventsPerInstantMax ?? EVENTS_PER_INSTANT_MAX_DEFAULT;
  }

  /** Virtual ms since the world began. */
  now(): number {
    return this.#nowMs;
  }

  /** Number of pending events. */
  get pending(): number {
    return this.#queue.size;
  }

  /** Creates a runtime for a node, network or client of this world. */
  createRuntime(options: VirtualRuntimeOptions = {}): VirtualRuntime {
    this.#sources += 1;
    const source = this.#sources;
    return new VirtualRuntime(
      {
        source,
        prng: this.prng.fork(source),
        queue: this.#queue,
        now: () => this.#nowMs,
        wallClock: () => this.#wallClockStartMs + this.#nowMs,
        nextSequence: () => ++this.#sequence,
        holdTimeFor: (work) => {
          const hold: Promise<unknown> = Promise.allSettled([work]).then(() => this.#holds.delete(hold));
          this.#holds.add(hold);
        },
      },
      options,
    );
  }

  /** Drains all microtasks, runs the next event, if any, and drains again. Resolves to whether there was an event. */
  async step(): Promise<boolean> {
    let done = 0;
    const size = this.#queue.size;
    await this.#drive(Infinity, () => done++ === 1);
    return size > 0;
  }

  /** Runs all events of the next `ms` of virtual time, including new ones, and moves the clock to its end. */
  async advance(ms: number): Promise<void> {
    const endMs = this.#nowMs + checkedDelay(ms);
    await this.#drive(endMs, () => false);
    this.#nowMs = endMs;
  }

  /**
   * Runs events until the condition holds. The condition is checked before the first event and after each one.
   *
   * @throws {VirtualDeadline} if it does not hold within `deadlineMs` of virtual time (default 60,000), or if no events
   * are left.
   */
  async runUntil(condition: () => boolean, options: { readonly deadlineMs?: number } = {}): Promise<void> {
    const deadlineMs = options.deadlineMs ?? DEADLINE_MS_DEFAULT;
    const startMs = this.#nowMs;
    const end = await this.#drive(startMs + deadlineMs, condition);
    if (end === 'done') return;
    if (end === 'limit') this.#nowMs = startMs + deadlineMs;
    const why = end === 'idle' ? 'no events are left' : `${deadlineMs} virtual ms have passed`;
    throw new VirtualDeadline(`the condition does not hold at ${this.#nowMs} ms, and ${why}`);
  }

  /**
   * Runs events until the promise settles, and settles as it does.
   *
   * @throws {VirtualDeadline} like `runUntil`.
   */
  async settle<T>(promise: PromiseLike<T>, options: { readonly deadlineMs?: number } = {}): Promise<T> {
    let settled = false;
    const mark = (): void => {
      settled = true;
    };
    promise.then(mark, mark);
    await this.runUntil(() => settled, options);
    return promise;
  }

  #drive(limitMs: number, done: () => boolean): Promise<'done' | 'limit' | 'idle'> {
    if (this.#driven) throw new Error('a virtual world can have only one driver at a time');
    this.#driven = true;
    return new Promise<'done' | 'limit' | 'idle'>((resolve, reject) => {
      let ahead = 0;
      let asked = 1;
      let over = false;
      const settle = (act: () => void): void => {
        over = true;
        this.#driven = false;
        act();
      };
      const turn = (): void => {
        if (over) return;
        ahead -= 1;
        if (this.#holds.size > 0) {
          if (ahead === 0) void Promise.all(this.#holds).then(ask);
          return;
        }
        try {
          const end = this.#next(limitMs, done);
          if (end !== undefined) settle(() => resolve(end));
          else if (ahead === 0) ask();
        } catch (error) {
          settle(() => reject(error));
        }
      };
      // Requesting turns together costs a tenth of requesting them one by one, and microtasks still run in between.
      const ask = (): void => {
        for (ahead = 0; ahead < asked; ahead++) hostTurn(turn);
        asked = Math.min(2 * asked, TURNS_AHEAD_MAX);
      };
      ask();
    });
  }

  #next(limitMs: number, done: () => boolean): 'done' | 'limit' | 'idle' | undefined {
    if (done()) return 'done';
    const event = this.#queue.peek();
    if (event === undefined) return 'idle';
    if (event.timeMs > limitMs) return 'limit';
    this.#queue.pop();
    if (event.timeMs > this.#nowMs) {
      this.#nowMs = event.timeMs;
      this.#eventsAtInstant = 0;
    }
    this.#eventsAtInstant += 1;
    if (this.#eventsAtInstant > this.#eventsPerInstantMax) {
      throw new Error(
        `more than ${this.#eventsPerInstantMax} events at ${this.#nowMs} ms, the last by source ${event.source}: an endless loop`,
      );
    }
    event.callback();
    return undefined;
  }
}
