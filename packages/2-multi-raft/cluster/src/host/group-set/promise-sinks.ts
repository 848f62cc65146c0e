import type { FlotillaError } from '@flotilla/errors';
import { untilAborted } from '../async/waits.js';
import type { ProposalSink, Proposed, ReadSink } from '../group/completion-sink.js';

/**
 * The promises of pending requests, by slot. A slot is freed when its request completes. An abort rejects the promise,
 * but the request keeps its slot.
 */
class PromiseSlots<T> {
  readonly #resolve: ((value: T) => void)[] = [];
  readonly #reject: ((error: unknown) => void)[] = [];
  readonly #free: number[] = [];

  /**
   * Opens a slot, passes it to `submit`, and returns the promise of its outcome. `what` names the request in errors.
   */
  wait(what: string, signal: AbortSignal | undefined, submit: (slot: number) => void): Promise<T> {
    return untilAborted(what, signal, (resolve, reject) => {
      const slot = this.#free.pop() ?? this.#resolve.length;
      this.#resolve[slot] = resolve;
      this.#reject[slot] = reject;
      submit(slot);
    });
  }

  protected complete(slot: number, value: T): void {
    this.#resolve[slot]?.(value);
    this.#release(slot);
  }

  failed(slot: number, error: FlotillaError): void {
    this.#reject[slot]?.(error);
    this.#release(slot);
  }

  #release(slot: number): void {
    this.#resolve[slot] = ignore;
    this.#reject[slot] = ignore;
    this.#free.push(slot);
  }
}

function ignore(): void {
  // A free slot has no caller.
}

/** Turns the outcomes of proposals into promises. It copies results, which may be part of the state or the log. */
export class ProposalPromises extends PromiseSlots<Proposed> implements ProposalSink {
  applied(slot: number, group: number, index: number, term: number, result: Uint8Array): void {
    this.complete(slot, { group, index, term, result: new Uint8Array(result) });
  }
}

/** Turns the outcomes of reads into promises of their read index. */
export class ReadPromises extends PromiseSlots<number> implements ReadSink {
  ready(slot: number, _group: number, index: number): void {
    this.complete(slot, index);
  }
}
