// For programs that host raft-core themselves. Flotilla's own nodes send batches.
import { ByteWriter, varintLength } from '@flotilla/bytes/internal';
import { badArgument, BYTES, check } from '@flotilla/errors/internal';
import type { Message } from '@flotilla/raft-core';
import { decodeAll, otherVersion } from '../decoding.js';
import { messageLength, readMessage, writeMessage } from './message-codec.js';
import { isSentBetweenNodes } from './message-kinds.js';

const VERSION = 1;
/** No batch names the sender, so the message always does. */
const NO_SENDER = 0;

/**
 * Encodes one of the `messages` of a `Ready`: a version byte, the receiver, and the message as it stands in a batch.
 *
 * @throws {FlotillaError} InvalidArgument for a message that never leaves its node
 */
export function encodeRaftMessage(message: Message): Uint8Array {
  if (!isSentBetweenNodes(message.type))
    throw badArgument('message.type', 'be a type that is sent between nodes', message.type);
  const writer = new ByteWriter(1 + varintLength(message.to) + messageLength(message, NO_SENDER));
  writer.u8(VERSION);
  writer.varint(message.to);
  writeMessage(writer, message, NO_SENDER);
  return writer.take();
}

/**
 * Decodes a message for `RawNode.step`. The data of its entries are views of `bytes`, so do not reuse that array.
 *
 * @throws {FlotillaError} MalformedFrame, IncompatibleVersion; InvalidArgument unless `bytes` is a Uint8Array
 */
export function decodeRaftMessage(bytes: Uint8Array): Message {
  check('bytes', bytes, BYTES);
  return decodeAll('Raft message', bytes, (reader) => {
    const version = reader.u8();
    if (version !== VERSION) throw otherVersion('a Raft message', VERSION, version);
    return readMessage(reader, NO_SENDER, reader.varint());
  });
}
