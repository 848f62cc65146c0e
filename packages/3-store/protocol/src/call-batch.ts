// The body of a call or a query to a typed machine. It is here because the rights of a token depend on it.
import { type ByteReader, type ByteWriter, decode } from '@flotilla/bytes/internal';
import { malformed } from '@flotilla/errors/internal';
import { decodeCommand, encodeWith } from './command-codec.js';
import type { Command, Listing } from './operation.js';
import { traceHeadersOf, traceOf } from './trace-context.js';

/** A command or a query, with its arguments as an encoded array. */
export interface Call {
  readonly name: string;
  readonly args: Uint8Array;
  /** The caller's W3C trace context, from `traceOf`. */
  readonly trace?: string | undefined;
}

/** The version of a caller that does not have the machine's code. Its calls run in the version that the members use. */
export const ANY_VERSION = 0;
export const BATCH_CALLS_MAX = 256;

/** Their places are their numbers on the wire. */
const QUESTIONS = [undefined, 'kind', 'state', 'change', 'work', 'index', 'found', 'migrate', 'tenant'] as const;

/** With the question `found`, asks for the state. No machine may have a query of this name. */
export const STATE_CALL: Call = { name: 'then', args: /* @__PURE__ */ Uint8Array.of(0x80) };

/** The attempt of an effect, by the suffix of its item's key, and the process that runs it. */
export interface AttemptName {
  readonly suffix: string;
  readonly runner: string;
  readonly number: number;
}

/** Calls to one instance, which run in their order. A query has one. */
export interface Batch {
  /** The version of the machine in which the caller wants a query to run. Commands run in that of the members. */
  readonly version: number;
  /** The format has a byte for it. Leaders ignore it. */
  readonly isExact?: boolean;
  /**
   * What a caller without the code asks in place of a query. `kind`: whether the call's name is a command or a query.
   * `state`: what `initial` or `migrate` makes of the state whose id is the call's argument. A proposal with `kind` is
   * a trial: the leader runs it if the name is a command, and otherwise refuses it before the log.
   *
   * `change`, which members ask too, is a long poll: the query is answered once its result is another than `seen`.
   *
   * `work` is an operator's order for an effect or a message: `retry` or `drop`, with its id.
   *
   * `index`: the signature of the index with the call's name. `found`: the query of an
   * instance that a listing has found, with no outcome if it no longer would. `migrate`: an operator's order to migrate
   * all instances of the group.
   *
   * `tenant` is an operator's order to read or replace the file of a tenant.
   */
  readonly question?: (typeof QUESTIONS)[number];
  /**
   * For `change`: what the last reply said. Without it, the answer comes at once. For `found`: the key of the index
   * entry, if any.
   */
  readonly seen?: string | undefined;
  /**
   * For `found` and `change`: the entries of a search. The query, or `STATE_CALL`, is answered only
   * while the instance has one of them.
   */
  readonly within?: Listing['within'] | undefined;
  /** The calls of an effect. They are refused unless this is its present attempt. */
  readonly attempt?: AttemptName | undefined;
  /** The subject of the sender's token. The gate that checked the token writes it. */
  readonly caller?: string | undefined;
  readonly calls: readonly Call[];
}

const FORMAT = 2;
const FORMAT_WITH_TRACES = 3;
const FORMAT_WITH_SEARCH = 4;
/** It also has traces. */
const FORMAT_WITH_ATTEMPT = 5;
const NOT_A_CALL = /* @__PURE__ */ malformed('a call');

function write(writer: ByteWriter, batch: Batch): void {
  const { version, isExact = false, question, caller = '', seen = '', within, attempt, calls } = batch;
  const format = formatOf(batch);
  writer.u8(format);
  writer.varint(version);
  writer.boolean(isExact);
  writer.u8(QUESTIONS.indexOf(question));
  writer.string(caller);
  if (hasSeen(question)) writer.string(seen);
  if (within !== undefined) for (const key of [within.key, within.end]) writer.bytes(key);
  else if (attempt !== undefined) {
    writer.string(attempt.suffix);
    writer.string(attempt.runner);
    writer.varint(attempt.number);
  }
  for (const { name, args, trace = '' } of calls) {
    writer.string(name);
    writer.bytes(args);
    if (hasTraces(format)) writer.string(trace);
  }
}

function formatOf({ within, attempt, calls }: Batch): number {
  if (within !== undefined) return FORMAT_WITH_SEARCH;
  if (attempt !== undefined) return FORMAT_WITH_ATTEMPT;
  return calls.some(({ trace }) => trace !== undefined) ? FORMAT_WITH_TRACES : FORMAT;
}

function hasTraces(format: number): boolean {
  return format === FORMAT_WITH_TRACES || format === FORMAT_WITH_ATTEMPT;
}

function read(reader: ByteReader): Batch {
  const format = reader.u8();
  if (format < FORMAT || format > FORMAT_WITH_ATTEMPT) reader.fail('unknown format');
  const version = reader.varint();
  const isExact = reader.boolean();
  const question = reader.u8();
  if (question >= QUESTIONS.length) reader.fail('unknown question');
  const caller = reader.string() || undefined;
  const seen = hasSeen(QUESTIONS[question]) ? reader.string() : '';
  const within = format === FORMAT_WITH_SEARCH ? { key: reader.bytes(), end: reader.bytes() } : undefined;
  if (within !== undefined && !hasSeen(QUESTIONS[question])) reader.fail('a search with another question');
  const attempt =
    format === FORMAT_WITH_ATTEMPT
      ? { suffix: reader.string(), runner: reader.string(), number: reader.varint() }
      : undefined;
  if (attempt !== undefined && question !== 0) reader.fail('an attempt with a question');
  const calls = [];
  do {
    const call = { name: reader.string(), args: reader.bytes() };
    calls.push(hasTraces(format) ? { ...call, trace: traceOf(traceHeadersOf(reader.string())) } : call);
  } while (reader.remaining > 0 && calls.length < BATCH_CALLS_MAX);
  return {
    version,
    isExact,
    question: QUESTIONS[question],
    caller,
    calls,
    ...(seen !== '' && { seen }),
    ...(within && { within }),
    ...(attempt && { attempt }),
  };
}

function hasSeen(question: Batch['question']): boolean {
  return question === 'change' || question === 'found';
}

export function encodeBatch(batch: Batch): Uint8Array {
  return encodeWith(write, batch);
}

/** @throws {FlotillaError} MalformedFrame */
export function decodeBatch(bytes: Uint8Array): Batch {
  return decode({ read }, bytes, NOT_A_CALL);
}

/** Decodes the command of a read, and says whether it follows a query. Undefined if it is malformed. */
export function inspectRead(
  bytes: Uint8Array,
): { readonly decoded: Command; readonly isLongPoll: boolean } | undefined {
  try {
    const decoded = decodeCommand(bytes);
    const { operation } = decoded;
    const isBatch = operation.kind === 'query' && (operation.body[0] ?? 0) >= FORMAT;
    return { decoded, isLongPoll: isBatch && decodeBatch(operation.body).question === 'change' };
  } catch {
    // Whoever serves the read refuses it.
    return undefined;
  }
}
