import type { Runtime } from '@flotilla/runtime';
import type { MessageChannel, MessageChannels, MessageSocket, MessageSocketEvents } from '../src/multiplex.js';
import type { ChannelEvents } from '../src/multiplex/message-socket.js';

const LATENCY_MS = 10;

/** One end of a channel, whose outgoing messages can be held back. */
class HoldableChannel implements MessageChannel {
  readonly unsentBytes = 0;
  readonly peer: HoldableChannel;
  readonly #runtime: Runtime;
  #events: ChannelEvents | undefined;
  #held: Uint8Array[] | undefined;

  constructor(runtime: Runtime, peer?: HoldableChannel) {
    this.#runtime = runtime;
    this.peer = peer ?? new HoldableChannel(runtime, this);
  }

  attach(events: ChannelEvents): void {
    this.#events = events;
  }

  send(message: Uint8Array): void {
    if (this.#held === undefined) this.#runtime.setTimer(LATENCY_MS, () => this.peer.#events?.message(message));
    else this.#held.push(message);
  }

  end(): void {}

  hold(): void {
    this.#held = [];
  }

  release(): void {
    const held = this.#held ?? [];
    this.#held = undefined;
    for (const message of held) this.send(message);
  }
}

/** One end of a carrier with several channels, like QUIC. The other end does not learn that this one was destroyed. */
export class ChannelSocket implements MessageSocket, MessageChannels {
  readonly remote = { address: 'channels://peer', tls: undefined, loopback: true };
  readonly unsentBytes = 0;
  readonly channels: MessageChannels = this;
  readonly peer: ChannelSocket;
  readonly control: HoldableChannel;
  readonly frames: HoldableChannel;
  readonly requests: HoldableChannel;
  /** The channels of the byte streams that this end has opened. */
  readonly opened: HoldableChannel[] = [];
  hasProbes = true;
  readonly #runtime: Runtime;
  #events: MessageSocketEvents | undefined;
  #accepted: ((channel: MessageChannel) => void) | undefined;

  constructor(runtime: Runtime, peer?: ChannelSocket) {
    this.#runtime = runtime;
    this.control = peer?.control.peer ?? new HoldableChannel(runtime);
    this.frames = peer?.frames.peer ?? new HoldableChannel(runtime);
    this.requests = peer?.requests.peer ?? new HoldableChannel(runtime);
    this.peer = peer ?? new ChannelSocket(runtime, this);
  }

  attach(events: MessageSocketEvents): void {
    this.#events = events;
    this.control.attach(events);
  }

  send(message: Uint8Array): void {
    this.control.send(message);
  }

  open(): MessageChannel {
    const channel = new HoldableChannel(this.#runtime);
    this.opened.push(channel);
    this.peer.#accepted?.(channel.peer);
    return channel;
  }

  accept(accepted: (channel: MessageChannel) => void): void {
    this.#accepted = accepted;
  }

  probe(): boolean {
    if (this.hasProbes) this.#runtime.setTimer(2 * LATENCY_MS, () => this.#events?.heard?.());
    return this.hasProbes;
  }

  end(): void {}

  destroy(): void {}
}
