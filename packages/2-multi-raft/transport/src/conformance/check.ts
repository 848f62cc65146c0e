import { type ErrorCode, isError, isFlotillaError } from '@flotilla/errors/internal';
import type { Runtime } from '@flotilla/runtime';

/** How long a test waits for an expected event, in ms of its runtime's clock. */
const WITHIN_MS = 20_000;

/** Fails the test unless the condition holds. */
export function check(condition: boolean, message: string): asserts condition {
  if (!condition) throw new Error(message);
}

/** Fails the test unless both are equal as text. */
export function checkEqual(actual: unknown, expected: unknown, what: string): void {
  const left = JSON.stringify(actual);
  const right = JSON.stringify(expected);
  check(left === right, `${what}: ${left}, expected ${right}`);
}

/** Fails the test unless the promise rejects with an error of one of these codes. Returns the error. */
export async function checkRejects(
  promise: Promise<unknown>,
  codes: ErrorCode | readonly ErrorCode[],
  what: string,
): Promise<Error & { readonly outcome?: string }> {
  const expected = typeof codes === 'string' ? [codes] : codes;
  const error = await rejection(promise, what);
  check(
    isFlotillaError(error) && expected.includes(error.code),
    `${what}: rejected with ${String(error)}, expected ${expected.join(' or ')}`,
  );
  return error;
}

/** Fails the test unless the promise rejects with an Error. Returns the error. */
export async function rejection(promise: Promise<unknown>, what: string): Promise<Error> {
  const fail = (value: unknown): never => {
    throw new Error(`${what}: ended with ${String(value)}, expected a rejection with an Error`);
  };
  return promise.then(fail, (error: unknown) => (isError(error) ? error : fail(error)));
}

/** Fails the test unless the call throws, synchronously, an error with this code. */
export function checkThrows(call: () => unknown, code: ErrorCode, what: string): void {
  try {
    call();
  } catch (error) {
    return check(isFlotillaError(error, code), `${what}: threw ${String(error)}, expected ${code}`);
  }
  throw new Error(`${what}: did not throw, expected ${code}`);
}

/** Settles as the promise does, or fails the test after a timeout. */
export function within<T>(runtime: Runtime, promise: Promise<T>, what: string): Promise<T> {
  return new Promise((resolve, reject) => {
    const timer = runtime.setTimer(WITHIN_MS, () => reject(new Error(`${what}: not within ${WITHIN_MS} ms`)));
    promise.then(resolve, reject).finally(() => timer.cancel());
  });
}

/** A growing list whose items can be awaited. */
export class Arrivals<T> {
  readonly items: T[] = [];
  readonly #runtime: Runtime;
  #waiters: { readonly count: number; readonly resolve: () => void }[] = [];

  constructor(runtime: Runtime) {
    this.#runtime = runtime;
  }

  /** Adds an item. */
  push(item: T): void {
    this.items.push(item);
    const ready = this.#waiters.filter((waiter) => this.items.length >= waiter.count);
    this.#waiters = this.#waiters.filter((waiter) => this.items.length < waiter.count);
    for (const waiter of ready) waiter.resolve();
  }

  /** Resolves with the items once there are `count`. */
  async atLeast(count: number, what: string): Promise<readonly T[]> {
    if (this.items.length < count) {
      const waiting = new Promise<void>((resolve) => this.#waiters.push({ count, resolve }));
      await within(this.#runtime, waiting, `${what}: ${this.items.length} of ${count}`);
    }
    return this.items;
  }

  /** Resolves with the first item. */
  async first(what: string): Promise<T> {
    const [item] = await this.atLeast(1, what);
    return item as T;
  }
}

/** Text as bytes. */
export function bytesOf(text: string): Uint8Array {
  return new TextEncoder().encode(text);
}

/** Bytes as text. */
export function textOf(bytes: Uint8Array): string {
  return new TextDecoder().decode(bytes);
}

/** Bytes that depend on their position, so that errors in order or length are detected. */
export function patternBytes(length: number, seed: number = 0): Uint8Array {
  const bytes = new Uint8Array(length);
  for (let at = 0; at < length; at++) bytes[at] = patternByte(at, seed);
  return bytes;
}

function patternByte(at: number, seed: number): number {
  return (Math.imul(at, 31) + (at >>> 8) * 7 + (at >>> 16) + seed) & 0xff;
}

/** Fails the test unless these are the bytes of `patternBytes`. */
export function checkPattern(bytes: Uint8Array, length: number, seed: number, what: string): void {
  check(bytes.length === length, `${what}: ${bytes.length} bytes, expected ${length}`);
  for (let at = 0; at < length; at++) {
    const expected = patternByte(at, seed);
    if (bytes[at] !== expected) throw new Error(`${what}: byte ${at} is ${bytes[at]}, expected ${expected}`);
  }
}
