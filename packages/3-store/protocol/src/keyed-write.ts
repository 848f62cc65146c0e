// A write of keys with an idempotency key, on the request lane.
import { blob, decode, encode, flag, struct, utf8, varint } from '@flotilla/bytes/internal';
import { invalidArgument, malformedFrame } from '@flotilla/errors/internal';
import { decodeAnswer, encodeAnswer, tagged } from './answer-codec.js';
import { decodeCommand, encodeClientCommand, unreadable } from './command-codec.js';
import { REQUEST_BYTES_MAX } from './limits.js';
import { REQUEST_WRITE_ONCE } from './message-codes.js';
import type { Command, CommandAnswer, Operation } from './operation.js';

export const IDEMPOTENCY_KEY_PATTERN: RegExp = /^[ -~]{1,255}$/;
const REQUEST = /* @__PURE__ */ struct({
  idempotencyKey: /* @__PURE__ */ utf8(),
  isUpdate: flag,
  command: /* @__PURE__ */ blob(REQUEST_BYTES_MAX),
});
const REPLY = /* @__PURE__ */ struct({ group: varint, answer: /* @__PURE__ */ blob() });

/** One command on keys, which is applied once however often it is sent. */
export interface KeyedWrite {
  readonly idempotencyKey: string;
  /**
   * It is an attempt of `update`: a transaction that compares one key. Attempts may differ, and only one that succeeds
   * uses up the idempotency key.
   */
  readonly isUpdate: boolean;
  readonly command: { readonly keyspace: number; readonly operation: Operation };
}

/** The answer to a `KeyedWrite`. */
export interface KeyedAnswer extends CommandAnswer {
  readonly group: number;
}

/** @throws {FlotillaError} MalformedFrame */
export function checkIdempotencyKey(key: string): void {
  if (!IDEMPOTENCY_KEY_PATTERN.test(key)) throw malformedFrame('not an idempotency key');
}

export function encodeKeyedWrite(write: Omit<KeyedWrite, 'command'> & { readonly command: Command }): Uint8Array {
  return tagged(REQUEST_WRITE_ONCE, encode(REQUEST, { ...write, command: encodeClientCommand(write.command) }));
}

/** @param body Follows the kind of request @throws {FlotillaError} MalformedFrame, InvalidArgument */
export function decodeKeyedWrite(body: Uint8Array): KeyedWrite {
  const { command, ...fields } = decode(REQUEST, body, unreadable('write with an idempotency key'));
  checkIdempotencyKey(fields.idempotencyKey);
  const { keyspace, operation } = decodeCommand(command);
  if (!isOneWrite(operation, fields.isUpdate))
    throw invalidArgument('idempotencyKey', `this command of the kind ${operation.kind} takes none`);
  return { ...fields, command: { keyspace, operation } };
}

function isOneWrite(operation: Command['operation'], isUpdate: boolean): operation is Operation {
  const { kind } = operation;
  if (kind === 'txn') return !isUpdate || operation.compares.length === 1;
  return !isUpdate && (kind === 'put' || kind === 'number' || (kind === 'deleteRange' && operation.end === undefined));
}

export function encodeKeyedAnswer(keyed: KeyedAnswer): Uint8Array {
  return encode(REPLY, { group: keyed.group, answer: encodeAnswer(keyed) });
}

/** @throws {FlotillaError} MalformedFrame */
export function decodeKeyedAnswer(bytes: Uint8Array): KeyedAnswer {
  const { group, answer } = decode(REPLY, bytes, unreadable('answer'));
  return { group, ...decodeAnswer(answer) };
}
