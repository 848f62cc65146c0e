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

  open(resolve: (value: T) => void, reject: (error: unknown) => void): number {
    const slot = this.#free.pop() ?? this.#resolve.length;
    this.#resolve[slot] = resolve;
    this.#reject[slot] = reject;
    return slot;
  }

  complete(slot: number, value: T): void {
    this.#resolve[slot]?.(value);
    this.#release(slot);
  }

  fail(slot: number, error: unknown): void {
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

/** Turns the outcomes of proposals into promises. */
export class ProposalPromises implements ProposalSink {
  readonly #slots = new PromiseSlots<Proposed>();

  /** Opens a slot, passes it to `submit`, and returns the promise of its outcome. */
  wait(signal: AbortSignal | undefined, submit: (slot: number) => void): Promise<Proposed> {
    return untilAborted('a proposal', signal, (resolve, reject) => submit(this.#slots.open(resolve, reject)));
  }

  applied(slot: number, group: number, index: number, term: number, result: Uint8Array): void {
    this.#slots.complete(slot, { group, index, term, result });
  }

  failed(slot: number, error: FlotillaError): void {
    this.#slots.fail(slot, error);
  }
}

/** Turns the outcomes of reads into promises. */
export class ReadPromises implements ReadSink {
  readonly #slots = new PromiseSlots<number>();

  /** Opens a slot, passes it to `submit`, and returns the promise of the read index. */
  wait(signal: AbortSignal | undefined, submit: (slot: number) => void): Promise<number> {
    return untilAborted('a read', signal, (resolve, reject) => submit(this.#slots.open(resolve, reject)));
  }

  ready(slot: number, _group: number, index: number): void {
    this.#slots.complete(slot, index);
  }

  failed(slot: number, error: FlotillaError): void {
    this.#slots.fail(slot, error);
  }
}
