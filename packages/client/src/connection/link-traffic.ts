import type { FlotillaError } from '@flotilla/errors';
import type { ClientFrameWriter, ServerMessage, WatchMessage } from '@flotilla/kv/protocol';

/** A request as a link carries it. */
export interface LinkRequest {
  /** Its id on the link; 0: it was not sent. Kept by the link. */
  linkId: number;
  /** Appends the request; called once for each time that it is sent. */
  write(writer: ClientFrameWriter, id: number): void;
  /** The body of the answer. */
  answered(body: Uint8Array): void;
  /** No answer will come. `sent`: the node may have received it. */
  lost(error: FlotillaError, sent: boolean): void;
  /** The node stopped answering. The request stays where it is unless it is cancelled. */
  unanswered(): void;
}

/** What the node says of a watch. */
export type WatchReply = Exclude<ServerMessage, { kind: 'answer' }>;

/** A watch as a link carries it. */
export interface LinkWatch {
  /** The message that begins it under this id. */
  begin(id: number): WatchMessage;
  /** Called for each message of this watch. `watchEnded` is the last one. */
  received(message: WatchReply): void;
  /** The connection is gone or silent, or could not be made. */
  lost(error: FlotillaError): void;
}
