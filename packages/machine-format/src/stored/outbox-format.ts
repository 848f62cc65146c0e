// An effect or a message is one key in the outbox of its instance, from the commit of its command until it has ended.
import { malformedFrame } from '@flotilla/errors/internal';
import { decodeValue } from '../values/value-codec.js';

/** Why an effect failed, or a message was refused. Both texts are cut after 1,000 characters. */
export interface Failure {
  readonly name: string;
  readonly message: string;
}

/** An effect or a message. */
export interface OutboxItem {
  /** What `this.effect` or `this.send` returned. */
  readonly id: string;
  /** The effect, or the command of the receiver. */
  readonly name: string;
  /** Among failures, undefined if they took more than 4 KiB. */
  readonly args: readonly unknown[] | undefined;
  /** The receiver of a message; undefined for an effect. */
  readonly to?: { readonly machine: string; readonly key: string | undefined };
  /** When its command ran, in ms since 1970. */
  readonly createdAtMs: number;
  /** The commands that get its result and its final error. */
  readonly done?: string | undefined;
  readonly failed?: string | undefined;
  /** The limits of an effect. */
  readonly attempts?: number;
  readonly timeoutMs?: number;
  /** How often it has failed, and the last error. */
  readonly failures: number;
  readonly error?: Failure;
}

/**
 * Begins the suffixes of an instance's mailbox: the keys that outlast its removal. They have the instance's hash tag,
 * and lie outside of its range.
 */
export const MAILBOX = '~';
export const OUTBOX_PREFIX = '~/out/';
/** Begins the suffixes of receipts: the messages that have run here, and that their sender may still repeat. */
export const RECEIPT_PREFIX = '~/got/';
/** With an item's id, the key that says that this instance awaits its end. A successor under the same key does not. */
export const AWAITED_PREFIX = '/waits/';
/** The key with the last effects and messages that have failed for good. */
export const FAILURES_SUFFIX = '/unsuccessful';

/** The key for a suffix, given that of the instance's head. */
export function keyWithSuffix(head: string, suffix: string): string {
  return suffix.startsWith(MAILBOX) ? head.replace('{', '~{') + suffix.slice(1) : head + suffix;
}

/** @throws {FlotillaError} MalformedFrame */
export function decodeOutboxItem(bytes: Uint8Array): OutboxItem {
  const item = decodeValue(bytes) as OutboxItem | undefined;
  if (typeof item?.id === 'string' && typeof item.name === 'string' && Array.isArray(item.args)) return item;
  throw malformedFrame('a client has overwritten an effect or a message');
}
