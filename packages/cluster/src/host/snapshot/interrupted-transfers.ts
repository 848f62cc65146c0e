import type { Runtime, Timer } from '@flotilla/runtime';
import type { Group } from '../group/group.js';

/** How long a snapshot waits for its peer to return, in ms. The log after it stays in memory meanwhile. */
const KEPT_MS = 60_000;

interface Interrupted {
  readonly group: Group;
  readonly index: number;
  readonly expiry: Timer;
}

/**
 * The failed transfers of machines on disk. Their checkpoints are frequent, and each would otherwise outdate the
 * snapshot, so that a large one never got through a link that breaks now and then.
 */
export class InterruptedTransfers {
  readonly #runtime: Runtime;
  readonly #expired: (group: Group) => void;
  /** By group and peer. */
  readonly #transfers = new Map<number, Map<number, Interrupted>>();

  constructor(runtime: Runtime, expired: (group: Group) => void) {
    this.#runtime = runtime;
    this.#expired = expired;
  }

  add(group: Group, peer: number, index: number): void {
    this.forget(group.id, peer);
    const expiry = this.#runtime.setTimer(KEPT_MS, () => {
      this.forget(group.id, peer);
      this.#expired(group);
    });
    const peers = this.#transfers.get(group.id) ?? new Map<number, Interrupted>();
    this.#transfers.set(group.id, peers.set(peer, { group, index, expiry }));
  }

  /** The index of the snapshot that a peer has a part of, if the log still has all entries after it. */
  resumable({ id, log }: Group, peer: number): number | undefined {
    const index = this.#transfers.get(id)?.get(peer)?.index;
    return index !== undefined && index + 1 >= log.firstIndex() ? index : undefined;
  }

  /** The lowest index of a group's snapshots that wait for a peer; Infinity if none does. */
  oldest(group: number): number {
    return Math.min(...Array.from(this.#transfers.get(group)?.values() ?? [], ({ index }) => index));
  }

  forget(group: number, peer: number): void {
    const peers = this.#transfers.get(group);
    peers?.get(peer)?.expiry.cancel();
    peers?.delete(peer);
  }

  drop(group: number): void {
    for (const { expiry } of this.#transfers.get(group)?.values() ?? []) expiry.cancel();
    this.#transfers.delete(group);
  }

  expireAll(): void {
    const all = [...this.#transfers.values()].flatMap((peers) => [...peers.values()]);
    this.stop();
    for (const { group } of all) this.#expired(group);
  }

  stop(): void {
    for (const group of this.#transfers.keys()) this.drop(group);
  }
}
