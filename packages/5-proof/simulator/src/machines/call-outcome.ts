import { equals } from '@flotilla/bytes';
import { decodeValue, encodeValue } from '@flotilla/machine-format/internal';
import { type InstanceKey, NO_KEY } from '@flotilla/protocol/internal';
import { valueText } from './value-text.js';

/** The key of an instance; `NO_KEY` for the one without a key. */
export type Key = InstanceKey;

/** An instance of any machine. */
export interface InstanceName {
  readonly machine: string;
  readonly key: Key;
}

/** A command or a query that a client makes. */
export interface DrawnCall {
  readonly number: number;
  readonly isCommand: boolean;
  readonly key: Key;
  readonly name: string;
  readonly args: readonly unknown[];
  /** What it sees as `this.caller`. */
  readonly caller?: string | undefined;
  /** A timer makes it, and no client. */
  readonly isTimer?: boolean;
  /** Set if a message makes it. */
  readonly sender?: InstanceName;
  /** The version of a message's sender, or of the effect that makes it. */
  readonly senderVersion?: number;
  /** See `Sent`. */
  readonly depth?: number;
}

/** What a call returned or threw. Equal outcomes have equal bytes. */
export interface Outcome {
  readonly bytes: Uint8Array;
  readonly isThrown: boolean;
  readonly isTypeError?: boolean;
}

/** The outcome of a call that returned this value. */
export function returned(value: unknown): Outcome {
  return { bytes: encodeValue(value, 'result'), isThrown: false };
}

/** The outcome of a call that threw this value. */
export function thrown(error: unknown): Outcome {
  const value = error instanceof Error ? error.message.toWellFormed() : error;
  return { bytes: encodeValue(value, 'the thrown value'), isThrown: true, isTypeError: error instanceof TypeError };
}

export function isSame(one: Outcome, other: Outcome): boolean {
  return one.isThrown === other.isThrown && equals(one.bytes, other.bytes);
}

/** Such as `returned 3`. */
export function outcomeText({ bytes, isThrown }: Outcome): string {
  return `${isThrown ? 'threw' : 'returned'} ${valueText(decodeValue(bytes))}`;
}

/** Such as `the command add("apple", 3) on the key "berlin"`. */
export function callText(call: DrawnCall): string {
  const kind = call.sender === undefined ? (call.isCommand ? 'command' : 'query') : 'message';
  const place = call.key === NO_KEY ? '' : ` on the key ${valueText(call.key)}`;
  return `the ${call.isTimer === true ? 'timer' : kind} ${invocationText(call)}${place}`;
}

export function invocationText({ name, args, caller }: DrawnCall): string {
  return `${name}(${args.map(valueText).join(', ')})${caller === undefined ? '' : ` by ${valueText(caller)}`}`;
}
