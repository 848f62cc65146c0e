/**
 * The format of messages, version 2. A message consists of pieces; a piece is one byte for its kind, followed by its fields.
 * Numbers are varints (seven bits per byte, low bits first). `bytes` is a varint length and that many bytes.
 *
 * | kind | fields | sent by |
 * |---|---|---|
 * | HELLO | "FLOT", u8 lowest version, u8 highest version, u32 frameBytesMax, u32 requestsInFlightMax, the rest of the message is the hello | both, first |
 * | CHALLENGE | 32 bytes nonce | acceptor, instead of its hello, if the dialler's identity is unknown |
 * | PROOF | the rest of the message is the proof; empty if the dialler is anonymous | dialler, after a CHALLENGE; the acceptor's hello or a refusal follows |
 * | REFUSED | the rest of the message is the refusal | either, last |
 * | READY | none | dialler, after verifying the hello |
 * | FRAME_PART, FRAME | bytes | both: a frame is any number of parts followed by a FRAME with its end |
 * | REQUEST_PART | bytes | both: the beginning of the next REQUEST or REPLY |
 * | REQUEST | number, bytes | both: each side counts from 1 |
 * | REPLY | number, bytes | receiver of the request |
 * | FAILURE | number, u8 reason, maximum, actual | receiver of the request: each request gets exactly one REPLY or FAILURE |
 * | CANCEL | number | sender of the request |
 * | STREAM_OPEN | number, bytes header | opener: each side counts from 1 |
 * | STREAM_DATA | number, bytes | opener |
 * | STREAM_END | number | opener, to finish |
 * | STREAM_ABORT | number, bytes text | opener: aborts, or acknowledges a STREAM_REFUSE |
 * | STREAM_CREDIT | number, number of bytes read | receiver |
 * | STREAM_ANSWER | number, bytes | receiver |
 * | STREAM_REFUSE | number, bytes text | receiver: aborts, or acknowledges a STREAM_ABORT |
 * | PING, PONG | none | both |
 * | URGENT_PART, URGENT; BULK_PART, BULK | bytes | both, from version 2: like FRAME_PART and FRAME, each pair with its own order |
 * | ACK | bytes of all messages received on this channel since the handshake; when the last one arrived, in µs since the channel opened; µs from that until now | both, from version 2, on any channel |
 * | ACK_WANTED | none | both, from version 2, on any channel: asks for an ACK; alone, it serves as a ping |
 */
export const Piece = {
  HELLO: 0x01,
  REFUSED: 0x02,
  READY: 0x03,
  CHALLENGE: 0x04,
  PROOF: 0x05,
  PING: 0x08,
  PONG: 0x09,
  ACK: 0x0a,
  ACK_WANTED: 0x0b,
  FRAME: 0x10,
  FRAME_PART: 0x11,
  URGENT: 0x12,
  URGENT_PART: 0x13,
  BULK: 0x14,
  BULK_PART: 0x15,
  REQUEST: 0x20,
  REPLY: 0x21,
  REQUEST_PART: 0x22,
  FAILURE: 0x23,
  CANCEL: 0x24,
  STREAM_OPEN: 0x30,
  STREAM_DATA: 0x31,
  STREAM_END: 0x32,
  STREAM_ABORT: 0x33,
  STREAM_CREDIT: 0x34,
  STREAM_ANSWER: 0x35,
  STREAM_REFUSE: 0x36,
} as const;

/** Why a request has no reply. */
export const Failure = {
  /** The handler rejected. */
  INTERNAL: 0,
  /** Refused before the handler was called. */
  OVERLOADED: 1,
  /** The reply exceeds the limit of the sending side. */
  REPLY_TOO_LARGE: 2,
  /** The request was cancelled. */
  CANCELLED: 3,
} as const;

/** The first bytes of a hello, "FLOT", which distinguish it from anything else. */
export const MAGIC = 0x544f_4c46;
/** The lowest version of this format that is supported. */
export const FORMAT_VERSION_MIN = 1;
/** The highest version of this format that is supported. */
export const FORMAT_VERSION_MAX = 2;
/** The first version with acknowledgements and priorities. */
export const PACED_FORMAT_VERSION = 2;

/** Maximum size of a piece in bytes: what a lane sends before the next one has its turn. */
export const PIECE_BYTES_MAX: number = 64 * 1024;
/** Maximum unsent data in a socket, and therefore the maximum message size. */
export const UNSENT_BYTES_MAX: number = 256 * 1024;
/** A larger message could never be sent. */
export const MESSAGE_BYTES_MAX: number = UNSENT_BYTES_MAX;
/** Maximum size of a piece without its bytes: a kind, a number, a length. */
export const PIECE_HEADER_BYTES_MAX = 24;
/** The most that a lane may write per turn. */
export const LANE_ROOM_BYTES: number = PIECE_BYTES_MAX + PIECE_HEADER_BYTES_MAX;
/** A frame or body is not split into parts smaller than this. */
export const PART_BYTES_MIN = 1_024;

/** Maximum size of a hello or refusal, in bytes. */
export const HELLO_BYTES_MAX = 4_096;
/** Maximum size of a proof, in bytes. */
export const PROOF_BYTES_MAX = 4_096;
/** Maximum size of a stream's header, and of its answer, in bytes. */
export const STREAM_HEADER_BYTES_MAX: number = 64 * 1024;
/** Maximum number of unread bytes of a stream. */
export const STREAM_WINDOW_BYTES: number = 1024 * 1024;
/** Maximum number of streams that one side has opened and that have not ended on both sides. */
export const STREAMS_MAX = 64;
/** Maximum size of the text sent with an aborted stream, in bytes. */
export const ABORT_TEXT_BYTES_MAX = 1_024;
