// The trace of an instance is one key with its last timers that failed, the oldest first.
import { blob, decode, list, optional, struct, utf8, varint } from '@flotilla/bytes/internal';
import { malformed } from '@flotilla/errors/internal';
import { encodeWith } from '@flotilla/protocol/internal';
import { decodeValue } from '../values/value-codec.js';
import { type ScheduledCommand, timeOfTimer } from './timer-format.js';

/** A timer whose command threw, or left a value that cannot be stored. It changed nothing, and does not run again. */
export interface FailedTimer extends Omit<ScheduledCommand, 'args'> {
  /** Undefined if they took more than 4 KiB. */
  readonly args: readonly unknown[] | undefined;
  /** When it ran, in ms since 1970. */
  readonly failedAtMs: number;
  /** Both texts are cut after 1,000 characters, and have U+FFFD for half of a surrogate pair. */
  readonly error: { readonly name: string; readonly message: string };
}

/** A failed timer as it is stored. */
export interface TraceRecord extends Pick<FailedTimer, 'id' | 'command' | 'failedAtMs' | 'error'> {
  readonly args: Uint8Array | undefined;
}

const RECORDS_MAX = 10;
const ARGUMENT_BYTES_MAX = 4_096;
const TEXT_LENGTH_MAX = 1_000;

const TEXT = /* @__PURE__ */ utf8();
const TRACE = /* @__PURE__ */ list(
  /* @__PURE__ */ struct<TraceRecord>({
    id: TEXT,
    command: TEXT,
    args: /* @__PURE__ */ optional(/* @__PURE__ */ blob()),
    failedAtMs: varint,
    error: /* @__PURE__ */ struct<TraceRecord['error']>({ name: TEXT, message: TEXT }),
  }),
);
const NOT_A_TRACE = /* @__PURE__ */ malformed('a trace of timers');

/** Keeps only the last records, and cuts each to its limits. */
export function encodeTrace(records: readonly TraceRecord[]): Uint8Array {
  // The format holds UTF-8, and a cut may leave half of a surrogate pair.
  const cut = (text: string): string => text.slice(0, TEXT_LENGTH_MAX).toWellFormed();
  const kept = records.slice(-RECORDS_MAX).map(({ args, error, ...rest }) => ({
    ...rest,
    args: args !== undefined && args.length <= ARGUMENT_BYTES_MAX ? args : undefined,
    error: { name: cut(error.name), message: cut(error.message) },
  }));
  return encodeWith((writer) => TRACE.write(writer, kept), undefined);
}

/** @throws {FlotillaError} MalformedFrame */
export function decodeTrace(bytes: Uint8Array): readonly TraceRecord[] {
  return decode(TRACE, bytes, NOT_A_TRACE);
}

/** @throws {FlotillaError} MalformedFrame */
export function failedTimerOf({ id, command, args, failedAtMs, error }: TraceRecord): FailedTimer {
  return { id, atMs: timeOfTimer(id), command, args: args && (decodeValue(args) as unknown[]), failedAtMs, error };
}
