// What user code throws, on its way to the caller.
import { checkSizeSoFar, isError, isFlotillaError } from '@flotilla/errors/internal';
import { StorableCheck } from './storable.js';
import { ANY_VALUE_LIMIT } from './value-limits.js';

/** What an error has beyond its basic parts. */
interface Origin {
  /** The name of the built-in class that it extends. */
  readonly builtIn?: string | undefined;
  /** The lines of its stack that are in user code. */
  readonly frames?: string;
  readonly causeError?: ErrorParts;
  readonly causeValue?: unknown;
}

export type ErrorParts = readonly [name: string, message: string, fields: object, origin?: Origin];

const BUILT_IN_ERRORS = [TypeError, RangeError, SyntaxError, ReferenceError, URIError];
const CAUSES_MAX = 8;
const FRAMES_MAX = 10;
/** A line of a stack in V8, and in the other engines. */
const FRAME = /^\s+at |@.*:\d+$/;

/** Carries what user code threw, so that it is never taken for an error of Flotilla. */
export class Thrown extends Error {}

/** @throws {Thrown} */
export function asUser<T>(run: () => T): T {
  try {
    return run();
  } catch (cause) {
    throw new Thrown('user code threw', { cause });
  }
}

/** What user code threw, or else the error itself. */
export function thrownBy(error: unknown): unknown {
  return error instanceof Thrown ? error.cause : error;
}

/** The name, the message, and the fields that can be stored. Unlike a stack, they are the same on every runtime. */
export function plainPartsOf(error: Error): ErrorParts {
  return [error.name, `${error.message}`.toWellFormed(), storableFieldsOf(error)];
}

function storableFieldsOf(error: Error): object {
  const fields = [];
  let allBytes = 0;
  for (const field of Object.entries(error)) {
    const bytes = storedBytesOf(field);
    if (bytes === undefined) continue;
    // Many fields may share one large value.
    checkSizeSoFar('the thrown error', (allBytes += bytes), ANY_VALUE_LIMIT.bytesMax);
    fields.push(field);
  }
  return Object.fromEntries(fields);
}

/** The plain parts, with the name of the error's class, its causes, and the place where it was thrown. */
export function partsOf(error: Error, causes: number = 0): ErrorParts {
  const [name, , fields] = plainPartsOf(error);
  const builtIn = BUILT_IN_ERRORS.find((kind) => error instanceof kind)?.name;
  const isInherited = !Object.hasOwn(error, 'name') && name === (builtIn ?? 'Error');
  const origin = { builtIn, frames: userFramesOf(error), ...(causes < CAUSES_MAX && causeOf(error, causes)) };
  return [(isInherited && error.constructor.name) || name, `${error.message}`, fields, origin];
}

/** What the holder of a token may see of an error. Its stack and its causes stay on the server. */
export function publicPartsOf(error: Error): ErrorParts {
  const [name, message, fields, origin] = partsOf(error, CAUSES_MAX);
  const shown = Object.entries(fields).filter(([field]) => field !== 'stack' && field !== 'cause');
  return [name, message, Object.fromEntries(shown), { builtIn: origin?.builtIn, frames: '' }];
}

function causeOf({ cause }: Error, causes: number): Origin {
  if (isError(cause)) return { causeError: partsOf(cause, causes + 1) };
  return storedBytesOf(cause) === undefined ? {} : { causeValue: cause };
}

function userFramesOf({ stack }: Error): string {
  const frames = String(stack)
    .split('\n')
    .filter((line) => FRAME.test(line));
  const ours = frames.findIndex((line) => line.includes(`at ${asUser.name} (`) || line.startsWith(`${asUser.name}@`));
  return frames
    .slice(0, ours > 0 ? ours : FRAMES_MAX)
    .join('\n')
    .toWellFormed();
}

/** Undefined if a part cannot be stored. @throws {FlotillaError} LimitExceeded */
function storedBytesOf(value: unknown): number | undefined {
  const check = new StorableCheck();
  try {
    check.value(value, ['value']);
    return check.bytes;
  } catch (error) {
    if (isFlotillaError(error, 'LimitExceeded')) throw error;
    return undefined;
  }
}

export function errorOf([name, message, fields, origin = {}]: ErrorParts): Error {
  const { builtIn = name, frames, causeError, causeValue } = origin;
  const cause = causeError === undefined ? causeValue : errorOf(causeError);
  const error = new (BUILT_IN_ERRORS.find((kind) => kind.name === builtIn) ?? Error)(
    message,
    cause === undefined ? {} : { cause },
  );
  if (error.name !== name) error.name = name;
  if (frames !== undefined) error.stack = `${name}: ${message}\n${frames}`;
  return Object.defineProperties(error, Object.getOwnPropertyDescriptors(fields));
}
