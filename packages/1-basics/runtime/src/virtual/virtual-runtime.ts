import { checkedDelay, type Runtime, type Timer } from '../runtime.js';
import type { EventQueue, VirtualEvent } from './event-queue.js';
import type { Prng } from './prng.js';

/** Options for `VirtualWorld.createRuntime`. */
export interface VirtualRuntimeOptions {
  /** The monotonic clock at virtual time 0, in ms (default 0). */
  readonly offsetMs?: number;
  /** How much faster the clock runs than the world's, in ppm, above -1,000,000 (default 0). */
  readonly driftPpm?: number;
  /** How far the wall clock is ahead of the world's, in ms (default 0). */
  readonly wallClockOffsetMs?: number;
}

/** Options for `VirtualRuntime.pause`. */
export interface PauseOptions {
  /**
   * `goes-on` (default): the monotonic clock keeps running, as for a stopped process. `stands-still`: it stops, as on a
   * sleeping machine whose monotonic clock excludes sleep. The wall clock always keeps running.
   */
  readonly clock?: 'goes-on' | 'stands-still';
}

/** The parts of the world that a runtime uses. */
export interface WorldSide {
  readonly source: number;
  readonly prng: Prng;
  readonly queue: EventQueue;
  now(): number;
  wallClock(): number;
  nextSequence(): number;
  /** @internal */
  holdTimeFor(work: Promise<unknown>): void;
}

/** The clocks, timers and randomness of one node in a VirtualWorld. Create it with `VirtualWorld.createRuntime`. */
export class VirtualRuntime implements Runtime {
  /** Number of the runtime in the world, ≥ 1, in order of creation. */
  readonly source: number;
  readonly #world: WorldSide;
  /** The clock showed `#anchorLocalMs` at the world's time `#anchorMs` and has run at `#rate` since. */
  #anchorMs = 0;
  #anchorLocalMs: number;
  #rate: number;
  #wallClockOffsetMs: number;
  #state: 'running' | 'paused' | 'halted' = 'running';
  /** The world's time at which the clock was stopped, in ms. */
  #frozenSinceMs: number | undefined;
  #parked: VirtualEvent[] = [];

  /** Not for callers: use `VirtualWorld.createRuntime`. */
  constructor(world: WorldSide, options: VirtualRuntimeOptions) {
    this.source = world.source;
    this.#world = world;
    this.#anchorLocalMs = options.offsetMs ?? 0;
    this.#rate = rateOf(options.driftPpm ?? 0);
    this.#wallClockOffsetMs = options.wallClockOffsetMs ?? 0;
  }

  now(): number {
    return this.#localMs(this.#clockMs());
  }

  wallClock(): number {
    return this.#world.wallClock() + this.#wallClockOffsetMs;
  }

  setTimer(delayMs: number, callback: () => void): Timer {
    const delay = checkedDelay(delayMs);
    const event = this.#schedule(this.#timeOf(this.now() + delay, this.#clockMs() + delay / this.#rate), callback);
    return { cancel: () => this.#cancel(event) };
  }

  /** See the function `holdTimeFor`. @internal */
  holdTimeFor(work: Promise<unknown>): void {
    this.#world.holdTimeFor(work);
  }

  nextTurn(callback: () => void): void {
    this.#schedule(this.#clockMs(), callback);
  }

  random(): number {
    return this.#world.prng.float();
  }

  randomBytes(length: number): Uint8Array {
    return this.#world.prng.bytes(length);
  }

  /** Moves the wall clock by `ms`, as an operator or a time server would. The monotonic clock is not affected. */
  stepWallClock(ms: number): void {
    this.#wallClockOffsetMs += ms;
  }

  /**
   * Sets how much faster the clock runs than the world's, in ppm. The clock does not jump; pending timers follow it.
   *
   * @throws {RangeError} if the clock would stop or run backwards
   */
  setDrift(driftPpm: number): void {
    const rate = rateOf(driftPpm);
    this.#changeClock(this.now(), rate);
  }

  /**
   * Moves the monotonic clock ahead by `ms`, as when a virtual machine is migrated. Timers that become due fire now.
   *
   * @throws {RangeError} if `ms` is negative
   */
  jumpClock(ms: number): void {
    if (!(ms >= 0 && ms < Infinity)) throw new RangeError(`a monotonic clock can only jump ahead, got ${ms} ms`);
    this.#changeClock(this.now() + ms, this.#rate);
  }

  /** Pauses the process: due events wait. */
  pause(options: PauseOptions = {}): void {
    if (this.#state !== 'running') return;
    this.#state = 'paused';
    this.#parked = this.#world.queue.removeSource(this.source);
    if (options.clock === 'stands-still') this.#frozenSinceMs = this.#world.now();
  }

  /** Ends a pause. Events that became due during the pause happen now, in order. */
  resume(): void {
    if (this.#state !== 'paused') return;
    const nowMs = this.#world.now();
    const stoodMs = nowMs - (this.#frozenSinceMs ?? nowMs);
    this.#frozenSinceMs = undefined;
    this.#anchorMs += stoodMs;
    this.#state = 'running';
    const parked = this.#parked;
    this.#parked = [];
    for (const event of parked) {
      event.timeMs += stoodMs;
      if (event.timeMs <= nowMs) {
        event.timeMs = nowMs;
        event.sequence = this.#world.nextSequence();
      }
      this.#world.queue.push(event);
    }
  }

  /** Ends the process, as a crash does: none of its events will happen. This cannot be undone. */
  halt(): void {
    this.#state = 'halted';
    this.#parked = [];
    this.#world.queue.removeSource(this.source);
  }

  /** The world's time that this clock is based on: the time of the pause while the clock stands still. */
  #clockMs(): number {
    return this.#frozenSinceMs ?? this.#world.now();
  }

  #localMs(worldMs: number): number {
    return this.#anchorLocalMs + (worldMs - this.#anchorMs) * this.#rate;
  }

  /**
   * When this clock shows `localMs`. Searches from `guessMs`, since rounding must not let a timer fire early by its own
   * clock.
   */
  #timeOf(localMs: number, guessMs: number): number {
    let atMs = guessMs;
    for (let step = 1e-6; this.#localMs(atMs) < localMs; step *= 2) atMs += step;
    return atMs;
  }

  /** Sets the clock to `localMs` and its speed to `rate`. Pending timers keep their local time. */
  #changeClock(localMs: number, rate: number): void {
    const nowMs = this.#clockMs();
    const events = this.#state === 'running' ? this.#world.queue.removeSource(this.source) : this.#parked;
    const dueMs = events.map((event) => this.#localMs(event.timeMs));
    this.#anchorMs = nowMs;
    this.#anchorLocalMs = localMs;
    this.#rate = rate;
    for (const [at, event] of events.entries()) {
      const due = dueMs[at] ?? 0;
      event.timeMs = due <= localMs ? nowMs : this.#timeOf(due, nowMs + (due - localMs) / rate);
      event.sequence = this.#world.nextSequence();
      if (this.#state === 'running') this.#world.queue.push(event);
    }
  }

  #schedule(timeMs: number, callback: () => void): VirtualEvent {
    const event: VirtualEvent = {
      timeMs,
      source: this.source,
      sequence: this.#world.nextSequence(),
      callback,
      slot: -1,
    };
    if (this.#state === 'running') this.#world.queue.push(event);
    else if (this.#state === 'paused') this.#park(event);
    return event;
  }

  #park(event: VirtualEvent): void {
    let at = this.#parked.length;
    while (at > 0 && (this.#parked[at - 1]?.timeMs ?? 0) > event.timeMs) at -= 1;
    this.#parked.splice(at, 0, event);
  }

  #cancel(event: VirtualEvent): void {
    if (event.slot >= 0) this.#world.queue.remove(event);
    else if (this.#state === 'paused') this.#parked = this.#parked.filter((parked) => parked !== event);
  }
}

function rateOf(driftPpm: number): number {
  const rate = 1 + driftPpm / 1_000_000;
  if (!(rate > 0 && rate < Infinity)) throw new RangeError(`clock drift must be above -1,000,000 ppm, got ${driftPpm}`);
  return rate;
}
