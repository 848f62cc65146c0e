/** The pending callbacks of each signal. */
const waiting = new WeakMap<AbortSignal, SignalWaiters>();

/**
 * Calls `run` once when the signal aborts, in order of registration; never if it has aborted already. The returned
 * function unregisters `run`.
 *
 * All callbacks of a signal share one listener. A node has one signal for all its requests; adding and removing a
 * listener takes time proportional to their number, and some engines warn of a leak above ten.
 */
export function onAbort(signal: AbortSignal, run: () => void): () => void {
  if (signal.aborted) return nothing;
  let waiters = waiting.get(signal);
  if (waiters === undefined) {
    waiters = new SignalWaiters(signal);
    waiting.set(signal, waiters);
  }
  return waiters.add(run);
}

class SignalWaiters {
  readonly #signal: AbortSignal;
  readonly #all = new Set<{ readonly run: () => void }>();

  constructor(signal: AbortSignal) {
    this.#signal = signal;
  }

  add(run: () => void): () => void {
    if (this.#all.size === 0) this.#signal.addEventListener('abort', this.#fire, { once: true });
    const waiter = { run };
    this.#all.add(waiter);
    return () => this.#remove(waiter);
  }

  #remove(waiter: { readonly run: () => void }): void {
    if (this.#all.delete(waiter) && this.#all.size === 0) this.#signal.removeEventListener('abort', this.#fire);
  }

  readonly #fire = (): void => {
    // A callback may unregister later ones; those are not called.
    for (const { run } of this.#all) run();
    this.#all.clear();
  };
}

function nothing(): void {
  // A signal aborts only once.
}
