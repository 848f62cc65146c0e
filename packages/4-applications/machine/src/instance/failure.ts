// What is kept of a value that a timer, a message or an effect has thrown. Reading it may run getters, which may throw.
import { isError, shown } from '@flotilla/errors/internal';
import type { Failure } from '@flotilla/machine-format/internal';

/** In characters. With these limits, the failures of one offer of messages fit into one entry. */
const TEXT_LENGTH_MAX = 1_000;
const DETAIL_LENGTH_MAX = 200;
const CAUSES_MAX = 3;
const STACK_LENGTH_MAX = 4_000;

/** A field of a thrown value; undefined if it cannot be read. */
export function fieldOf(thrown: unknown, name: string): unknown {
  try {
    return (thrown as Record<string, unknown> | undefined)?.[name];
  } catch {
    return undefined;
  }
}

/** What is stored of a thrown value. */
export function failureOf(thrown: unknown, depth: number = 0): Failure {
  const { name, message } = described(thrown);
  const lengthMax = depth === 0 ? TEXT_LENGTH_MAX : DETAIL_LENGTH_MAX;
  const code = fieldOf(thrown, 'code');
  const cause = depth < CAUSES_MAX ? causeOf(thrown) : undefined;
  return {
    name: cut(name, lengthMax),
    message: cut(message, lengthMax),
    ...(typeof code === 'string' && { code: cut(code, DETAIL_LENGTH_MAX) }),
    ...(typeof code === 'number' && { code }),
    ...(cause !== undefined && { cause: failureOf(cause, depth + 1) }),
  };
}

/** A thrown value for the log, with its stack and those of its causes. */
export function stackOf(thrown: unknown, depth: number = 0): string {
  const { name, message, code, cause } = failureOf(thrown, depth);
  const stack = fieldOf(thrown, 'stack');
  const heading = `${name}: ${message}${code === undefined ? '' : ` (${code})`}`;
  // V8 begins a stack with the name and the message, and the other engines do not.
  const frames = typeof stack === 'string' ? stack.slice(stack.indexOf('\n    at ') + 1) : '';
  const own = `${heading}\n${cut(frames, STACK_LENGTH_MAX)}`.toWellFormed().trimEnd();
  return cause === undefined ? own : `${own}\ncaused by ${stackOf(causeOf(thrown), depth + 1)}`;
}

/** An AggregateError, as from a connection to a host with several addresses, has its reason in its first error. */
function causeOf(thrown: unknown): unknown {
  return fieldOf(thrown, 'cause') ?? fieldOf(fieldOf(thrown, 'errors'), '0');
}

function described(thrown: unknown): Failure {
  try {
    if (isError(thrown)) return { name: `${thrown.name}`, message: `${thrown.message}` };
    const name = fieldOf(thrown, 'name');
    // The clients of some services throw the body of a response, which has a field `error`.
    const message =
      typeof thrown === 'string'
        ? thrown
        : (fieldOf(thrown, 'message') ?? fieldOf(fieldOf(thrown, 'error'), 'message'));
    return {
      name: typeof name === 'string' ? name : 'Error',
      message: typeof message === 'string' ? message : `${shown(thrown)} was thrown`,
    };
  } catch {
    return { name: 'Error', message: 'the thrown value cannot be read' };
  }
}

function cut(text: string, lengthMax: number): string {
  const endsWithinPair = (text.codePointAt(lengthMax - 1) ?? 0) > 0xffff;
  return text.slice(0, endsWithinPair ? lengthMax - 1 : lengthMax);
}
