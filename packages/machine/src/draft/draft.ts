import { copyOf, isContainer, isLarge, isObject, kindOf } from '@flotilla/machine-format/internal';
import { type Changes, Comparison, type Overlays } from './comparison.js';
import { EntriesOverlay } from './entries-overlay.js';
import { collectionProxy, objectProxy } from './entries-proxies.js';
import { arrayProxy, ItemsOverlay } from './items-overlay.js';
import type { OverlayHost } from './overlay.js';

/** What the engines say when a built-in function gets a proxy in place of the real thing. */
const REFUSES_PROXY = /clone|incompatible|non-(Map|Set)|requires that/i;

const platform = globalThis as unknown as { structuredClone?: (value: unknown, options?: unknown) => unknown };

/**
 * A state in the hands of user code, for one run. The state itself never changes.
 *
 * User code gets a plain copy of each small part that it reads, and a proxy over an overlay for each large container.
 * So a run costs what it touches. Libraries of drafts copy each container that changes, and differ from plain values in
 * more ways.
 */
export class Draft implements OverlayHost {
  readonly #base: object;
  readonly #overlays: Overlays = new Map();
  #state: unknown;
  #needsPlainCopy = false;

  constructor(base: object) {
    this.#base = base;
  }

  /** Runs user code. If it does what only plain values can, it runs a second time, on a copy of the whole state. */
  run<T>(code: (state: unknown) => T): T {
    this.#state = this.handOut(this.#base);
    if (this.#overlays.size === 0) return code(this.#state);
    try {
      const result = this.#runWithOverlays(code);
      if (!this.#needsPlainCopy) return result;
    } catch (error) {
      if (!this.#needsPlainCopy && !isRefusalOfProxy(error)) throw error;
    }
    this.#state = copyOf(this.#base);
    return code(this.#state);
  }

  /** `structuredClone` refuses a proxy, so during the run it is given copies. */
  #runWithOverlays<T>(code: (state: unknown) => T): T {
    const clone = platform.structuredClone;
    if (clone === undefined) return code(this.#state);
    Reflect.set(platform, 'structuredClone', (value: unknown, options?: unknown): unknown => {
      try {
        return clone(value, options);
      } catch {
        return clone(copyOf(value, new Map()), options);
      }
    });
    try {
      return code(this.#state);
    } finally {
      Reflect.set(platform, 'structuredClone', clone);
    }
  }

  /**
   * What the code has changed so far. Call it inside `run`, since reading the state may need a plain copy too.
   *
   * @throws {FlotillaError} InvalidArgument if a part cannot be stored
   */
  changes(): Changes {
    return new Comparison(this.#overlays).changes(this.#base, this.#state);
  }

  handOut(part: unknown): unknown {
    const kind = kindOf(part);
    if (!isContainer(kind) || !isLarge(part)) return copyOf(part);
    const overlay = Array.isArray(part) ? new ItemsOverlay(part, this) : new EntriesOverlay(part as object, this);
    const entriesProxy = kind === 'object' ? objectProxy : collectionProxy;
    const proxy = overlay instanceof ItemsOverlay ? arrayProxy(overlay, this) : entriesProxy(overlay, this);
    this.#overlays.set(proxy, overlay);
    return proxy;
  }

  needPlainCopy(): never {
    this.#needsPlainCopy = true;
    throw new TypeError('this part of a large state needs a plain copy; the function will run again with one');
  }
}

/** The runner wraps what user code throws, so the engine's error is a cause. */
function isRefusalOfProxy(error: unknown): boolean {
  const cause = isObject(error) ? (error as Error).cause : undefined;
  return isObject(cause) && REFUSES_PROXY.test(String((cause as Partial<Error>).message));
}
