import { list, varint } from '@flotilla/bytes/internal';
import { VSHARD_COUNT } from '@flotilla/routing';
import { RequestId, type RequestKind } from '../../host/peers/peer-requests.js';
import type { ControlContext } from '../control/control-context.js';
import { type NodeLoad, splitDiskBytesOn, totalsOn } from './node-load.js';

/** The bytes of a group by vShard; empty if its state machine cannot tell. */
export const VSHARD_SIZES: RequestKind<number, readonly number[]> = {
  id: RequestId.VshardSizes,
  name: 'sizes of vShards',
  question: varint,
  answer: list(varint),
};

/** Finds out how the bytes of a group are divided among its vShards. That visits every key, so it is asked rarely. */
export class VshardSizes {
  readonly #context: ControlContext;

  constructor(context: ControlContext) {
    this.#context = context;
    context.peers.handle(VSHARD_SIZES, (group, _from, signal) => this.#measure(group, signal));
  }

  /** Asks the node with the largest replica. Undefined: no node can tell. */
  async of(group: number, loads: readonly NodeLoad[]): Promise<readonly number[] | undefined> {
    const { peers } = this.#context;
    const bytesOn = (node: number): number =>
      Math.max(totalsOn(loads, node, group)?.bytes ?? 0, splitDiskBytesOn(loads, node, group));
    const [node] = loads
      .map((load) => load.node)
      .filter((each) => bytesOn(each) > 0 && peers.isReachable(each))
      .toSorted((a, b) => bytesOn(b) - bytesOn(a));
    if (node === undefined) return undefined;
    const asked = node === peers.nodeId ? this.#measure(group) : peers.call(node, VSHARD_SIZES, group);
    const sizes = await asked.catch(() => []);
    return sizes.length === 0 ? undefined : sizes;
  }

  async #measure(group: number, signal?: AbortSignal): Promise<readonly number[]> {
    const { runtime, groups } = this.#context;
    let sizes: number[] | undefined;
    for await (const step of groups.stateMachine(group).vshardSizes?.() ?? []) {
      sizes ??= Array.from({ length: VSHARD_COUNT }, () => 0);
      for (const [vshard, bytes] of step) sizes[vshard] = (sizes[vshard] ?? 0) + bytes;
      await new Promise<void>((resolve) => runtime.nextTurn(resolve));
      signal?.throwIfAborted();
    }
    return sizes ?? [];
  }
}
