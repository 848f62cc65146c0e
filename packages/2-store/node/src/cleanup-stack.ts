/**
 * Closes resources in the reverse order of their opening, as `AsyncDisposableStack` does, which Node has from version
 * 24 only. All are closed, also after one has failed; the failures are thrown together then.
 */
export class CleanupStack implements AsyncDisposable {
  #steps: (() => Promise<void>)[] = [];

  /** Adds a resource, and returns it. */
  use<T extends AsyncDisposable | Disposable>(resource: T): T {
    this.defer(async () => {
      if (Symbol.asyncDispose in resource) await resource[Symbol.asyncDispose]();
      else resource[Symbol.dispose]();
    });
    return resource;
  }

  /** Adds a step that closes something. */
  defer(step: () => Promise<void>): void {
    this.#steps.push(step);
  }

  /** Moves all steps to a new stack: the end of this one's scope closes nothing then. */
  move(): CleanupStack {
    const moved = new CleanupStack();
    moved.#steps = this.#steps;
    this.#steps = [];
    return moved;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    const errors: unknown[] = [];
    for (let step = this.#steps.pop(); step !== undefined; step = this.#steps.pop()) {
      try {
        await step();
      } catch (error) {
        errors.push(error);
      }
    }
    if (errors.length === 1) throw errors[0];
    if (errors.length > 1) throw new AggregateError(errors, `closing failed ${errors.length} times`);
  }
}

/** Runs steps that close something, in the given order, and as a `CleanupStack` does. */
export async function closeInOrder(...steps: (() => Promise<void>)[]): Promise<void> {
  await using stack = new CleanupStack();
  for (const step of steps.toReversed()) stack.defer(step);
}
