import { list, struct, sum, varint } from '@flotilla/bytes/internal';
import { RequestId, type RequestKind } from '../../host/peers/peer-requests.js';
import type { ControlContext } from '../control/control-context.js';
import type { KeyspaceTraffic } from './keyspace-traffic.js';
import { type NodeLoad, totalsOn } from './node-load.js';

/** The bytes or requests of the keyspaces of a group from `keyspace` on, up to the next share. */
export interface KeyspaceShare {
  readonly keyspace: number;
  readonly weight: number;
}

const SHARES = list(struct<KeyspaceShare>({ keyspace: varint, weight: varint }));
/** An answer has at most twice as many shares, however many keyspaces there are. */
const SHARES_WANTED = 512;
/** Rates travel as requests in this many seconds, so that small ones are not rounded away. */
const RATE_SECONDS = 100;
/** A group is measured again once its bytes have changed by this share. */
const REMEASURE_CHANGE = 0.1;

const KEYSPACE_SIZES: RequestKind<number, readonly KeyspaceShare[]> = {
  id: RequestId.KeyspaceSizes,
  name: 'sizes of keyspaces',
  question: varint,
  answer: SHARES,
};
const KEYSPACE_RATES: RequestKind<number, readonly KeyspaceShare[]> = {
  ...KEYSPACE_SIZES,
  id: RequestId.KeyspaceRates,
  name: 'requests of keyspaces',
};

/** Asks the nodes how the named keyspaces of a group are used. A node that does not answer counts for nothing. */
export class KeyspaceSurvey {
  readonly #context: ControlContext;
  readonly #traffic: KeyspaceTraffic;
  readonly #measured = new Map<number, { readonly bytes: number; readonly shares: readonly KeyspaceShare[] }>();

  constructor(context: ControlContext, traffic: KeyspaceTraffic) {
    this.#context = context;
    this.#traffic = traffic;
    context.peers.handle(KEYSPACE_SIZES, (group, _from, signal) => this.#ownSizes(group, signal));
    context.peers.handle(KEYSPACE_RATES, (group) => this.#ownRates(group));
  }

  /**
   * Bytes. That visits every key on the node with the largest replica, so it is only repeated after a change.
   *
   * @param changeBytes A change that counts, however large the group is
   */
  async sizes(group: number, loads: readonly NodeLoad[], changeBytes: number): Promise<readonly KeyspaceShare[]> {
    const replicas = loads.map(({ node }) => ({ node, bytes: totalsOn(loads, node, group)?.bytes ?? 0 }));
    const [largest] = replicas.sort((a, b) => b.bytes - a.bytes);
    if (largest === undefined) return [];
    const last = this.#measured.get(group);
    if (
      last !== undefined &&
      Math.abs(largest.bytes - last.bytes) < Math.min(changeBytes, REMEASURE_CHANGE * last.bytes)
    )
      return last.shares;
    const shares = await this.#ask(largest.node, KEYSPACE_SIZES, group, () => this.#ownSizes(group));
    if (shares !== undefined) this.#measured.set(group, { bytes: largest.bytes, shares });
    return shares ?? [];
  }

  /** Requests a second, on all replicas together. */
  async rates(group: number, loads: readonly NodeLoad[]): Promise<readonly KeyspaceShare[]> {
    const holders = loads.filter(({ node }) => totalsOn(loads, node, group) !== undefined);
    const answers = holders.map(({ node }) => this.#ask(node, KEYSPACE_RATES, group, () => this.#ownRates(group)));
    const rates = new Map<number, number>();
    for (const { keyspace, weight } of (await Promise.all(answers)).flatMap((shares) => shares ?? []))
      rates.set(keyspace, (rates.get(keyspace) ?? 0) + weight / RATE_SECONDS);
    return Array.from(rates, ([keyspace, weight]) => ({ keyspace, weight })).sort((a, b) => a.keyspace - b.keyspace);
  }

  #ask<Q, A>(node: number, kind: RequestKind<Q, A>, question: Q, own: () => Promise<A>): Promise<A | undefined> {
    const { peers } = this.#context;
    // A node that does not answer counts as unknown, and the next sweep asks again.
    return (node === peers.nodeId ? own() : peers.call(node, kind, question)).catch(() => undefined);
  }

  async #ownSizes(group: number, signal?: AbortSignal): Promise<readonly KeyspaceShare[]> {
    const { runtime, groups } = this.#context;
    const sizes = new Map<number, number>();
    for (const step of groups.stateMachine(group).keyspaceSizes?.() ?? []) {
      for (const [keyspace, bytes] of step) sizes.set(keyspace, (sizes.get(keyspace) ?? 0) + bytes);
      await new Promise<void>((resolve) => runtime.nextTurn(resolve));
      signal?.throwIfAborted();
    }
    return sharesOf(sizes, 1);
  }

  #ownRates(group: number): Promise<readonly KeyspaceShare[]> {
    return Promise.resolve(sharesOf(this.#traffic.rates(group, this.#context.runtime.now()), RATE_SECONDS));
  }
}

/** Joins light keyspaces with their neighbours. A heavy one has a share to itself. */
function sharesOf(weights: ReadonlyMap<number, number>, factor: number): KeyspaceShare[] {
  const lightest = sum(weights.values()) / SHARES_WANTED;
  const shares: { keyspace: number; weight: number }[] = [];
  for (const [keyspace, weight] of [...weights].sort(([a], [b]) => a - b)) {
    const last = shares.at(-1);
    if (last !== undefined && last.weight + weight <= lightest) last.weight += weight;
    else shares.push({ keyspace, weight });
  }
  return shares.map(({ keyspace, weight }) => ({ keyspace, weight: Math.round(weight * factor) }));
}
