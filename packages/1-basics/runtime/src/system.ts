import { hostMemory } from './host-memory.js';
import { hostTurn } from './host-turn.js';
import { type Host, requireSupportedNode } from './node-version.js';
import { promptTimers } from './prompt-timers.js';
import { realTimers } from './real-timers.js';
import { checkedDelay, type Runtime, type Timer } from './runtime.js';

declare const crypto: { getRandomValues(bytes: Uint8Array): Uint8Array };

const { performance, setTimeout, clearTimeout } = realTimers;

// Every program that uses real time or a real network loads this module.
requireSupportedNode(globalThis as Host);

/** The longest delay that hosts support, in ms. A longer one would fire at once. */
const HOST_DELAY_MS_MAX = 0x7fff_ffff;
/** The most bytes that `getRandomValues` returns per call. */
const RANDOM_BYTES_AT_ONCE = 65_536;

class SystemTimer implements Timer {
  readonly #dueMs: number;
  #callback: (() => void) | undefined;
  #handle: unknown;

  constructor(delayMs: number, callback: () => void) {
    this.#dueMs = performance.now() + delayMs;
    this.#callback = callback;
    this.#arm(delayMs);
  }

  #arm(delayMs: number): void {
    this.#handle = setTimeout(() => this.#fire(), Math.min(Math.ceil(delayMs), HOST_DELAY_MS_MAX));
  }

  /** Hosts round delays, so a timer may fire slightly early; longer delays than the host's maximum are split. */
  #fire(): void {
    const left = this.#dueMs - performance.now();
    if (left > 0) return this.#arm(left);
    const callback = this.#callback;
    this.#callback = undefined;
    callback?.();
  }

  cancel(): void {
    if (this.#callback === undefined) return;
    this.#callback = undefined;
    clearTimeout(this.#handle);
  }
}

const hostRuntime: Runtime = {
  now: () => performance.now(),
  wallClock: () => Date.now(),
  setTimer: (delayMs, callback) => new SystemTimer(checkedDelay(delayMs), callback),
  nextTurn: hostTurn,
  random: () => Math.random(),
  randomBytes(length) {
    const bytes = new Uint8Array(length);
    for (let at = 0; at < length; at += RANDOM_BYTES_AT_ONCE) {
      crypto.getRandomValues(bytes.subarray(at, Math.min(length, at + RANDOM_BYTES_AT_ONCE)));
    }
    return bytes;
  },
};

/** `systemRuntime` without the figures of memory and load, which only nodes need. */
export const basicRuntime: Runtime = 'setImmediate' in globalThis ? hostRuntime : promptTimers(hostRuntime);

/**
 * The Runtime of the host, on Node, Deno, browsers and isolates with web globals. Browsers throttle the timers of
 * background pages; there, late timers fire together with the next message (`promptTimers`).
 */
export const systemRuntime: Runtime = /* @__PURE__ */ withFigures(basicRuntime);

function withFigures(runtime: Runtime): Runtime {
  return { ...runtime, memory: hostMemory, busyMs: () => performance.eventLoopUtilization?.().active };
}
