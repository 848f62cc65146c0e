// An effect or a message is one key in the outbox of its instance, from the commit of its command until it has ended.
import { malformedFrame } from '@flotilla/errors/internal';
import {
  type InstanceKey,
  type InstanceName,
  mailboxOf,
  type RECEIPTS_FOLDER,
  withInstanceKey,
} from '@flotilla/protocol/internal';
import { decodeValue } from '../values/value-codec.js';

/** Why an effect failed, or a message was refused. The name and the message are cut after 1,000 characters. */
export interface Failure {
  readonly name: string;
  readonly message: string;
  /** The error's `code`, if that is a string or a number. */
  readonly code?: string | number;
  /**
   * The error's `cause` as a further `Failure`, up to three deep, with texts of up to 200 characters. Typed as in
   * `Error`.
   */
  readonly cause?: unknown;
  /** Set if any attempt of the effect timed out or was interrupted, so that its work may have happened. */
  readonly outcome?: 'unknown';
  /** The receiver that refused the message. */
  readonly to?: { readonly machine: string; readonly key: InstanceKey };
}

/** An effect, a message, or a timer that has failed. */
export interface OutboxItem {
  /** What `this.effect`, `this.send` or `this.schedule` returned. */
  readonly id: string;
  /** The effect, or the command of the receiver. */
  readonly name: string;
  /** Among the last failures of an instance, undefined if they took more than 4 KiB. */
  readonly args: readonly unknown[] | undefined;
  /** The receiver of a message; undefined for an effect. */
  readonly to?: { readonly machine: string; readonly key: InstanceKey };
  /** When its command ran, in ms since 1970. With `isCommand`, when that has failed. */
  readonly createdAtMs: number;
  /** The version of the machine in which its command ran. Undefined if it is unknown. */
  readonly version?: number | undefined;
  /** The commands that get its result and its final error. */
  readonly done?: string | undefined;
  readonly failed?: string | undefined;
  /** The limits of an effect. */
  readonly attempts?: number;
  readonly timeoutMs?: number;
  readonly concurrency?: number;
  /** How often it has failed, and the last error. */
  readonly failures: number;
  readonly error?: Failure;
  /** How often a member has stopped or died while it may have been running the effect. */
  readonly interruptions?: number;
  /** When the next attempt is due after a failed one, in ms since 1970. */
  readonly retryAtMs?: number | undefined;
  /** Whether the effect waits for an operator, because the members that ran it kept dying. */
  readonly parked?: boolean;
  /** When it failed for good, in ms since 1970. If its instance is removed, it is deleted 30 days later. */
  readonly failedAtMs?: number | undefined;
  /** Set for a timer that has failed, also for that of a `done` or `failed`. `name` and `args` are its command's. */
  readonly isCommand?: boolean;
  /** Set for a timer of `this.schedule`: when it was due, in ms since 1970. */
  readonly dueAtMs?: number;
  /** Set for a timer whose command, or a parameter of it, is missing. It runs by itself once that code is back. */
  readonly awaitsCode?: boolean | undefined;
  /**
   * Set for a failed timer that a `cancel` may have missed, so that your program may have set another timer in its
   * place. Only stored data has it.
   */
  readonly mayBeCancelled?: boolean | undefined;
}

/** An item with what only members need. */
export interface StoredOutboxItem extends Omit<OutboxItem, 'to'> {
  readonly to?: InstanceName;
  /** The only process that may start the effect without a further entry. Empty for none; undefined if unknown. */
  readonly runner?: string;
  /** The interruptions in a row in which its runner vanished. */
  readonly crashes?: number;
  /** The failures before an operator's last retry, which do not count for `attempts`. */
  readonly retriedAfter?: number;
  /** Whether an attempt has timed out. */
  readonly timedOut?: boolean;
  /** The length of the pause that ends at `retryAtMs`. It bounds the wait if a clock is wrong. */
  readonly pauseMs?: number;
  /** Whether an operator has dropped the message. Its receiver refuses it, unless it has run already. */
  readonly dropped?: boolean;
  /** Whether its instance has a key under `AWAITED_PREFIX` for it, although no command hears of its end. */
  readonly isMarked?: boolean;
  /** With `isCommand`. See `CommandContext.resultLost`. */
  readonly resultLost?: boolean;
  /**
   * How many of the arguments the code that ordered the work would have read. Code with fewer parameters must not run
   * it. The other two say that of its `done` and `failed`. A stored count may be missing, or include parameters
   * that are never read.
   */
  readonly argumentsTaken?: number | undefined;
  readonly takenByDone?: number;
  readonly takenByFailed?: number;
  /**
   * The first deploy of the release that has ordered the work, as the machine of its function counts deploys. Code that
   * may lack something of that release runs the work only if it knows such calls.
   */
  readonly deploy?: number | undefined;
  /** The same for the `failed` of a message, as its sender's machine counts. */
  readonly senderDeploy?: number | undefined;
  /** See `Call.trace`. */
  readonly trace?: string | undefined;
}

/**
 * Begins the suffixes of an instance's mailbox: the keys that outlast its removal. They have the instance's hash tag,
 * and lie outside of its range.
 */
export const MAILBOX = '~';
export const OUTBOX_PREFIX = '~/out/';
/** Begins the suffixes of receipts: the messages that have run here, and that their sender may still repeat. */
export const RECEIPT_PREFIX: `~${typeof RECEIPTS_FOLDER}` = '~/got/';
/** Begins the suffixes of the items that have failed without a command to hear of it. An operator can retry them. */
export const FAILED_PREFIX = '~/failed/';
/** Among those, it begins the suffixes of the timers of `this.schedule`. The timer's id follows. */
export const KEPT_TIMER_PREFIX = '~/failed/timer-';

/** The key for a suffix, given that of the instance's head. */
export function keyWithSuffix(head: string, suffix: string): string {
  return suffix.startsWith(MAILBOX) ? mailboxOf(head) + suffix.slice(1) : head + suffix;
}

/** @throws {FlotillaError} MalformedFrame */
export function decodeOutboxItem(bytes: Uint8Array): StoredOutboxItem {
  const item = decodeValue(bytes) as StoredOutboxItem | undefined;
  if (typeof item?.id === 'string' && typeof item.name === 'string' && Array.isArray(item.args)) return item;
  throw malformedFrame('a client has overwritten an effect or a message');
}

/** Like `decodeOutboxItem`. Undefined if the key is missing, or a client has overwritten it. */
export function intactOutboxItem(bytes: Uint8Array | undefined): StoredOutboxItem | undefined {
  try {
    return bytes && decodeOutboxItem(bytes);
  } catch {
    return undefined;
  }
}

const PRIVATE_FIELDS = [
  'runner',
  'crashes',
  'retriedAfter',
  'timedOut',
  'pauseMs',
  'dropped',
  'isMarked',
  'resultLost',
  'argumentsTaken',
  'takenByDone',
  'takenByFailed',
  'deploy',
  'senderDeploy',
  'trace',
] as const;

/** An item as users see it. */
export function publicItemOf(stored: StoredOutboxItem): OutboxItem {
  const { to, ...item } = stored;
  for (const field of PRIVATE_FIELDS) delete item[field];
  return to === undefined ? item : { ...item, to: withInstanceKey(to) };
}
