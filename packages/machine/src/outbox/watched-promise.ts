/** `await` calls `then` for each promise that is not a plain one. */
class WatchedPromise<T> extends Promise<T> {
  onSeen: (() => void) | undefined;

  // oxlint-disable-next-line unicorn/no-thenable -- It is a promise.
  override then<A = T, B = never>(
    resolved?: ((value: T) => A | PromiseLike<A>) | null,
    rejected?: ((error: unknown) => B | PromiseLike<B>) | null,
  ): Promise<A | B> {
    const { onSeen } = this;
    if (typeof rejected !== 'function') return Object.assign(super.then<A, B>(resolved), { onSeen });
    return super.then(resolved, (error: unknown) => {
      onSeen?.();
      return rejected(error);
    });
  }
}

/** A promise like `outcome` that tells when its rejection reaches a handler. Without one, it is not unhandled. */
export function watched<T>(outcome: Promise<T>, onSeen: () => void): Promise<T> {
  const result = new WatchedPromise<T>((resolve) => resolve(outcome));
  void Promise.prototype.then.call(result, undefined, () => undefined);
  return Object.assign(result, { onSeen });
}
