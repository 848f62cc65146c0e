import type { IncomingStream } from '@flotilla/transport';
import { FrameKind } from '@flotilla/wire';
import { notReadyForSnapshots } from './link-errors.js';
import type { PeerEvents } from './peer-network.js';

/**
 * Routes the traffic from other nodes: Raft batches and snapshots to the loop once it is attached, all other frames to
 * `control`.
 */
export class InboundTraffic {
  readonly #control: (node: number, frame: Uint8Array) => void;
  #loop: PeerEvents | undefined;

  constructor(control: (node: number, frame: Uint8Array) => void) {
    this.#control = control;
  }

  attach(loop: PeerEvents): void {
    this.#loop = loop;
  }

  connected(node: number): void {
    this.#loop?.connected(node);
  }

  broken(node: number): void {
    this.#loop?.broken(node);
  }

  /** Frames of one turn, in their order. */
  frames(node: number, frames: readonly Uint8Array[]): void {
    let raft: Uint8Array[] | undefined;
    for (const [position, frame] of frames.entries()) {
      if (frame[0] === FrameKind.RaftBatch) raft?.push(frame);
      else {
        raft ??= frames.slice(0, position);
        this.#control(node, frame);
      }
    }
    const batches = raft ?? frames;
    if (batches.length > 0) this.#loop?.frames(node, batches);
  }

  snapshotStream(node: number, stream: IncomingStream): void {
    if (this.#loop === undefined) stream.abort(notReadyForSnapshots());
    else this.#loop.snapshotStream(node, stream);
  }
}
