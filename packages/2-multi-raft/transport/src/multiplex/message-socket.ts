import type { ByteWriter } from '@flotilla/bytes';
import type { CloseReason, RemoteIdentity } from '../transport.js';
import { LANE_ROOM_BYTES, UNSENT_BYTES_MAX } from './pieces.js';

/** With more unsent bytes than this, a sender may be waiting for `sent`. */
export const WAITED_FOR_BYTES: number = UNSENT_BYTES_MAX - LANE_ROOM_BYTES;

/** The callbacks of a MessageSocket. They come in order of arrival, never during a call. */
export interface MessageSocketEvents extends ChannelEvents {
  /** Called exactly once, also after `end` and `destroy`. No other callback follows. */
  closed(reason: CloseReason): void;
  /** The other side is alive: something arrived that is not a message, such as the answer to a probe. */
  heard?(): void;
}

/** The callbacks of a MessageChannel. They come in order of arrival within the channel, never during a call. */
export interface ChannelEvents {
  /** A whole message. The receiver may keep the bytes. */
  message(bytes: Uint8Array): void;
  /** `unsentBytes` decreased. */
  sent(): void;
}

/** An independent, ordered channel of whole messages. Losses and delays on it do not affect other channels. */
export interface MessageChannel {
  /** Sets or replaces the callbacks. Nothing is delivered before the first call. */
  attach(events: ChannelEvents): void;
  /**
   * Sends one message of at most `MESSAGE_BYTES_MAX` bytes. Do not change the bytes afterwards. Ignored after the
   * channel or its socket has ended.
   */
  send(message: Uint8Array): void;
  /** Bytes passed to `send` that the system has not accepted yet. */
  readonly unsentBytes: number;
  /**
   * Preferred maximum size of a message, at least 2 KiB; by default `MESSAGE_BYTES_MAX`. A message is delivered only
   * when it is complete. When packets are lost, short messages arrive while the rest of a long one would be awaited.
   */
  readonly messageBytesWanted?: number | undefined;
  /** Stops sending. The channel is closed when the other side has done the same. */
  end(): void;
}

/** Additional channels of a socket, for carriers such as QUIC that have several independent channels per connection. */
export interface MessageChannels {
  /** For the lane of frames. */
  readonly frames: MessageChannel;
  /** For the lane of requests. */
  readonly requests: MessageChannel;
  /** Opens a new channel for one byte stream. */
  open(): MessageChannel;
  /** Sets the callback for channels opened by the other side. None is delivered before. */
  accept(accepted: (channel: MessageChannel) => void): void;
  /**
   * Checks whether the other side is alive, with a packet that may be lost and delays nothing. Returns false if the
   * carrier cannot do that.
   */
  probe(): boolean;
}

/**
 * The base of a connection: a bidirectional, ordered carrier of whole binary messages, such as one WebSocket. Hellos,
 * lanes and limits are implemented by {@link MultiplexedConnection}, in the same way for every carrier.
 *
 * A carrier with several channels also has `channels`. Its own messages are then only used for the handshake and
 * keep-alive; each lane and each byte stream has its own channel.
 */
export interface MessageSocket {
  readonly remote: RemoteIdentity;
  /** Sets or replaces the callbacks. Nothing is delivered before the first call. */
  attach(events: MessageSocketEvents): void;
  /**
   * Sends one message of at most `MESSAGE_BYTES_MAX` bytes. Do not change the bytes afterwards. Ignored after the
   * socket has closed.
   */
  send(message: Uint8Array): void;
  /** Bytes passed to `send` that the system has not accepted yet. */
  readonly unsentBytes: number;
  /** Set on a dialled socket whose opening has delivered the hello: about how long a round trip took then, in ms. */
  readonly greetedInMs?: number | undefined;
  /** Whether messages may be views of a shared array. Not for a carrier that transfers or clones their `buffer`. */
  readonly takesViews?: boolean;
  /**
   * An empty writer whose `view` may be passed to the next `send`, if the socket has one for a message of this size.
   */
  lendWriter?(bytes: number): ByteWriter | undefined;
  /** Undefined if there is only one channel. Not used before the handshake is finished. */
  readonly channels?: MessageChannels;
  /** Closes gracefully, after everything that was sent, also on channels. */
  end(): void;
  /** Breaks the connection immediately; the other side sees that. */
  destroy(error: Error): void;
}
