import { concat, toHex, utf8Encode } from '@flotilla/bytes/internal';
import { type Call, encodeClientCommand, type KeyedWrite } from '@flotilla/protocol/internal';
import { sha256 } from '@noble/hashes/sha2.js';

/** Half of a SHA-256. Web Crypto would answer from another thread, for which a test in virtual time does not wait. */
export function digestOf(data: string | Uint8Array): string {
  return toHex(sha256(typeof data === 'string' ? utf8Encode(data) : data).subarray(0, 16));
}

export function digestOfCall(headKey: string, { name, args }: Call): string {
  return digestOf(concat([utf8Encode(JSON.stringify([headKey, name])), args]));
}

/** The attempts of one `update` have only their key in common. */
export function digestOfWrite({ command, isUpdate }: KeyedWrite): string {
  const { keyspace, operation } = command;
  const updated = isUpdate && operation.kind === 'txn' ? operation.compares[0]?.key : undefined;
  return digestOf(updated ? concat([utf8Encode(`update ${keyspace} `), updated]) : encodeClientCommand(command));
}
