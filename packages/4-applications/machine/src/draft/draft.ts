import { copyOf, isObject, kindOf } from '@flotilla/machine-format/internal';
import { arrayProxy } from './array-proxy.js';
import { type Changes, Comparison, type Overlays } from './comparison.js';
import { EntriesOverlay } from './entries-overlay.js';
import { collectionProxy, objectProxy } from './entries-proxies.js';
import { ItemsOverlay } from './items-overlay.js';
import type { OverlayHost } from './overlay.js';
import { SmallCopier } from './small-copy.js';

const CAUSES_MAX = 8;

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
  readonly #copier = new SmallCopier();
  #state: unknown;
  #needsPlainCopy = false;
  #hasCollectionProxy = false;

  constructor(base: object) {
    this.#base = base;
  }

  /** Runs user code. If it does what only plain values can, it runs a second time, on a copy of the whole state. */
  run<T>(code: (state: unknown) => T): T {
    this.#state = this.handOut(this.#base);
    if (this.#overlays.size === 0) return code(this.#state);
    try {
      const result = code(this.#state);
      if (!this.#needsPlainCopy) return result;
    } catch (error) {
      if (!this.#needsPlainCopy && !this.#mayBeRefusalOfProxy(error)) throw error;
    }
    this.#state = copyOf(this.#base);
    return code(this.#state);
  }

  /**
   * Whether a built-in function may have refused a proxy. `structuredClone` does, and so do the methods of Map and Set
   * when they are called on one. An error of the user's own only costs a second run, which throws it again.
   */
  #mayBeRefusalOfProxy(error: unknown): boolean {
    // The runner wraps what user code throws, and user code may wrap it too.
    const names = new Set<unknown>();
    for (let at = 0, cause = error; at < CAUSES_MAX && isObject(cause); at++, { cause } = cause as Error) {
      names.add((cause as Error).name);
    }
    return names.has('DataCloneError') || (names.has('TypeError') && this.#hasCollectionProxy);
  }

  /**
   * What the code has changed so far. Call it inside `run`, since reading the state may need a plain copy too.
   *
   * @throws {FlotillaError} InvalidArgument if a part cannot be stored; LimitExceeded
   */
  changes(mayAppend: boolean = false): Changes {
    return new Comparison(this.#overlays, mayAppend).changes(this.#base, this.#state);
  }

  handOut(part: unknown): unknown {
    return isObject(part) ? (this.#copier.copy(part) ?? this.#proxyOf(part)) : part;
  }

  #proxyOf(part: object): object {
    const kind = kindOf(part);
    const overlay = Array.isArray(part) ? new ItemsOverlay(part, this) : new EntriesOverlay(part, this);
    const entriesProxy = kind === 'object' ? objectProxy : collectionProxy;
    const proxy = overlay instanceof ItemsOverlay ? arrayProxy(overlay, this) : entriesProxy(overlay, this);
    this.#overlays.set(proxy, overlay);
    this.#hasCollectionProxy ||= kind === 'map' || kind === 'set';
    return proxy;
  }

  needPlainCopy(): never {
    this.#needsPlainCopy = true;
    throw new TypeError('this part of a large state needs a plain copy; the function will run again with one');
  }
}
