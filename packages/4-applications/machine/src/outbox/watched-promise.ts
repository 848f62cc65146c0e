interface Watch {
  readonly outcome: Promise<unknown>;
  readonly onSeen: (error: unknown) => void;
}

/** `await` calls `then` for each promise that is not a plain one. */
class WatchedPromise<T> extends Promise<T> {
  watch: Watch | undefined;

  // oxlint-disable-next-line unicorn/no-thenable -- It is a promise.
  override then<A = T, B = never>(
    resolved?: ((value: T) => A | PromiseLike<A>) | null,
    rejected?: ((error: unknown) => B | PromiseLike<B>) | null,
  ): Promise<A | B> {
    const { watch } = this;
    if (typeof rejected !== 'function') return withWatch(super.then<A, B>(resolved), watch);
    return super.then(resolved, (error: unknown) => {
      watch?.onSeen(error);
      return rejected(error);
    });
  }

  /** Its handler passes the rejection on, and so has not seen it. */
  override finally(ended?: (() => void) | null): Promise<T> {
    const { watch } = this;
    this.watch = undefined;
    const derived = super.finally(ended);
    this.watch = watch;
    return withWatch(derived, watch);
  }
}

/** What a handler of the caller throws still counts as unhandled. The rejection of the outcome does not. */
function withWatch<T>(promise: Promise<T>, watch: Watch | undefined): Promise<T> {
  watch?.outcome.catch(() => Promise.prototype.then.call(promise, undefined, () => undefined));
  return Object.assign(promise, { watch });
}

/** A promise like `outcome` that tells when its rejection reaches a handler. Without one, it is not unhandled. */
export function watched<T>(outcome: Promise<T>, onSeen: Watch['onSeen']): Promise<T> {
  return withWatch(new WatchedPromise<T>((resolve) => resolve(outcome)), { outcome, onSeen });
}
