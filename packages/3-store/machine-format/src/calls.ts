// What a caller sends to the leader, and what it gets back.
import { blob, decode, list, union, utf8, varint } from '@flotilla/bytes/internal';
import { type FlotillaError, isFlotillaError, malformed, notReady } from '@flotilla/errors/internal';
import { type Call, encodeWith } from '@flotilla/protocol/internal';
import { encodeForMember, encodeValue } from './values/value-codec.js';
import { ARGUMENTS_LIMIT } from './values/value-limits.js';

/**
 * `outcomes` has those of the first calls of a batch; the caller sends the others again. `otherVersion` says that
 * the member lacks the query, or that commands run in that version. `bare` is the outcome of a
 * single call. `change` answers that question: its `outcome` is empty if the follower has it already. `delta`
 * answers it with what differs from the last outcome, if `seen` ended with `TAKES_DELTAS`.
 */
export type Reply =
  | { readonly kind: 'outcomes'; readonly outcomes: readonly Uint8Array[] }
  | { readonly kind: 'otherVersion'; readonly version: number }
  | { readonly kind: 'change'; readonly seen: string; readonly outcome: Uint8Array }
  | { readonly kind: 'delta'; readonly seen: string; readonly delta: Uint8Array }
  | { readonly kind: 'bare'; readonly outcome: Uint8Array };

/** A leader answers the question `change` after about this long, even if the result is the same (ms). */
export const LONG_POLL_MS = 15_000;

/** Ends the `seen` of a follower that can apply a `delta`. */
export const TAKES_DELTAS = ' d';

/** The first byte of an outcome is below it. */
const FIRST_REPLY_TAG = 16;
const REPLY = /* @__PURE__ */ union('kind of reply', {
  outcomes: [FIRST_REPLY_TAG, { outcomes: /* @__PURE__ */ list(/* @__PURE__ */ blob()) }],
  otherVersion: [FIRST_REPLY_TAG + 1, { version: varint }],
  change: [FIRST_REPLY_TAG + 2, { seen: /* @__PURE__ */ utf8(), outcome: /* @__PURE__ */ blob() }],
  delta: [FIRST_REPLY_TAG + 3, { seen: /* @__PURE__ */ utf8(), delta: /* @__PURE__ */ blob() }],
});
const NOT_A_REPLY = /* @__PURE__ */ malformed('a reply');

/** @throws {FlotillaError} InvalidArgument, LimitExceeded */
export function callOf(name: string, given: readonly unknown[]): Call {
  return { name, args: encodeForMember(given, 'arguments') };
}

/** Like `callOf`, for a timer, whose arguments the clients of all releases read. */
export function storedCallOf(name: string, given: readonly unknown[]): Call {
  return { name, args: encodeValue(given, 'arguments', ARGUMENTS_LIMIT) };
}

export function encodeReply(reply: Reply): Uint8Array {
  return reply.kind === 'bare' ? reply.outcome : encodeWith((writer) => REPLY.write(writer, reply), undefined);
}

/** @throws {FlotillaError} MalformedFrame */
export function decodeReply(bytes: Uint8Array): Reply {
  return (bytes[0] ?? 0) < FIRST_REPLY_TAG ? { kind: 'bare', outcome: bytes } : decode(REPLY, bytes, NOT_A_REPLY);
}

/** Asks the leader to remove the instance. No machine may have a command of this name. */
export const REMOVAL: Call = { name: 'then', args: /* @__PURE__ */ Uint8Array.of(0x80) };

/** The answer to an entry that was not applied. The session keeps it, so the caller can safely send a new command. */
export const STALE_REPLY: Reply = { kind: 'outcomes', outcomes: [] };

/** Sessions store this text and callers compare it. So it is a format, and must never change. */
const STALE = 'the command ran on a state that is not the present one';

/** Stands for `STALE_REPLY` in an entry without `repliesIfStale`. */
export function staleRun(): FlotillaError {
  return notReady(STALE, { message: `${STALE}; nothing was changed` });
}

export function isStaleRun(error: unknown): boolean {
  return isFlotillaError(error, 'NotReady') && error.details.reason === STALE;
}

/** The argument of the question `index`, from a caller that has the machine's code. */
export interface IndexAsker {
  /** The member that the caller is part of; 0 for none. */
  readonly node: number;
  /** The signature of its function's text. */
  readonly text: string;
  /** The version of its declared revision, if it has one. */
  readonly declared: string | undefined;
}

/** The answer to the question `index`. */
export interface IndexAnswer {
  /** The version of the index that the caller should read. Undefined while there is none. */
  readonly signature: string | undefined;
  /** What keeps the answering member from building it in the group that was asked. */
  readonly obstacle: string | undefined;
  /** Always set. A client of release 0.11 reads it. */
  readonly hasIndexVersions?: true;
  /** Whether the version may be complete in its side place, and not in the main one. */
  readonly hasSide?: boolean;
}

/** The answer to the question `migrate`, about one group. */
export interface MigrationAnswer {
  /** The instances that its leader has looked at so far, and those of them that it has stored anew. */
  readonly checked: number;
  readonly migrated: number;
  /** Empty while the leader is at work. Then these vShards have no old instance. */
  readonly finished: readonly number[];
  /** With `finished`: the tenants for which a migration has failed, and the message for the first. */
  readonly failures?: { readonly count: number; readonly first: string };
}
