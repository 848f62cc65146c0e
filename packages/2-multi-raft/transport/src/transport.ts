/** The identity of the other side according to its TLS certificate. */
export interface TlsIdentity {
  /** SHA-256 of the SubjectPublicKeyInfo, 32 bytes. */
  readonly spkiSha256: Uint8Array;
  /** The subject's common name and the DNS alternative names, as in the certificate. */
  readonly names: readonly string[];
  /**
   * Its SPIFFE id, if this side identifies others by these. `names` then are not those of the certificate, but those
   * that stand for the role that this side's settings give the id.
   */
  readonly spiffeId?: string;
}

/** What is known about the other side before its hello is verified. */
export interface RemoteIdentity {
  /** The canonical URL that was dialled, or the remote address of an accepted connection. */
  readonly address: string;
  readonly tls: TlsIdentity | undefined;
  /**
   * The platform verified the other side's certificate for the dialled host but does not show it, as in pages. `tls` is
   * then undefined, and pinned keys cannot be checked.
   */
  readonly tlsUnseen?: true;
  /** It came to a listener for pages without a proof. It can only be a client, and has no rights without a token. */
  readonly anonymous?: true;
  /** Whether the connection is local to this computer. */
  readonly loopback: boolean;
}

/**
 * The exchange that opens a connection: one opaque hello in each direction. `verify` throws to refuse; the other side
 * then receives `refusal(error)`.
 */
export interface Handshake {
  /** For a dialler that will present a token. It needs no certificate, and answers a challenge without a proof. */
  readonly anonymous?: true;
  /**
   * For a dialler whose hello has no secret, and does not depend on the other side. A carrier may then send it while it
   * opens its socket, where proxies can read it. That of an anonymous dialler never is.
   */
  readonly isPublic?: true;
  /**
   * This side's hello, at most 4 KiB. Called once per connection, so that it can contain current data.
   *
   * @param remote The other side, as far as it is known
   * @param theirs On the accepting side: the dialler's hello, which `verify` has accepted
   */
  hello(remote?: RemoteIdentity, theirs?: Uint8Array): Uint8Array;
  /** Whether a dialler says in its hello that it is anonymous. It then gets no challenge, which saves a round trip. */
  isAnonymous?(hello: Uint8Array): boolean;
  /** Throws to refuse the other side. Must not block. */
  verify(hello: Uint8Array, remote: RemoteIdentity): void;
  /** Encodes the reason for a refusal for the other side, at most 4 KiB. */
  refusal(error: unknown): Uint8Array;
  /** Decodes the other side's refusal into the error that `dial` rejects with. */
  refused(bytes: Uint8Array, remote: RemoteIdentity): Error;
}

/** Why a connection ended. `local` and `remote`: closed gracefully by that side; `broken`: anything else. */
export interface CloseReason {
  readonly by: 'local' | 'remote' | 'broken';
  readonly error: Error | undefined;
}

/**
 * A byte stream in one direction, separate from frames and requests, used for snapshots. The sender chooses the sizes
 * of the pieces.
 */
export interface OutgoingStream {
  /**
   * Resolves when the whole chunk was sent, which provides back-pressure; the buffer can then be reused. Rejects if the
   * stream or its connection has ended, and with Overloaded if 16 MiB (`queuedBytesMax`) were written without waiting.
   */
  write(chunk: Uint8Array): Promise<void>;
  /** Ends the stream and resolves with the receiver's answer. */
  finish(): Promise<Uint8Array>;
  /** Aborts the stream; the receiver's iteration throws Aborted. Does nothing after the stream has ended. */
  abort(error: Error): void;
}

/**
 * The receiving end of a byte stream. The iteration ends when the sender has finished, and throws if it aborted or the
 * connection broke.
 */
export interface IncomingStream extends AsyncIterable<Uint8Array> {
  /** The header passed to `openStream`, at most 64 KiB. */
  readonly header: Uint8Array;
  /**
   * Answers the sender's `finish()`, once, with at most 64 KiB. An answer before the end of the stream means that the
   * rest is not needed: further data is dropped.
   *
   * @throws InvalidArgument for a second answer, LimitExceeded
   */
  answer(bytes: Uint8Array): void;
  /** Refuses the stream: the sender's writes and `finish` reject with Aborted. */
  abort(error: Error): void;
}

/**
 * The callbacks of a connection, set once before anything is delivered. They come in order of arrival, never during a
 * call.
 */
export interface ConnectionEvents {
  /** Frames of one turn, in order. The bytes can be kept, since they are not reused. */
  frames(frames: readonly Uint8Array[]): void;
  /**
   * A request. The reply is what the promise resolves with. After a rejection the requester gets `Internal`, and the
   * connection stays open. The signal aborts if the requester cancels the request or the connection ends.
   */
  request(body: Uint8Array, signal: AbortSignal): Promise<Uint8Array>;
  /** A stream that the other side opened. */
  stream(stream: IncomingStream): void;
  /** There is room again after `sendFrame` returned false, or after `ConnectionFlow.awaitDrained`. */
  drained(): void;
  closed(reason: CloseReason): void;
}

/**
 * An `urgent` frame, of at most 64 KiB, overtakes all others and does not wait for a full link. Later frames overtake a
 * `bulk` frame. A connection may ignore priorities.
 */
export type FramePriority = 'urgent' | 'bulk';

/** What a connection has measured about its link. */
export interface ConnectionFlow {
  /** In ms, without the time that this side's data is queued. */
  readonly roundTripMs: number;
  /** The estimated rate of sending. Infinity if the other side runs a release that does not report what arrives. */
  readonly bytesPerSecond: number;
  /** Bytes that are queued, or on their way. */
  readonly backlogBytes: number;
  /** Bytes that would be sent without waiting. */
  readonly roomBytes: number;
  /** The time since anything arrived, in ms. A peer that receives a long frame acknowledges its parts. */
  readonly silentMs: number;
  /** The time since a part of a long frame, a stream or a burst arrived, in ms. */
  readonly transferSilentMs: number;
  /** Whether data of this side has arrived within `ms`, but only after waiting in the network for half of that time. */
  isSendingLate(ms: number): boolean;
  /** Whether a frame of this priority waits to be sent. */
  isQueued(priority?: FramePriority): boolean;
  /** Asks for one call of `drained`, when all ordinary or all bulk frames have been sent. */
  awaitDrained(): void;
  /** Asks the other side for a sign of life, on the path that frames take. The answer resets `silentMs`. */
  ping?(): void;
}

/**
 * A bidirectional connection with three independent lanes: ordered frames, requests with one reply, and byte streams.
 */
export interface Connection {
  readonly remote: RemoteIdentity;
  /** The other side's verified hello. */
  readonly remoteHello: Uint8Array;
  /** Whether this side dialled. */
  readonly dialled: boolean;
  /**
   * Sets the callbacks. Must be called once, in the turn in which the connection was delivered; otherwise the
   * connection is destroyed.
   */
  attach(events: ConnectionEvents): void;
  /**
   * Queues a frame. Frames of one priority arrive in order; after the connection breaks, the rest do not arrive.
   * Returns false and drops the frame if the queue of its priority is full (by frames or bytes) or the connection is
   * closed. Do not change the bytes afterwards.
   *
   * @throws LimitExceeded for a frame above `frameBytesMax`, for which waiting would not help
   */
  sendFrame(frame: Uint8Array, priority?: FramePriority): boolean;
  /**
   * Like `sendFrame`, for a caller that has collected all it has: what is queued leaves during this call, as far as the
   * link has room, and not at the end of the turn. Optional.
   */
  sendFrameNow?(frame: Uint8Array, priority?: FramePriority): boolean;
  /** Undefined if the connection does not measure its link. */
  readonly flow?: ConnectionFlow | undefined;
  /** Frames and bytes that are queued and not yet passed to the system. */
  readonly queued: { readonly frames: number; readonly bytes: number };
  /**
   * Sends a request. Rejects with ConnectionClosed, Aborted, Overloaded, LimitExceeded, or Internal if the handler
   * rejected. The error's outcome is `definite` if the request was never sent or was refused before its handler was
   * called.
   */
  request(body: Uint8Array, options?: { readonly signal?: AbortSignal }): Promise<Uint8Array>;
  /**
   * Opens a byte stream to the other side, with a header of at most 64 KiB. Waits while this side has 64 open streams.
   * The signal aborts only the wait. Rejects with ConnectionClosed, Aborted or LimitExceeded.
   */
  openStream(header: Uint8Array, options?: { readonly signal?: AbortSignal }): Promise<OutgoingStream>;
  /**
   * Tells the transport that an anonymous dialler has shown who it is. Until then it may send 16 KiB, and its
   * connection is broken after `handshakeTimeoutMs`, or sooner if the listener needs the room.
   */
  admit?(): void;
  /** Closes gracefully: queued data is still sent, for up to a second. */
  close(): Promise<void>;
  /** Breaks the connection immediately: queued data is dropped, and the other side sees a broken connection. */
  destroy(error: Error): void;
}

/** Limits for every connection. */
export interface TransportLimits {
  /** Maximum size of a frame, request or reply (default 8 MiB). The other side's limit applies too. */
  readonly frameBytesMax: number;
  /** Maximum number of queued frames per connection (default 4,096). */
  readonly queuedFramesMax: number;
  /** Maximum size of queued frames per connection, in bytes (default 16 MiB). */
  readonly queuedBytesMax: number;
  /** Maximum number of unanswered requests per connection and direction (default 4,096). */
  readonly requestsInFlightMax: number;
  /** Timeout for the handshake (default 5,000 ms). */
  readonly handshakeTimeoutMs: number;
  /** Maximum number of connections per listener (default 4,096). */
  readonly connectionsMax: number;
}

/** Accepts connections on an address. */
export interface Listener extends AsyncDisposable {
  /** The canonical URL, with port 0 resolved. */
  readonly address: string;
  /** Only a proxy can use the address, so it is not advertised. */
  readonly isBehindProxy?: boolean;
  /** Stops accepting and closes all accepted connections. */
  close(): Promise<void>;
}

/** Creates connections for some URL schemes. */
export interface Transport extends AsyncDisposable {
  /** Schemes with their colon: `ws:`, `wss:`, `mem:`. */
  readonly schemes: readonly string[];
  /**
   * @throws AddressInUse, InvalidConfig (such as an unencrypted address that is not loopback), InvalidArgument (the
   * address), Shutdown
   */
  listen(
    address: string,
    options: { readonly handshake: Handshake; accept(connection: Connection): void },
  ): Promise<Listener>;
  /**
   * Dials once; reconnecting is left to the caller.
   *
   * @throws Unreachable, Timeout, Aborted; Unauthorized (a certificate was refused); Overloaded (the listener is full);
   * IncompatibleVersion, MalformedFrame; Shutdown; InvalidConfig, InvalidArgument (the address); any error of
   * `Handshake.verify`, or the result of `Handshake.refused`
   */
  dial(
    address: string,
    options: {
      readonly handshake: Handshake;
      readonly signal?: AbortSignal;
      readonly ip?: string | undefined;
      /** Set by a member, which needs a connection to each other member. One connection is enough for a client. */
      readonly isMember?: boolean;
    },
  ): Promise<Connection>;
  /**
   * The IP addresses that the name in an address has now. A node asks each server behind a seed, by passing these to
   * `dial` as `ip`. That dial must connect to this IP address alone, and check a certificate against the name.
   *
   * @throws Unreachable if the name has none
   */
  resolve?(address: string): Promise<readonly string[]>;
  /** Closes all listeners and connections. */
  close(): Promise<void>;
}
