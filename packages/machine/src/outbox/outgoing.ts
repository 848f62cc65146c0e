import { crc32c, utf8Encode } from '@flotilla/bytes';
import type { Rule } from '@flotilla/errors';
import {
  badArgument,
  check,
  checkOptionNames,
  checkOptions,
  invalidArgument,
  LIST,
  record,
  TEXT,
} from '@flotilla/errors/internal';
import { headKeyOf, MACHINE_NAME } from '@flotilla/kv/internal/protocol';
import {
  AWAITED_PREFIX,
  checkSize,
  decodeValue,
  encodeChecked,
  encodeValue,
  OUTBOX_PREFIX,
  type OutboxItem,
} from '@flotilla/machine-format/internal';
import type { AnyMachine, EffectOptions, Receiver } from '../define-machine.js';
import type { Put } from '../instance/change-entry.js';

/** The arguments of one item, and the result of an effect. Together they fit into the timer that reports it. */
export const ITEM_BYTES_MAX: number = 128 * 1_024;
/** What one command may add. With its timers, it leaves room in the entry for a part of the state and of the reply. */
const COMMAND_BYTES_MAX = 256 * 1_024;
/** What an item takes beside its value, roughly. */
const KEY_BYTES = 100;

/** The suffix of a new effect. Each replica appends the item's position to it. */
export const EFFECT_PREFIX: string = `${OUTBOX_PREFIX}effect/`;

const upTo = (max: number): Rule => ({
  must: `be a whole number from 1 to ${max}`,
  holds: (value) => Number.isInteger(value) && (value as number) >= 1 && (value as number) <= max,
});
const LIMITS = { attempts: upTo(10_000), timeoutMs: upTo(86_400_000) };
const DEFAULTS = { attempts: 10, timeoutMs: 60_000 };

/** What a command needs of its member to add effects and messages. */
export interface Post {
  readonly newId: () => string;
  /** @throws {FlotillaError} InvalidArgument if the members are known to lack the machine or its command */
  readonly checkReceiver: (machine: string, command: string) => void;
}

/** The effects and messages of one run of a command. Its methods throw InvalidArgument and LimitExceeded. */
export class Outgoing {
  readonly puts: Put[] = [];
  count = 0;
  bytes = 0;
  readonly #machine: Pick<AnyMachine, 'commands' | 'effects'>;
  readonly #post: Post;
  readonly #nowMs: number;

  constructor(machine: Pick<AnyMachine, 'commands' | 'effects'>, post: Post, nowMs: number) {
    this.#machine = machine;
    this.#post = post;
    this.#nowMs = nowMs;
  }

  effect(name: string, args: readonly unknown[] = [], options: EffectOptions = {}): string {
    checkName('effect', name, this.#machine.effects ?? {});
    check('args', args, LIST);
    checkOptionNames(record('options', options), ['done', 'failed', 'attempts', 'timeoutMs']);
    checkOptions(options, LIMITS);
    const { done, failed, attempts = DEFAULTS.attempts, timeoutMs = DEFAULTS.timeoutMs } = options;
    return this.#add(EFFECT_PREFIX, { name, args, done, failed, attempts, timeoutMs });
  }

  /** Takes the arguments of `this.send`, in either form. */
  send(given: readonly unknown[]): string {
    const { receiver, command, args } = messageOf(given);
    const { machine, key, failed } = receiver;
    // Receivers with the same hash share a queue, which keeps the order of each.
    const queue = crc32c(utf8Encode(headKeyOf(key, machine))).toString(36);
    this.#post.checkReceiver(machine, command);
    return this.#add(`${OUTBOX_PREFIX}to-${queue}/`, { name: command, args, to: { machine, key }, failed });
  }

  #add(suffix: string, item: Omit<OutboxItem, 'id' | 'createdAtMs' | 'failures'>): string {
    for (const option of ['done', 'failed'] as const) {
      if (item[option] !== undefined) checkName(option, item[option], this.#machine.commands);
    }
    const args = encodeValue(item.args, 'arguments');
    checkSize('the arguments of an effect or a message', args.length, ITEM_BYTES_MAX);
    const id = this.#post.newId();
    const value = encodeChecked({ id, ...item, args: decodeValue(args), createdAtMs: this.#nowMs, failures: 0 });
    const bytes = this.bytes + KEY_BYTES + value.length;
    checkSize('the effects and messages of one command', bytes, COMMAND_BYTES_MAX);
    this.bytes = bytes;
    this.count++;
    this.puts.push({ suffix, value });
    if ((item.done ?? item.failed) !== undefined) this.puts.push({ suffix: AWAITED_PREFIX + id, value: NOTHING });
    return id;
  }
}

const NOTHING = new Uint8Array(0);

/** Reads the arguments of `this.send`. @throws {FlotillaError} InvalidArgument */
export function messageOf([first, ...rest]: readonly unknown[]): {
  readonly receiver: Receiver;
  readonly command: string;
  readonly args: readonly unknown[];
} {
  const isShort = typeof first !== 'object' || first === null;
  const receiver = (isShort ? { machine: first, key: rest.shift() } : first) as Receiver;
  const [command, ...args] = rest;
  checkOptionNames(receiver, ['machine', 'key', 'failed']);
  check('machine', receiver.machine, MACHINE_NAME);
  check('command', command, TEXT);
  return { receiver, command: command as string, args };
}

/** @throws {FlotillaError} InvalidArgument */
export function checkName(argument: string, name: unknown, functions: object): void {
  if (typeof name === 'string' && Object.hasOwn(functions, name)) return;
  const names = Object.keys(functions);
  if (names.length > 0) throw badArgument(argument, `be one of ${names.join(', ')}`, name);
  throw invalidArgument(argument, `the machine has no ${argument}s`);
}
