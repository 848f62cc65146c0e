import type { FlotillaError } from '@flotilla/errors';
import type { ClientFrameWriter, CommandAnswer, Consistency, GroupRead } from '@flotilla/protocol/internal';
import type { Timer } from '@flotilla/runtime';
import { encodeSessionEnvelope, type SharedSessionName } from '@flotilla/wire/internal';
import type { LinkRequest, NodeLink } from '../connection/node-link.js';
import type { Resend } from '../data/resend.js';
import type { ClientSession } from '../session/client-session.js';

/** A request writes through a group's log, registers a session, or reads. */
export type RequestKind = 'write' | 'register' | 'read';

export type AnswerKind = CommandAnswer['answer']['kind'];
export type AnswerOf<K extends AnswerKind> = CommandAnswer['answer'] & { readonly kind: K };

/** Converts an answer to the caller's result. `node` is the one that answered. */
export type AnswerReader<K extends AnswerKind, T> = (
  answer: AnswerOf<K>,
  revision: number,
  group: number,
  node: number,
) => T;

/** Receives the outcome of a request on a link. */
export interface RequestOwner {
  answered(request: PendingRequest, body: Uint8Array): void;
  failed(request: PendingRequest, error: FlotillaError, sent: boolean): void;
  unanswered(request: PendingRequest): void;
}

/** A session for one write, which several clients may send. It is applied once, and all get its answer. */
export interface SharedSession extends SharedSessionName {
  readonly ttlMs: number;
  /** Another client may have sent the write already. */
  readonly isRepeat: boolean;
  /** From 1. A machine's command is sent as the next number if the session says that it was not applied. */
  readonly sequence?: number;
  /** Called before the request ends with a result or a refusal that the session keeps. */
  readonly answered?: () => void;
}

/** The server of a merged read, and the groups that it is asked for. */
export interface MergedRoute {
  readonly link: NodeLink;
  readonly groups: readonly GroupRead[];
  readonly mayRelay: boolean;
}

export interface RequestSpec {
  readonly kind: RequestKind;
  /** For messages: `put`, `get`, … */
  readonly operation: string;
  /** Encoded; empty for a registration. */
  readonly command: Uint8Array;
  /** The vShard whose group is asked, or GROUP_WIDE_VSHARD together with `group`. */
  readonly vshard: number;
  /** The group of a group-wide request; 0 for the owner of the vShard. */
  readonly group: number;
  /** That of the command. A named one may have left `group`. */
  readonly keyspace?: number | undefined;
  readonly consistency: Consistency;
  /** The node to try first, which served the previous page; 0 for any. */
  readonly near: number;
  /** See `Destination.splits`. */
  readonly splits?: number | undefined;
  /** See `Destination.waitMs`. */
  readonly waitMs?: number | undefined;
  /** See `Destination.runsCode`. */
  readonly runsCode?: 'leader' | 'anywhere' | undefined;
  /** See `Destination.hasSeveralCalls`. */
  readonly hasSeveralCalls?: boolean | undefined;
  /** See `Destination.merged`. */
  readonly merged?: MergedRoute | undefined;
  /** Replaces the client's own session. */
  readonly shared?: SharedSession | undefined;
  /** The kind of answer that `read` takes; undefined for a registration. */
  readonly expects?: AnswerKind;
  readonly read: (answer: never, revision: number, group: number, node: number) => unknown;
  /** By the runtime's clock, in ms. */
  readonly deadline: number;
  readonly timeoutMs: number;
  readonly signal?: AbortSignal | undefined;
  /** See `ON_UNKNOWN` in `CallOptions`. */
  readonly onUnknown?: ((resend: Resend) => void) | undefined;
  resolve(value: unknown): void;
  reject(error: FlotillaError): void;
}

/** The fields that all registrations of sessions share. */
export const REGISTRATION: Pick<RequestSpec, 'kind' | 'operation' | 'command' | 'consistency' | 'near' | 'read'> = {
  kind: 'register',
  operation: 'registering a session',
  command: new Uint8Array(0),
  consistency: 'linearizable',
  near: 0,
  read: () => undefined,
};

/** One request from the call to its outcome, over all attempts. */
export class PendingRequest implements LinkRequest {
  readonly spec: RequestSpec;
  readonly #owner: RequestOwner;
  linkId: number = 0;
  /** The link of the current attempt; undefined between attempts. */
  link: NodeLink | undefined = undefined;
  /** The group that the present or last attempt is for. */
  group = 0;
  /** The group to which the vShard was split off, if a refusal named one; else 0. */
  hint = 0;
  /** The node that the present or last attempt went to; 0 if unknown. */
  targetNode = 0;
  /** That node may forward the attempt. */
  mayRelay = false;
  /** The consistency of the current attempt. If a replica lacks the wanted revision, the read goes to the leader. */
  consistency: Consistency;
  /** Attempts begun. */
  attempts = 0;
  /** Consecutive failed attempts, for the backoff. */
  failures = 0;
  /** When the current attempt times out, by the runtime's clock. */
  attemptDeadline: number = Infinity;
  /** How long the current attempt may take once nothing hinders it, in ms. */
  attemptLimitMs = 0;
  /** The current attempt is late, and the client has asked for the map. */
  isLate = false;
  /** The leader that the current attempt is meant for, also through a relay; 0 if unknown. */
  meantLeader = 0;
  /** An earlier attempt may have been, or may yet be, applied. */
  uncertain = false;
  session: ClientSession<PendingRequest> | undefined = undefined;
  sequence = 0;
  lastError: FlotillaError | undefined = undefined;
  /** The node that refused the last attempt as not ready, or 0. */
  notReadyNode = 0;
  /** The timer of the next attempt. */
  retryTimer: Timer | undefined = undefined;
  /** Removes the listener from the caller's signal. */
  forgetSignal: (() => void) | undefined = undefined;
  settled = false;

  constructor(owner: RequestOwner, spec: RequestSpec) {
    this.#owner = owner;
    this.spec = spec;
    this.consistency = spec.consistency;
  }

  get bytes(): number {
    return this.spec.command.length;
  }

  get orderKey(): number | undefined {
    return this.spec.kind === 'read' ? undefined : this.spec.vshard;
  }

  get isUrgent(): boolean {
    return this.spec.expects === 'leaseKeepAlive';
  }

  get needsLeader(): boolean {
    return this.spec.kind !== 'read' || this.consistency === 'linearizable';
  }

  get isLongPoll(): boolean {
    return (this.spec.waitMs ?? 0) > 0;
  }

  /** Its present attempt was handed to a connection. */
  get isSent(): boolean {
    return this.link !== undefined && this.linkId !== 0;
  }

  /** Appends the request, with its session's current acknowledgement. */
  write(writer: ClientFrameWriter, id: number): void {
    // An address may lead to another node than the one that was meant.
    const nodeId = this.link?.nodeId ?? 0;
    if (nodeId !== 0) this.targetNode = nodeId;
    const { kind, merged, command } = this.spec;
    if (merged !== undefined) writer.mergedRead(id, merged.groups, this.consistency, command);
    else if (kind === 'read') writer.read(id, this.group, this.consistency, command);
    else writer.propose(id, this.group, envelopeOf(this));
  }

  answered(body: Uint8Array): void {
    this.#owner.answered(this, body);
  }

  lost(error: FlotillaError, sent: boolean): void {
    this.#owner.failed(this, error, sent);
  }

  unanswered(): void {
    this.#owner.unanswered(this);
  }
}

function envelopeOf({ spec, session, sequence }: PendingRequest): Uint8Array {
  const { command, vshard } = spec;
  if (session === undefined) return encodeSessionEnvelope({ kind: 'bare', command });
  return spec.kind === 'register' ? session.registration() : session.command(sequence, vshard, command);
}
