import { type ByteReader, ByteWriter, type Codec, encode, list, struct, union, varint } from '@flotilla/bytes/internal';
import { invariant } from '@flotilla/errors';
import { decodeAll, protocolViolation } from '../decoding.js';
import { CLIENT_ID_BYTES } from '../format-constants.js';
import * as Form from './envelope-forms.js';

/** Stands for the vShard of a session that a command has opened. Such a session serves all vShards of its group. */
export const ANY_VSHARD = 0xffff;

/** A generation of sessions stays open for this long after it was replaced, unless very many sessions end (ms). */
export const SESSION_GENERATION_MS = 120_000;

/** An entry in the log of a group whose state machine has client sessions (thesis, section 6.3). */
export type SessionEnvelope = BareCommand | SessionCommand | RegisterSession | ExpireSessions;

/** A command without a session, applied each time it occurs in the log. */
export interface BareCommand {
  readonly kind: 'bare';
  readonly command: Uint8Array;
}

/** A command that is applied once per client and sequence, however often it occurs in the log. */
export interface SessionCommand {
  readonly kind: 'command';
  /** 16 random bytes. */
  readonly clientId: Uint8Array;
  /** Increases by one with each command of the client, starting at 1. */
  readonly sequence: number;
  /**
   * The client has received all results up to and including this sequence, so they can be deleted. Less than
   * `sequence`.
   */
  readonly acknowledged: number;
  /** The vShard of the command. A registered session moves with it. */
  readonly vshard: number;
  /**
   * Lets the command open its session, which then needs no registration. All commands of that session must carry the
   * same values.
   */
  readonly opens?: { readonly generation: number; readonly ttlMs: number } | undefined;
  /** The command is refused unless its registered session has this stamp. Not with `opens`. */
  readonly stamp?: number | undefined;
  readonly command: Uint8Array;
}

/**
 * Opens a session for commands that do not open their own. Never send the same registration twice: a late copy would
 * open the session again after its end. A retry takes a new id or a new stamp.
 */
export interface RegisterSession {
  readonly kind: 'register';
  readonly clientId: Uint8Array;
  readonly vshard: number;
  /** Time without a command after which the session expires, in ms. The leader measures it and proposes the expiry. */
  readonly ttlMs: number;
  /**
   * A random number that tells this session from earlier and later ones with the same id. A session that exists keeps
   * its stamp. The result is the session's stamp, as a varint.
   */
  readonly stamp?: number | undefined;
}

/** Ends sessions, either for the client or because they have expired. */
export interface ExpireSessions {
  readonly kind: 'expire';
  readonly sessions: readonly ExpiredSession[];
}

/** A session that the proposer found unused for too long. */
export interface ExpiredSession {
  readonly clientId: Uint8Array;
  readonly vshard: number;
  /** The last sequence that the proposer saw. If the session has a later one, it is kept. */
  readonly sequence: number;
}

const CLIENT_ID: Codec<Uint8Array> = { write: writeClientId, read: (reader) => reader.raw(CLIENT_ID_BYTES) };

export const EXPIRED_SESSIONS: Codec<readonly ExpiredSession[]> = list(
  struct({ clientId: CLIENT_ID, vshard: varint, sequence: varint }),
);

/** The forms that open and end sessions. Commands are on the hot path, and written by hand. */
const SESSION_CHANGE = union('session envelope form', {
  register: [Form.REGISTER_V1, { clientId: CLIENT_ID, vshard: varint, ttlMs: varint }],
  stamped: [Form.STAMPED_REGISTER_V1, { clientId: CLIENT_ID, vshard: varint, ttlMs: varint, stamp: varint }],
  expire: [Form.EXPIRE_V1, { sessions: EXPIRED_SESSIONS }],
});

/** Encodes an envelope: the byte of the form, then its fields. A bare command is the byte 0 and the command. */
export function encodeSessionEnvelope(envelope: SessionEnvelope): Uint8Array {
  switch (envelope.kind) {
    case 'bare': {
      const writer = new ByteWriter(1 + envelope.command.length);
      writer.u8(Form.BARE);
      writer.raw(envelope.command);
      return writer.take();
    }
    case 'command': {
      const { opens, stamp } = envelope;
      const writer = new ByteWriter(1 + CLIENT_ID_BYTES + 40 + envelope.command.length);
      writer.u8(
        opens !== undefined ? Form.OPENING_COMMAND_V1 : stamp !== undefined ? Form.STAMPED_COMMAND_V1 : Form.COMMAND_V1,
      );
      writeClientId(writer, envelope.clientId);
      writer.varint(envelope.sequence);
      writer.varint(envelope.acknowledged);
      writer.varint(envelope.vshard);
      if (opens !== undefined) {
        writer.varint(opens.generation);
        writer.varint(opens.ttlMs);
      } else if (stamp !== undefined) {
        writer.varint(stamp);
      }
      writer.raw(envelope.command);
      return writer.take();
    }
    case 'register': {
      const { stamp } = envelope;
      return encode(SESSION_CHANGE, stamp === undefined ? envelope : { ...envelope, kind: 'stamped', stamp });
    }
    default:
      return encode(SESSION_CHANGE, envelope);
  }
}

/**
 * Decodes an envelope; commands and client ids are views.
 *
 * @throws {FlotillaError} MalformedFrame, also for a form that this version does not know. Such an entry must stop the
 * group and never be skipped.
 */
export function decodeSessionEnvelope(bytes: Uint8Array): SessionEnvelope {
  if (bytes[0] === Form.BARE) return { kind: 'bare', command: bytes.subarray(1) };
  return decodeAll('session envelope', bytes, readEnvelope);
}

function readEnvelope(reader: ByteReader): SessionEnvelope {
  const form = reader.u8();
  if (form === Form.COMMAND_V1 || form === Form.OPENING_COMMAND_V1 || form === Form.STAMPED_COMMAND_V1)
    return readCommand(reader, form);
  if (form !== Form.REGISTER_V1 && form !== Form.STAMPED_REGISTER_V1 && form !== Form.EXPIRE_V1)
    throw protocolViolation(`unknown session envelope form ${form}`);
  const change = SESSION_CHANGE.readFields(reader, form);
  return change.kind === 'stamped' ? { ...change, kind: 'register' } : change;
}

function readCommand(reader: ByteReader, form: number): SessionCommand {
  const clientId = reader.raw(CLIENT_ID_BYTES);
  const sequence = reader.varint();
  const acknowledged = reader.varint();
  if (acknowledged >= sequence) reader.fail(`acknowledged must be below the sequence ${sequence}, got ${acknowledged}`);
  const vshard = reader.varint();
  if (form === Form.COMMAND_V1)
    return { kind: 'command', clientId, sequence, acknowledged, vshard, command: reader.raw(reader.remaining) };
  if (form === Form.STAMPED_COMMAND_V1) {
    const stamp = reader.varint();
    return { kind: 'command', clientId, sequence, acknowledged, vshard, stamp, command: reader.raw(reader.remaining) };
  }
  const opens = { generation: reader.varint(), ttlMs: reader.varint() };
  return { kind: 'command', clientId, sequence, acknowledged, vshard, opens, command: reader.raw(reader.remaining) };
}

function writeClientId(writer: ByteWriter, clientId: Uint8Array): void {
  invariant(
    clientId.length === CLIENT_ID_BYTES,
    () => `client id must have ${CLIENT_ID_BYTES} bytes, got ${clientId.length}`,
  );
  writer.raw(clientId);
}
