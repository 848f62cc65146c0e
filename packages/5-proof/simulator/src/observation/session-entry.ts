import { toHex } from '@flotilla/bytes/internal';
import { type Command, decodeSplitCommand } from '@flotilla/cluster/internal';
import { isFlotillaError } from '@flotilla/errors';
import { errorOfAnswer } from '@flotilla/protocol/internal';
import { METADATA_GROUP, type Split } from '@flotilla/routing';
import { decodeSessionEnvelope, type SessionEnvelope } from '@flotilla/wire/internal';
import type { Observation } from './observation.js';

/** A command of a data group, as a replica applied it. */
export interface AppliedEntry extends Pick<Command, 'index' | 'term' | 'data'> {
  readonly group: number;
  /** The answer of the application; undefined if the session layer refused the command. */
  readonly answer: Uint8Array | undefined;
}

/** First byte of a session's result that is not a refusal. */
const APPLIED = 0;

/** Picks each command of the data groups when it is first applied. Another invariant compares the replicas. */
export class FirstApplied {
  /** By group: the highest index so far. */
  readonly #lastIndex = new Map<number, number>();

  /** The commands of an observation that no replica had applied before. */
  of(observation: Observation): AppliedEntry[] {
    if (observation.kind !== 'applied' || observation.replica.group === METADATA_GROUP) return [];
    const { group } = observation.replica;
    return observation.commands.flatMap(({ index, term, data }, at) => {
      const result = observation.results[at];
      if (result === undefined || index <= (this.#lastIndex.get(group) ?? 0)) return [];
      this.#lastIndex.set(group, index);
      return { group, index, term, data, answer: result[0] === APPLIED ? result.subarray(1) : undefined };
    });
  }
}

/** Decodes a session envelope. Returns undefined for invalid bytes, which all replicas refuse. */
export function envelopeOf(data: Uint8Array): SessionEnvelope | undefined {
  return unlessInvalid(decodeSessionEnvelope, data);
}

/** The split that a command applies, or repeats; undefined for any other command. */
export function splitOf(data: Uint8Array): Split | undefined {
  const command = unlessInvalid(decodeSplitCommand, data);
  return command?.kind === 'fork' ? command.split : undefined;
}

function unlessInvalid<T>(decode: (data: Uint8Array) => T, data: Uint8Array): T | undefined {
  try {
    return decode(data);
  } catch (error) {
    if (isFlotillaError(error)) return undefined;
    throw error;
  }
}

/** Names a command of a session: the same for all its retries, even in another group after a split. */
export function sessionCommandKey(command: Extract<SessionEnvelope, { readonly kind: 'command' }>): string {
  return `${toHex(command.clientId)}/${command.vshard}/${command.sequence}`;
}

/** Whether a group has refused a command for a keyspace that has left. The retry at the child then counts. */
export function isRefusedAsMoved(answer: Uint8Array): boolean {
  return errorOfAnswer(answer)?.code === 'WrongOwner';
}
