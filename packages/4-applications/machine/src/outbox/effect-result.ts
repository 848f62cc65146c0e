import { checkSizeSoFar, isError, isFlotillaError, shown } from '@flotilla/errors/internal';
import {
  ARGUMENT_BYTES_MAX,
  ARGUMENTS_LIMIT,
  decodeValue,
  encodeValue,
  kindOf,
  type StoredOutboxItem,
} from '@flotilla/machine-format/internal';
import { NO_KEY } from '@flotilla/protocol/internal';
import { versionsOf } from '../define-machine.js';
import type { AnyMachine } from '../machine-types.js';
import { failureOf, fieldOf } from '../instance/failure.js';
import { mayReadProperty, readsArgument } from '../instance/parameters.js';

/** Up to this size, a result is stored even if its `done` does not read it, as a later release may (bytes). */
const UNREAD_BYTES_MAX = 128 * 1_024;

/** A result as `done` gets it. `bytes` is the size of all arguments of that command. */
interface KeptResult {
  readonly isLost: false;
  readonly result: unknown;
  readonly bytes: number;
  /** Whether it differs from what the effect returned, which was not plain data. */
  readonly isCopy: boolean;
  /** The properties of a copy that lack their data. */
  readonly emptied?: readonly string[];
}

interface LostResult {
  readonly isLost: true;
  readonly code: 'LimitExceeded' | 'InvalidArgument';
  /** Continues "its result". */
  readonly reason: string;
}

export type StoredResult = KeptResult | LostResult;

/**
 * A copy of a result that can be stored, or the reason why there is none. It never throws.
 *
 * @param args Those of the effect, which `done` gets after the result
 */
export function storedResultOf(returned: unknown, args: readonly unknown[]): StoredResult {
  try {
    return storable(returned, args, false);
  } catch (refusal) {
    if (isFlotillaError(refusal, 'LimitExceeded')) return lostResultOf(refusal);
    try {
      const copy = plainCopyOf(returned);
      if (copy === undefined) throw new TypeError('it has no data');
      const emptied = Object.entries(returned as object).flatMap(([name, part]) => (hidesData(part) ? [name] : []));
      if (hidesData(returned) || hasGetters(returned) || (Array.isArray(returned) && emptied.length > 0))
        throw new TypeError('the data of its objects is not in their fields; return the values that you need');
      return { ...storable(copy, args, true), emptied };
    } catch (error) {
      return lostResultOf(error);
    }
  }
}

function lostResultOf(error: unknown): LostResult {
  if (isFlotillaError(error, 'LimitExceeded'))
    return tooLarge(ARGUMENT_BYTES_MAX, 'return less, or store it in pieces through this.instance');
  return { isLost: true, code: 'InvalidArgument', reason: `cannot be stored: ${failureOf(error).message}` };
}

/** @param advice What the user can do about it */
function tooLarge(bytesMax: number, advice: string): LostResult {
  const reason = `takes more than ${bytesMax} bytes together with the effect's arguments; ${advice}`;
  return { isLost: true, code: 'LimitExceeded', reason };
}

/** Ends an effect for good. Its `outcome` warns a `failed` command that the work was not left undone. */
export function resultError({ code, reason }: LostResult): Error {
  const fields = { name: 'ResultLostError', code, retry: false, outcome: 'unknown' };
  return Object.assign(new Error(`the effect has run, but its result ${reason}`), fields);
}

/**
 * Whether the `done` of an effect cannot run without the result. One that checks `resultLost` can, and is the only
 * command to hear of the effect's end if there is no `failed`.
 */
export function needsResult(machine: AnyMachine, item: StoredOutboxItem): boolean {
  return someDoneReads(machine, item, (text) => item.failed !== undefined || !/\bresultLost\b/.test(text));
}

/**
 * Leaves out a result of which `done` may read a property that lacks its data. A large result that no `done` reads
 * would only burden the log and the memory of all replicas.
 */
export function resultForDone(stored: StoredResult, machine: AnyMachine, item: StoredOutboxItem): StoredResult {
  if (stored.isLost) return stored;
  const named = stored.emptied?.find((name) => someDoneReads(machine, item, (text) => mayReadProperty(text, 1, name)));
  if (named !== undefined) return lostResultOf(new TypeError(`the data of ${shown(named)} is not in its fields`));
  if (stored.bytes <= UNREAD_BYTES_MAX || someDoneReads(machine, item, () => true)) return stored;
  return { isLost: true, code: 'LimitExceeded', reason: `takes ${stored.bytes} bytes, and is never read` };
}

/** @param counts Gets the source of one version's `done` */
function someDoneReads(
  machine: AnyMachine,
  { done = '', version = 0 }: StoredOutboxItem,
  counts: (text: string) => boolean,
): boolean {
  const having = versionsOf(machine).filter((each) => each.version >= version && Object.hasOwn(each.commands, done));
  const reads = ({ commands, schemas = {} }: AnyMachine): boolean => {
    const text = Function.prototype.toString.call(commands[done]);
    return counts(text) && (Object.hasOwn(schemas, done) || readsArgument(text, 1));
  };
  return having.length === 0 || having.some(reads);
}

/** The result is checked inside an array, as the arguments of `done` will hold it. */
function storable(result: unknown, args: readonly unknown[], isCopy: boolean): KeptResult {
  const encoded = encodeValue([result, ...args], 'result', ARGUMENTS_LIMIT);
  return { isLost: false, result: (decodeValue(encoded) as unknown[])[0], bytes: encoded.length, isCopy };
}

/** An instance of a class becomes what its `toJSON` returns, or its own fields. Functions and cycles are left out. */
function plainCopyOf(root: unknown): unknown {
  const ancestors = new Set<unknown>();
  let parts = 0;

  function copy(value: unknown): unknown {
    // Each part takes at least a byte.
    checkSizeSoFar('the result', ++parts, ARGUMENT_BYTES_MAX);
    if (value === NO_KEY) return value;
    if (typeof value === 'function' || typeof value === 'symbol' || ancestors.has(value)) return undefined;
    if (typeof value !== 'object' || value === null) return value;
    ancestors.add(value);
    const copied = copyObject(value);
    ancestors.delete(value);
    return copied;
  }

  function copyObject(value: object): unknown {
    const kind = kindOf(value);
    if (kind === 'date' || kind === 'bytes') return value;
    if (Array.isArray(value)) return Array.from(value, copy);
    if (value instanceof Set) return new Set(Array.from(value, copy));
    if (value instanceof Map) return new Map(Array.from(value, ([key, each]) => [copy(key), copy(each)]));
    if (isError(value)) return failureOf(value);
    const toJSON = fieldOf(value, 'toJSON');
    const json: unknown = typeof toJSON === 'function' ? toJSON.call(value) : value;
    if (json !== value) return copy(json);
    // It would become an object with numbers as its keys.
    if (ArrayBuffer.isView(value)) throw new TypeError('it has a typed array; return Array.from(it)');
    const fields = Object.keys(value).map((name) => [copy(name), copy(fieldOf(value, name))]);
    return Object.fromEntries(fields.filter(([, each]) => each !== undefined));
  }

  return copy(root);
}

/** Whether a copy of its own fields would stand for it. */
function isCopiedByFields(value: unknown): value is object {
  return typeof value === 'object' && kindOf(value) === 'other' && !isError(value) && !fieldOf(value, 'toJSON');
}

/** Whether such a copy would be empty, as that of a `Response`. */
function hidesData(value: unknown): boolean {
  return isCopiedByFields(value) && Object.keys(value).length === 0;
}

/** Whether its class has getters, which such a copy would lack. */
function hasGetters(value: unknown): boolean {
  if (!isCopiedByFields(value)) return false;
  for (let own: object = Object.getPrototypeOf(value); Object.getPrototypeOf(own); own = Object.getPrototypeOf(own)) {
    if (Object.values(Object.getOwnPropertyDescriptors(own)).some((each) => each.get !== undefined)) return true;
  }
  return false;
}
