import type { FlotillaError } from '@flotilla/errors';
import { protocolViolated } from './errors.js';
import { IncomingChannels } from './incoming-channels.js';
import type { MessageChannel, MessageChannels } from './message-socket.js';
import type { Inlet, Outlet } from './outlet.js';
import type { Outlets } from './outlets.js';
import type { StreamChannels } from './stream-lane.js';

/** The lane of a piece is the upper half of its kind. */
const PieceLane = { CONTROL: 0, FRAMES: 1, REQUESTS: 2, STREAMS: 3 } as const;

/** What the channels need from the connection. */
interface LaneChannelsHost {
  readonly address: string;
  readonly isAnonymous: boolean;
  message(bytes: Uint8Array, inlet: Inlet): void;
  abort(error: FlotillaError): void;
}

/** Gives each lane and each stream its own channel, on a carrier that has several. */
export class LaneChannels implements StreamChannels {
  /** The lane that stays on the socket's own channel. */
  readonly mainLane: number = PieceLane.CONTROL;
  readonly frames: Outlet;
  readonly requests: Outlet;
  readonly #channels: MessageChannels;
  readonly #outlets: Outlets;
  readonly #host: LaneChannelsHost;
  #incoming: IncomingChannels | undefined;

  constructor(channels: MessageChannels, outlets: Outlets, host: LaneChannelsHost) {
    this.#channels = channels;
    this.#outlets = outlets;
    this.#host = host;
    this.frames = outlets.add(channels.frames);
    this.requests = outlets.add(channels.requests);
  }

  /** Starts reading the channels. */
  listen(): void {
    const channels = this.#channels;
    this.#read(channels.frames, { outlet: this.frames, lane: PieceLane.FRAMES, stream: undefined });
    this.#read(channels.requests, { outlet: this.requests, lane: PieceLane.REQUESTS, stream: undefined });
    // Anonymous diallers are clients, which open no streams. Each channel could hold a large message.
    if (!this.#host.isAnonymous) channels.accept((channel) => this.#accept(channel));
  }

  open(stream: number): Outlet {
    return this.#streamOutlet(this.#channels.open(), stream);
  }

  released(): void {
    this.#incoming?.over();
  }

  #accept(channel: MessageChannel): void {
    this.#incoming ??= new IncomingChannels(
      (next) => void this.#streamOutlet(next, undefined),
      () => this.#host.abort(protocolViolated(this.#host.address, 'too many open channels')),
    );
    this.#incoming.add(channel);
  }

  /** Reads and writes the channel of one stream. @param stream Its number; undefined until the other side sends it. */
  #streamOutlet(channel: MessageChannel, stream: number | undefined): Outlet {
    const outlet = this.#outlets.add(channel);
    this.#read(channel, { outlet, lane: PieceLane.STREAMS, stream });
    return outlet;
  }

  #read(channel: MessageChannel, inlet: Inlet): void {
    channel.attach({
      message: (bytes) => this.#host.message(bytes, inlet),
      sent: () => this.#outlets.roomAgain(inlet.outlet),
    });
  }
}
