import type { Runtime, Timer } from '@flotilla/runtime';
import type { Group } from '../group/group.js';
import type { StreamedSnapshot } from './streamed-snapshot.js';

/** How long a snapshot waits for its peer to return, in ms. The log after it stays in memory meanwhile. */
const KEPT_MS = 60_000;

interface Interrupted {
  readonly group: Group;
  readonly index: number;
  /** Undefined if the snapshot is stored. */
  streamed: StreamedSnapshot | undefined;
  readonly expiry: Timer;
}

/**
 * The failed transfers of machines on disk. Their checkpoints are frequent, and each would otherwise outdate the
 * snapshot, so that a large one never got through a link that breaks now and then.
 */
export class InterruptedTransfers {
  readonly #runtime: Runtime;
  readonly #expired: (group: Group) => void;
  readonly #release: (streamed: StreamedSnapshot | undefined) => void;
  /** By group and peer. */
  readonly #transfers = new Map<number, Map<number, Interrupted>>();

  constructor(
    runtime: Runtime,
    expired: (group: Group) => void,
    release: (streamed: StreamedSnapshot | undefined) => void,
  ) {
    this.#runtime = runtime;
    this.#expired = expired;
    this.#release = release;
  }

  add(group: Group, peer: number, index: number, streamed: StreamedSnapshot | undefined): void {
    this.forget(group.id, peer);
    const expiry = this.#runtime.setTimer(KEPT_MS, () => {
      this.forget(group.id, peer);
      this.#expired(group);
    });
    const peers = this.#transfers.get(group.id) ?? new Map<number, Interrupted>();
    this.#transfers.set(group.id, peers.set(peer, { group, index, streamed, expiry }));
  }

  /** The index of the snapshot that a peer has a part of, if the log still has all entries after it. */
  resumable({ id, log }: Group, peer: number): number | undefined {
    const index = this.#transfers.get(id)?.get(peer)?.index;
    return index !== undefined && index + 1 >= log.firstIndex() ? index : undefined;
  }

  /** That snapshot, if it is streamed. The caller must release it, or add it again. */
  takeStreamed(group: Group, peer: number): StreamedSnapshot | undefined {
    const transfer = this.#transfers.get(group.id)?.get(peer);
    if (transfer?.group !== group || this.resumable(group, peer) === undefined) return undefined;
    const { streamed } = transfer;
    transfer.streamed = undefined;
    return streamed;
  }

  /** The lowest index ≥ `least` of a group's snapshots that wait for a peer; Infinity if none does. */
  oldest(group: number, least: number = 0): number {
    const indexes = Array.from(this.#transfers.get(group)?.values() ?? [], ({ index }) => index);
    return Math.min(...indexes.filter((index) => index >= least));
  }

  forget(group: number, peer: number): void {
    const peers = this.#transfers.get(group);
    peers?.get(peer)?.expiry.cancel();
    this.#release(peers?.get(peer)?.streamed);
    peers?.delete(peer);
  }

  drop(group: number): void {
    for (const peer of this.#transfers.get(group)?.keys() ?? []) this.forget(group, peer);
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
