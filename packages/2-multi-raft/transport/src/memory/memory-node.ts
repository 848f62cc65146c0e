import type { Runtime } from '@flotilla/runtime';
import type { TlsIdentity } from '../transport.js';

/** One node in the memory network: its clock and its pending callbacks. */
export class MemoryNode {
  readonly name: string;
  readonly runtime: Runtime;
  readonly tls: TlsIdentity | undefined;
  /**
   * Whether the node uses the network's runtime. Otherwise events wait for a turn of the node's own runtime, which may
   * be paused.
   */
  readonly #sharesRuntime: boolean;
  #inbox: (() => void)[] = [];

  constructor(name: string, runtime: Runtime, sharesRuntime: boolean, tls: TlsIdentity | undefined) {
    this.name = name;
    this.runtime = runtime;
    this.tls = tls;
    this.#sharesRuntime = sharesRuntime;
  }

  /** Runs callbacks in the node's next turn, in order. */
  enqueue(callback: () => void): void {
    this.#inbox.push(callback);
    if (this.#inbox.length === 1) this.runtime.nextTurn(() => this.#drain());
  }

  /** Runs the callback of an arrival: immediately if the node uses the network's runtime. */
  deliver(callback: () => void): void {
    if (this.#sharesRuntime && this.#inbox.length === 0) callback();
    else this.enqueue(callback);
  }

  #drain(): void {
    const inbox = this.#inbox;
    this.#inbox = [];
    for (const callback of inbox) callback();
  }
}
