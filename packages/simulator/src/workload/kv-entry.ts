import { type Command, decodeAnswer, encodeCommand, SHARDED_KEYSPACE } from '@flotilla/kv/protocol';
import { encodeSessionEnvelope } from '@flotilla/wire';

/**
 * Encodes an operation without a session, to propose directly on a node. The workload checks it like any other command.
 */
export function kvEntry(operation: Command['operation']): Uint8Array {
  return encodeSessionEnvelope({ kind: 'bare', command: encodeCommand({ keyspace: SHARDED_KEYSPACE, operation }) });
}

/** The group's revision after such a command, by the result that the proposal gave. */
export function kvRevisionOf(result: Uint8Array): number {
  return decodeAnswer(result.subarray(1)).revision;
}
