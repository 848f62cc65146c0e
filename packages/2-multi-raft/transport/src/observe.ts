/** Events for logs. They must not influence decisions. */
export type TransportEvent =
  /** A connection was refused or aborted before both hellos were verified. */
  | {
      readonly type: 'handshake-failed';
      readonly side: 'dialled' | 'accepted';
      readonly address: string;
      readonly error: Error;
    }
  /** An open connection broke. */
  | { readonly type: 'connection-broken'; readonly address: string; readonly error: Error }
  /** A callback of the user threw, or a request handler rejected. */
  | { readonly type: 'callback-failed'; readonly address: string; readonly error: Error }
  /** A listener could not accept a socket, or its system socket failed. */
  | { readonly type: 'listener-failed'; readonly address: string; readonly error: Error }
  /** Unencrypted data leaves this computer, or may do so, because the configuration explicitly allows it. */
  | { readonly type: 'insecure-plain'; readonly address: string };

/** Counters of a transport. All except the gauge only increase. */
export interface TransportMetrics {
  /** Gauge. */
  connectionsOpen: number;
  connectionsDialled: number;
  connectionsAccepted: number;
  /** Open connections that did not end gracefully. */
  connectionsBroken: number;
  /** Broken connections and failed handshakes in which the other side violated the protocol. */
  malformed: number;
  /** Connections that ended before both hellos were verified. */
  handshakesFailed: number;
  /** Connections refused because the listener was full. */
  connectionsRefused: number;
  messagesSent: number;
  messagesReceived: number;
  bytesSent: number;
  bytesReceived: number;
  framesSent: number;
  framesReceived: number;
  /** Frames refused by `sendFrame`. */
  framesRefused: number;
  requestsSent: number;
  requestsReceived: number;
  /** Requests of the other side that were refused with Overloaded. */
  requestsRefused: number;
  streamsOpened: number;
  streamsReceived: number;
}

export function transportMetrics(): TransportMetrics {
  return {
    connectionsOpen: 0,
    connectionsDialled: 0,
    connectionsAccepted: 0,
    connectionsBroken: 0,
    malformed: 0,
    handshakesFailed: 0,
    connectionsRefused: 0,
    messagesSent: 0,
    messagesReceived: 0,
    bytesSent: 0,
    bytesReceived: 0,
    framesSent: 0,
    framesReceived: 0,
    framesRefused: 0,
    requestsSent: 0,
    requestsReceived: 0,
    requestsRefused: 0,
    streamsOpened: 0,
    streamsReceived: 0,
  };
}
