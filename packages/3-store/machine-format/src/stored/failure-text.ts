import type { Failure } from './outbox-format.js';

/** A failure in one line, with its code and its causes. It is not escaped. */
export function failureText({ name, message, code, cause }: Failure): string {
  const own = `${name}: ${message}${code === undefined ? '' : ` (${code})`}`;
  return cause === undefined ? own : `${own}, caused by ${failureText(cause as Failure)}`;
}
