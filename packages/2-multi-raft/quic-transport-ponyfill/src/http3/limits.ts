/** Limits for one HTTP/3 connection, as protection against peers that use too many resources. */
export interface Http3Limits {
  /**
   * Size of a request's fields: name, value and 32 for each (RFC 9114, section 4.2.2). Also limits the encoded bytes.
   */
  readonly fieldSectionBytes: number;
  /** Size of a SETTINGS payload. */
  readonly settingsBytes: number;
  /** Concurrent sessions. */
  readonly sessions: number;
  /** Streams that arrived before their session. */
  readonly bufferedStreams: number;
  /** Datagrams that arrived before their session. */
  readonly bufferedDatagrams: number;
  /** Streams without any data yet. */
  readonly unsortedStreams: number;
  /** Unread datagrams of a session. The oldest are dropped. */
  readonly incomingDatagrams: number;
  /** How long a connection can be without a session, and a request without its fields, in ms. */
  readonly requestTimeoutMs: number;
  /** How long a connection stays open after its last session, in ms. */
  readonly lingerMs: number;
}

export const HTTP3_LIMITS: Http3Limits = {
  fieldSectionBytes: 16_384,
  settingsBytes: 4_096,
  sessions: 16,
  bufferedStreams: 64,
  bufferedDatagrams: 64,
  unsortedStreams: 256,
  incomingDatagrams: 256,
  requestTimeoutMs: 10_000,
  lingerMs: 2_000,
};
