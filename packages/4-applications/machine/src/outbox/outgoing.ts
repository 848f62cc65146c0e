import { crc32c, utf8Encode } from '@flotilla/bytes/internal';
import {
  badArgument,
  check,
  checkOptionNames,
  checkOptions,
  checkSize,
  invalidArgument,
  LIST,
  record,
  type Rule,
  TEXT,
} from '@flotilla/errors/internal';
import { headKeyOf, type InstanceName, keyInOptions, MACHINE_NAME, traceHeadersOf } from '@flotilla/protocol/internal';
import {
  AWAITED_PREFIX,
  decodeValue,
  encodeChecked,
  encodeValue,
  OUTBOX_PREFIX,
  type StoredOutboxItem,
  type ValueLimit,
} from '@flotilla/machine-format/internal';
import type { EffectOptions, Receiver } from '../contexts.js';
import type { RecordedCall } from '../deploys/known-calls.js';
import type { AnyMachine } from '../machine-types.js';
import type { Put } from '../instance/change-entry.js';
import { argumentsTaken, parametersOfCommand, parametersOfEffect } from '../instance/parameters.js';

/** The arguments of one item. */
const ITEM_LIMIT: ValueLimit = { what: 'the arguments of an effect or a message', bytesMax: 128 * 1_024 };
/** What one command may add. With its timers, it leaves room in the entry for a part of the state and of the reply. */
const COMMAND_BYTES_MAX = 256 * 1_024;
/** What an item takes beside its value, roughly. */
export const KEY_BYTES = 100;

/**
 * Beyond this many bytes of one command, its items keep only the `traceparent` of their trace, so that the entry fits.
 */
const TRACE_STATE_UNTIL_BYTES = 64 * 1_024;

/** Begins the suffixes of effects. `itemName` follows, or in stored data a position. */
export const EFFECT_PREFIX: string = `${OUTBOX_PREFIX}effect/`;

const upTo = (max: number): Rule => ({
  must: `be a whole number from 1 to ${max}`,
  holds: (value) => Number.isInteger(value) && (value as number) >= 1 && (value as number) <= max,
});
const LIMITS = { attempts: upTo(10_000), timeoutMs: upTo(86_400_000), concurrency: upTo(1_000) };
const DEFAULTS = { attempts: 10, timeoutMs: 60_000 };

/** What a command needs of its member to add effects and messages. */
export interface Post {
  readonly newId: () => string;
  /** @throws {FlotillaError} InvalidArgument if the members are known to lack the machine or its command */
  readonly checkReceiver: (machine: string, command: string, key: string | undefined) => void;
  /** The parameters that a receiver's command reads in this member's code; 0 if it lacks the machine. */
  readonly parametersOf?: (machine: string, command: string) => number;
  /** See `StoredOutboxItem.runner`. */
  readonly runner?: () => string;
  /** Records a call that a machine will get, and returns `StoredOutboxItem.deploy`. */
  readonly ordered?: (machine: string, work: RecordedCall) => number | undefined;
}

/** What the effects and messages of one run depend on. */
export interface OutgoingParts {
  readonly post: Post;
  /** The name of the machine that runs. */
  readonly machine: string;
  /** In ms since 1970. */
  readonly now: number;
  /** The trace context of the run. */
  readonly trace?: string | undefined;
  /** The suffixes of the keys of an earlier run's effect, or of a kept timer. Empty if it has ended. */
  readonly keysOfWork?: (id: string) => readonly string[];
}

type NewItem = Omit<StoredOutboxItem, 'createdAtMs' | 'failures'>;
type Sender = Pick<AnyMachine, 'commands' | 'effects' | 'version'>;

/** The effects and messages of one run of a command. Its methods throw InvalidArgument and LimitExceeded. */
export class Outgoing {
  readonly puts: Put[] = [];
  /** The suffixes of the keys of cancelled effects. Some may be among `puts`. */
  readonly cancelled: Set<string> = new Set();
  count = 0;
  /** By how many bytes the new items make the store grow. */
  bytes = 0;
  /** The bytes that count for the limit. What Flotilla adds to an item does not. */
  #limitedBytes = 0;
  /** The suffixes of the keys of each new effect, by its id. */
  readonly #effects = new Map<string, readonly string[]>();
  readonly #machine: Sender;
  readonly #parts: OutgoingParts;

  constructor(machine: Sender, parts: OutgoingParts) {
    this.#machine = machine;
    this.#parts = parts;
  }

  effect(name: string, args: readonly unknown[] = [], options: EffectOptions = {}): string {
    checkName('effect', name, this.#machine.effects ?? {});
    check('args', args, LIST);
    checkOptionNames(record('options', options), ['done', 'failed', ...Object.keys(LIMITS)]);
    checkOptions(options, LIMITS);
    const { done, failed, attempts = DEFAULTS.attempts, timeoutMs = DEFAULTS.timeoutMs, concurrency } = options;
    const { post, now } = this.#parts;
    const id = post.newId();
    const item = {
      id,
      name,
      args,
      done,
      failed,
      attempts,
      timeoutMs,
      ...(concurrency !== undefined && { concurrency }),
    };
    const parameters = parametersOfEffect(this.#machine.effects?.[name] as object).read;
    this.#effects.set(id, this.#add(EFFECT_PREFIX + itemName(now, id, this.count), item, parameters));
    return id;
  }

  /** Returns whether the effect had not ended yet, or the timer was kept. */
  cancel(id: string): boolean {
    const keys = this.#effects.get(id) ?? this.#parts.keysOfWork?.(id) ?? [];
    if (keys.every((suffix) => this.cancelled.has(suffix))) return false;
    this.#count(KEY_BYTES);
    for (const suffix of keys) this.cancelled.add(suffix);
    return true;
  }

  /** Takes the arguments of `this.send`, in either form. */
  send(given: readonly unknown[]): string {
    const { receiver, command, args } = messageOf(given);
    const { machine, key, failed } = receiver;
    const queue = queueOf(receiver);
    this.#parts.post.checkReceiver(machine, command, key);
    const id = this.#parts.post.newId();
    const parameters = this.#parts.post.parametersOf?.(machine, command) ?? 0;
    this.#add(queue, { id, name: command, args, to: { machine, key }, failed }, parameters);
    return id;
  }

  /** Returns the suffixes of the item's keys. @param parameters Those that its function reads */
  #add(suffix: string, item: NewItem, parameters: number): readonly string[] {
    for (const option of ['done', 'failed'] as const) {
      if (item[option] !== undefined) checkName(option, item[option], this.#machine.commands);
    }
    const args = encodeValue(item.args, 'arguments', ITEM_LIMIT);
    const values = decodeValue(args) as readonly unknown[];
    const { post, now, trace } = this.#parts;
    const isHeard = (item.done ?? item.failed) !== undefined;
    const added = {
      version: this.#machine.version,
      ...this.#takenOf(item, parameters),
      ...this.#deployOf(item, values),
      ...(item.to === undefined && { runner: post.runner?.(), ...(!isHeard && { isMarked: true }) }),
      ...(trace !== undefined && {
        trace: this.bytes < TRACE_STATE_UNTIL_BYTES ? trace : traceHeadersOf(trace).traceparent,
      }),
    };
    const value = encodeChecked({ ...item, args: values, createdAtMs: now, failures: 0, ...added });
    this.#count(KEY_BYTES + value.length - encodeChecked(added).length);
    this.bytes += KEY_BYTES + value.length;
    this.count++;
    const puts: Put[] = [{ suffix, value }];
    if (isHeard || item.to === undefined) puts.push({ suffix: AWAITED_PREFIX + item.id, value: NOTHING });
    this.puts.push(...puts);
    return puts.map((put) => put.suffix);
  }

  /** See `StoredOutboxItem.argumentsTaken`. A `done` or `failed` is free to ignore its first argument. */
  #takenOf({ args = [], done, failed }: NewItem, parameters: number): Partial<StoredOutboxItem> {
    const takenBy = (command: string | undefined): number =>
      command === undefined
        ? 0
        : argumentsTaken(parametersOfCommand(this.#machine.commands[command] as object).read, [undefined, ...args]);
    const [own, takenByDone, takenByFailed] = [argumentsTaken(parameters, args), takenBy(done), takenBy(failed)];
    return {
      ...(own > 0 && { argumentsTaken: own }),
      ...(takenByDone > 1 && { takenByDone }),
      ...(takenByFailed > 1 && { takenByFailed }),
    };
  }

  #deployOf({ name, to, done, failed }: NewItem, args: readonly unknown[]): Partial<StoredOutboxItem> {
    const { post, machine } = this.#parts;
    const deploy = post.ordered?.(to?.machine ?? machine, { name, args, isEffect: to === undefined });
    const [senderDeploy] = [done, failed].flatMap((command) =>
      command === undefined ? [] : [post.ordered?.(machine, { name: command, args: [undefined, ...args] })],
    );
    return { ...(deploy !== undefined && { deploy }), ...(to && senderDeploy !== undefined && { senderDeploy }) };
  }

  #count(bytes: number): void {
    checkSize('the effects and messages of one command', this.#limitedBytes + bytes, COMMAND_BYTES_MAX);
    this.#limitedBytes += bytes;
  }
}

/** Whether it has the form of what `this.effect` and `this.send` return. */
export function isItemId(text: string): boolean {
  return /^[\da-f]{32}$/.test(text);
}

/** Ends the suffix of an effect or of a failed item. It sorts by time, after any position. */
export function itemName(timeMs: number, id: string, number: number = 0): string {
  return `t${Math.floor(timeMs).toString(36).padStart(9, '0')}${number.toString(36).padStart(3, '0')}-${id}`;
}

/** The suffix of a new message. Each replica appends its position. Receivers with the same hash share a queue. */
export function queueOf({ machine, key }: InstanceName): string {
  return `${OUTBOX_PREFIX}to-${crc32c(utf8Encode(headKeyOf(key, machine))).toString(36)}/`;
}

const NOTHING = new Uint8Array(0);

/** Reads the arguments of `this.send`. @throws {FlotillaError} InvalidArgument */
export function messageOf([first, ...rest]: readonly unknown[]): {
  readonly receiver: InstanceName & Pick<Receiver, 'failed'>;
  readonly command: string;
  readonly args: readonly unknown[];
} {
  const isShort = typeof first !== 'object' || first === null;
  const receiver = (isShort ? { machine: first, key: rest.shift() } : first) as Receiver;
  const [command, ...args] = rest;
  checkOptionNames(receiver, ['machine', 'key', 'failed']);
  check('machine', receiver.machine, MACHINE_NAME);
  check('command', command, TEXT);
  return { receiver: { ...receiver, key: keyInOptions(receiver) }, command: command as string, args };
}

/** @throws {FlotillaError} InvalidArgument */
export function checkName(argument: string, name: unknown, functions: object): void {
  if (typeof name === 'string' && Object.hasOwn(functions, name)) return;
  const names = Object.keys(functions);
  if (names.length > 0) throw badArgument(argument, `be one of ${names.join(', ')}`, name);
  throw invalidArgument(argument, `the machine has no ${argument}s`);
}
