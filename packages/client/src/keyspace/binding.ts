import { FlotillaError, isFlotillaError } from '@flotilla/errors';
import { checkOptions, isBytes, type Rules } from '@flotilla/errors/internal';
import { DIRECTORY_KEYSPACE } from '@flotilla/kv/internal/protocol';
import { CALL_RULES } from '../data/arguments.js';
import { WRITE_GUARDS } from '../data/call.js';
import type { GetOptions, PutOptions, RangeOptions } from '../data/requests.js';
import { leaseLost } from '../lease/held-lease.js';
import { HeldLock } from '../lock/held-lock.js';
import { DONE } from '../request/long-calls.js';
import type { Entry } from './directory.js';
import type { NamedCall } from './named-calls.js';

const RULES: Rules = {
  ...CALL_RULES,
  keyspace: { must: 'be left out in a call on client.keyspace(name)', holds: () => false },
};
/** Reaches the keys and values of a transaction's operations. */
const COPY_DEPTH = 3;

/** Stands in for the keyspace while the arguments of a call are checked. */
export const DRY_RUN: Entry = { id: DIRECTORY_KEYSPACE, revision: 0 };

/** The options of any call, as far as they matter here. */
type Options = GetOptions & Pick<PutOptions, 'lease' | 'lock'> & Pick<RangeOptions, 'cursor'>;

/** How a call treats a keyspace. By default it creates a missing one, and has the client's timeout. */
export interface Traits<T> extends Pick<NamedCall<T>, 'waits'> {
  readonly ifMissing?: () => T;
}

/** Turns calls of the client into calls on one keyspace. */
export class Binding {
  readonly #name: string;
  readonly #run: <T>(call: NamedCall<T>) => Promise<T>;

  constructor(name: string, run: <T>(call: NamedCall<T>) => Promise<T>) {
    this.#name = name;
    this.#run = run;
  }

  /** Calls `send` with options that name the keyspace. Rejects for a bad argument before anything is created. */
  async call<T>(
    operation: string,
    given: Options | undefined,
    send: (options: Options, entry: Entry) => Promise<T>,
    { waits, ifMissing }: Traits<T> = {},
  ): Promise<T> {
    checkOptions(given, RULES);
    const options = { ...given };
    const check = async (): Promise<void> => {
      // A lock that was lost, perhaps by a drop, must not create the keyspace.
      const { lock, ...unguarded } = options;
      const isGuarded = lock !== undefined && WRITE_GUARDS.has(lock);
      if (isGuarded && lock instanceof HeldLock) lock.signal.throwIfAborted();
      try {
        await send(dryRunOf(isGuarded ? unguarded : options), DRY_RUN);
      } catch (error) {
        rethrowIfBad(error);
      }
    };
    return this.#run({ operation, options, waits, send, check, ifMissing: this.#refusal(options) ?? ifMissing });
  }

  /** A cursor or a lease belongs to a keyspace that existed. */
  #refusal({ cursor, lease = 0 }: Options): (() => never) | undefined {
    if (cursor === undefined && lease === 0) return undefined;
    return () => {
      const why = `the keyspace ${JSON.stringify(this.#name)} was dropped, or never existed`;
      if (cursor === undefined) throw leaseLost(lease, why);
      throw new FlotillaError('CursorInvalid', { message: `${why}; start without a cursor`, details: { reason: why } });
    };
  }

  /** The servers know a dropped keyspace only by its id. */
  readonly rethrowWithName = (error: unknown): never => {
    if (!isFlotillaError(error, 'KeyspaceDropped')) throw error;
    const message = `the keyspace ${JSON.stringify(this.#name)} was dropped`;
    throw new FlotillaError(error.code, { message, details: error.details, cause: error });
  };

  /** Makes a call that must throw at once for a bad argument, with a signal that keeps it from being sent. */
  checkNow(options: Options | undefined, call: (options: Options) => unknown): void {
    checkOptions(options, RULES);
    try {
      call(dryRunOf(options));
    } catch (error) {
      rethrowIfBad(error);
    }
  }

  /** Binds a method of the client whose options follow `count` other arguments. */
  method<M extends (...args: never[]) => Promise<unknown>>(
    operation: string,
    method: M,
    count: number,
    traits?: (...args: Parameters<M>) => Traits<Awaited<ReturnType<M>>>,
  ): M {
    const bound = (...given: Parameters<M>): Promise<unknown> => {
      const args = Array.from({ length: count }, (_, at) => copyOf(given[at], COPY_DEPTH));
      const send = (options: Options): Promise<unknown> => method(...([...args, options] as never[]));
      return this.call(operation, given[count], send, traits?.(...given));
    };
    return bound as M;
  }

  /** Binds an iteration. It stays with the keyspace that gave its first item. */
  iterate<T>(
    operation: string,
    options: Options | undefined,
    open: (options: Options) => AsyncIterable<T>,
    traits: Traits<undefined>,
  ): AsyncGenerator<T, void, undefined> {
    this.checkNow(options, open);
    return this.#iterate(operation, options, open, traits);
  }

  async *#iterate<T>(
    operation: string,
    options: Options | undefined,
    open: (options: Options) => AsyncIterable<T>,
    traits: Traits<undefined>,
  ): AsyncGenerator<T, void, undefined> {
    const begin = async (bound: Options): Promise<readonly [AsyncIterator<T>, IteratorResult<T>] | undefined> => {
      const items = open(bound)[Symbol.asyncIterator]();
      return [items, await items.next()];
    };
    const begun = await this.call(operation, options, begin, traits);
    if (begun === undefined) return;
    const [items, first] = begun;
    try {
      for (let step = first; step.done !== true; step = await items.next()) yield step.value;
    } catch (error) {
      this.rethrowWithName(error);
    } finally {
      await items.return?.();
    }
  }
}

/** Every call checks its arguments first, and then sends nothing if its signal has aborted. */
function dryRunOf(options: Options | undefined): Options {
  return { ...options, keyspace: DRY_RUN.id, signal: AbortSignal.abort(DONE) };
}

/** Only the real id tells whether a cursor is valid. */
function rethrowIfBad(error: unknown): void {
  if (!isFlotillaError(error, 'Aborted') && !isFlotillaError(error, 'CursorInvalid')) throw error;
}

/** A call may be sent later, and its caller may reuse the bytes meanwhile. */
function copyOf(value: unknown, depth: number): unknown {
  if (isBytes(value)) return new Uint8Array(value);
  if (depth === 0 || typeof value !== 'object' || value === null) return value;
  if (Array.isArray(value)) return value.map((item) => copyOf(item, depth - 1));
  if (Object.getPrototypeOf(value) !== Object.prototype) return value;
  return Object.fromEntries(Object.entries(value).map(([name, field]) => [name, copyOf(field, depth - 1)]));
}
