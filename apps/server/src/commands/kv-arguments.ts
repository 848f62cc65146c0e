import type { KeySelector } from '@flotilla/client';
import { FlotillaError } from '@flotilla/errors';

/** How keys and values are written on the command line. */
export interface BytesOptions {
  readonly base64?: boolean;
}

/** Words that say which keys are meant. */
export interface SelectorWords extends BytesOptions {
  readonly key?: string | undefined;
  readonly end?: string | undefined;
  readonly prefix?: string | undefined;
  readonly from?: string | undefined;
}

/**
 * A key or value as the command line has it: text, or with `--base64` the bytes that it stands for.
 * @throws InvalidArgument
 */
export function bytesArgument(text: string, { base64 }: BytesOptions): string | Uint8Array {
  if (base64 !== true) return text;
  // The same notation as in the output of bytes that are not UTF-8.
  const digits = text.replace(/^base64:/, '');
  const bytes = Buffer.from(digits, 'base64');
  if (bytes.toString('base64').replace(/=+$/, '') === digits.replace(/=+$/, '')) return Uint8Array.from(bytes);
  throw invalid('base64', `"${text}" is not base64`);
}

/** The keys selected by the arguments. @throws InvalidArgument if the selection is missing or ambiguous */
export function selectorOf({ key, end, prefix, from, ...how }: SelectorWords): KeySelector {
  if ([key, prefix, from].filter((one) => one !== undefined).length !== 1) {
    throw invalid('key', 'name a key, or a range with --prefix or --from');
  }
  if (prefix !== undefined) return { prefix: bytesArgument(prefix, how) };
  const first = bytesArgument(key ?? from ?? '', how);
  if (end !== undefined) return { key: first, end: bytesArgument(end, how) };
  return from === undefined ? first : { from: first };
}

function invalid(argument: string, reason: string): FlotillaError<'InvalidArgument'> {
  return new FlotillaError('InvalidArgument', { message: reason, details: { argument, reason } });
}
