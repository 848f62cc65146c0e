/**
 * The format of messages, version 2. A message consists of pieces; a piece is one byte for its kind, followed by its
 * fields. Numbers are varints (seven bits per byte, low bits first). `bytes` is a varint length and that many bytes.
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

export const HELLO = 0x01;
export const REFUSED = 0x02;
export const READY = 0x03;
export const CHALLENGE = 0x04;
export const PROOF = 0x05;
export const PING = 0x08;
export const PONG = 0x09;
export const ACK = 0x0a;
export const ACK_WANTED = 0x0b;
export const FRAME = 0x10;
export const FRAME_PART = 0x11;
export const URGENT = 0x12;
export const URGENT_PART = 0x13;
export const BULK = 0x14;
export const BULK_PART = 0x15;
export const REQUEST = 0x20;
export const REPLY = 0x21;
export const REQUEST_PART = 0x22;
export const FAILURE = 0x23;
export const CANCEL = 0x24;
export const STREAM_OPEN = 0x30;
export const STREAM_DATA = 0x31;
export const STREAM_END = 0x32;
export const STREAM_ABORT = 0x33;
export const STREAM_CREDIT = 0x34;
export const STREAM_ANSWER = 0x35;
export const STREAM_REFUSE = 0x36;
