import {
  blob,
  ByteReader,
  ByteWriter,
  type Codec,
  concat,
  encode,
  MalformedBytes,
  struct,
  varint,
} from '@flotilla/bytes/internal';
import {
  decodeError,
  encodeError,
  FlotillaError,
  incompatibleVersion,
  malformedFrame,
  timedOut,
  toFlotillaError,
  unauthorized,
  unexpectedResponse,
  withOutcome,
} from '@flotilla/errors/internal';
import { type Runtime, withDeadline } from '@flotilla/runtime';
import type { RemoteIdentity } from '@flotilla/transport';
import type { Hello } from '@flotilla/wire';
import { HeldResponses, WHOLE_BYTES_MAX } from './held-responses.js';
import type { EpochMark, PeerEvent } from './peer-network.js';

/** Numbers of the kinds of request between nodes, on the wire: stable, and never reused, also where a row has gone. */
export const RequestId = {
  Join: 1,
  MetadataPropose: 2,
  MetadataPull: 3,
  LeaderAnnouncement: 4,
  ChangeMembership: 5,
  OpenReplica: 6,
  Transfer: 7,
  MemberCommand: 8,
  ForwardMetadataPropose: 9,
  ForwardMemberCommand: 10,
  ForwardJoin: 11,
  ForwardedJoin: 12,
  ProposeToGroup: 13,
  QuotaReport: 14,
  NodeLoad: 15,
  Rebalance: 16,
  ForwardRebalance: 17,
  CatchUp: 18,
  ReplicaSurvey: 19,
  VshardSizes: 21,
  ExchangeRosters: 24,
  ChangeMembers: 25,
  CallGroup: 26,
  QueryGroup: 27,
  ChangeAccess: 28,
  ForwardChangeAccess: 29,
  LearnMetadata: 30,
  ListReplicas: 31,
  WallClock: 35,
  AllMachines: 40,
  FetchMessages: 42,
  OfferMessages: 44,
  AttemptStatus: 45,
  RecordAttempt: 46,
  EffectSlots: 47,
  MachineIndexes: 48,
  SessionGenerations: 54,
  SnapshotForRebuild: 60,
  FullNodeLoad: 66,
  BackupCheck: 70,
  BackupPause: 71,
  BackupConfirm: 72,
  BackupKeep: 73,
  KeyspaceSizes: 80,
  KeyspaceRates: 81,
  // 90 to 92 are retired.
  IndexVersions: 100,
  IndexExamples: 101,
  IndexValues: 102,
  TenantCode: 110,
  TenantCopy: 111,
  TenantFreeSpace: 112,
  TenantDecline: 113,
  TenantForwardedCopy: 114,
  TenantRelease: 115,
  TenantReleaseAccepted: 116,
  TenantSnapshotBase: 117,
  KeepFiles: 118,
  BackupKeepFiles: 119,
  EraseHistory: 120,
  EraseFiles: 121,
  EraseQuota: 122,
  TenantKeptPages: 123,
  TenantRollout: 124,
  QueryLeader: 125,
  NextPiece: 126,
  ReadRecord: 130,
  ReserveStates: 131,
  PauseStates: 132,
  ConfirmStates: 133,
  KeepStates: 134,
  ListState: 135,
  ReadState: 136,
  QueryPage: 140,
  CopyForSplit: 150,
} as const;

export interface RequestSender {
  /** 0: a node that is not a member yet, and may only ask to join. */
  readonly node: number;
  readonly hello: Hello;
  readonly remote: RemoteIdentity;
}

/** One kind of request between nodes: its stable number on the wire, and the codecs of its question and answer. */
export interface RequestKind<Q, A> {
  /** 1 to 255; a retired one is not used again. */
  readonly id: number;
  /** The name in errors and events. */
  readonly name: string;
  /** Set if the request is refused when its cluster epoch is below the receiver's. For commands outside Raft. */
  readonly fenced?: true;
  /** Set if a node that is not a member may send it. */
  readonly open?: true;
  readonly question: Codec<Q>;
  readonly answer: Codec<A>;
}

/** Answers one kind of request. A rejection travels as a typed error. */
export type RequestHandler<Q, A> = (question: Q, from: RequestSender, signal: AbortSignal) => Promise<A>;

/** Sends an encoded request to one peer, and resolves to its response. */
export type SendRequest = (body: Uint8Array, signal: AbortSignal) => Promise<Uint8Array>;

interface PeerRequestsOptions {
  readonly runtime: Runtime;
  readonly epoch: EpochMark;
  readonly send: (node: number, body: Uint8Array, signal: AbortSignal) => Promise<Uint8Array>;
  readonly onEvent?: (event: PeerEvent) => void;
}

/** Options for `call` and `ask`. */
export interface CallOptions {
  readonly timeoutMs: number;
  readonly signal?: AbortSignal | undefined;
  /** The group that the call is about, for the event of a failure (default 0). */
  readonly group?: number;
}

const VERSION = 1;
const OK = 0;
const FAILED = 1;
/** The response is large, and this one only names it. */
const HELD = 2;
const ANSWER_BYTES_MIN = 2;
/** The largest response that an asker fetches, in bytes. */
const RESPONSE_BYTES_MAX = 256 * 1_048_576;

const HELD_RESPONSE = struct({ id: varint, bytes: varint });
const NEXT_PIECE: RequestKind<number, Uint8Array> = {
  id: RequestId.NextPiece,
  name: 'next piece of an answer',
  question: varint,
  answer: blob(),
};

/**
 * Typed requests between nodes. A request has a version, its kind, the sender's cluster epoch and a body. A response
 * has a version, a status, and the answer or a typed error. Unknown kinds and malformed bodies get a typed error too.
 */
export class PeerRequests {
  readonly #options: PeerRequestsOptions;
  readonly #handlers = new Map<
    number,
    (reader: ByteReader, epoch: number, from: RequestSender, signal: AbortSignal) => Promise<Uint8Array>
  >();

  readonly #held: HeldResponses;

  constructor(options: PeerRequestsOptions) {
    this.#options = options;
    this.#held = new HeldResponses(options.runtime);
    this.handle(NEXT_PIECE, async (id) => this.#held.next(id));
  }

  /** Answers requests of a kind from now on. */
  handle<Q, A>(kind: RequestKind<Q, A>, handler: RequestHandler<Q, A>): void {
    this.#handlers.set(kind.id, async (reader, epoch, from, signal) => {
      if (from.node === 0 && kind.open !== true) throw notMember(from.remote.address, kind.name);
      if (kind.fenced === true) this.#fence(epoch);
      const question = kind.question.read(reader);
      reader.end();
      const answer = await handler(question, from, signal);
      const writer = new ByteWriter(64);
      writer.u8(VERSION);
      writer.u8(OK);
      kind.answer.write(writer, answer);
      const response = writer.take();
      if (response.length <= WHOLE_BYTES_MAX) return response;
      const held = { id: this.#held.hold(response), bytes: response.length };
      return concat([Uint8Array.of(VERSION, HELD), encode(HELD_RESPONSE, held)]);
    });
  }

  /**
   * Asks a member. Rejects with the other side's typed error, Unreachable, ConnectionClosed, Timeout, Aborted, or
   * UnexpectedResponse.
   */
  async call<Q, A>(node: number, kind: RequestKind<Q, A>, question: Q, options: CallOptions): Promise<A> {
    const send: SendRequest = (body, signal) => this.#options.send(node, body, signal);
    try {
      return await this.ask(send, `node ${node}`, kind, question, options);
    } catch (error) {
      const text = toFlotillaError(error).message;
      this.#options.onEvent?.({ name: 'rpc.failed', group: options.group ?? 0, peer: node, error: text });
      throw error;
    }
  }

  /** Sends a request over any connection. `name` identifies the peer in errors. */
  async ask<Q, A>(
    send: SendRequest,
    name: string,
    kind: RequestKind<Q, A>,
    question: Q,
    options: CallOptions,
  ): Promise<A> {
    const writer = new ByteWriter(64);
    writer.u8(VERSION);
    writer.u8(kind.id);
    writer.varint(this.#options.epoch.current());
    kind.question.write(writer, question);
    const ms = options.timeoutMs;
    const expired = (): Error =>
      timedOut(kind.name, ms, { message: `${name} did not answer '${kind.name}' within ${ms} ms` });
    const bytes = await withDeadline(this.#options.runtime, { ms, signal: options.signal, expired }, (signal) =>
      send(writer.take(), signal),
    );
    if (bytes[1] !== HELD) return readAnswer(bytes, name, kind);
    const held = readBody(bytes, name, { name: kind.name, answer: HELD_RESPONSE });
    if (held.bytes > RESPONSE_BYTES_MAX) throw unexpected(name, kind.name, `${held.bytes} bytes`);
    const whole = new ByteWriter(held.bytes);
    while (whole.length < held.bytes) {
      // The request has been carried out, whatever keeps its answer away.
      const piece = await this.ask(send, name, NEXT_PIECE, held.id, options).catch((error: unknown) => {
        throw withOutcome(toFlotillaError(error), 'unknown');
      });
      if (piece.length === 0) throw unexpected(name, kind.name, 'an empty piece');
      whole.raw(piece);
    }
    return readAnswer(whole.take(), name, kind);
  }

  /** Answers a request that arrived. Never rejects. */
  async serve(from: RequestSender, body: Uint8Array, signal: AbortSignal): Promise<Uint8Array> {
    try {
      const reader = new ByteReader(body);
      const version = reader.u8();
      if (version !== VERSION) throw incompatible(version);
      const kind = reader.u8();
      const epoch = reader.varint();
      const handler = this.#handlers.get(kind);
      if (handler === undefined) throw malformedFrame(`a request of unknown kind ${kind}`);
      return await handler(reader, epoch, from, signal);
    } catch (error) {
      const encoded = encodeError(error instanceof MalformedBytes ? malformedFrame(error.message) : error);
      return concat([Uint8Array.of(VERSION, FAILED), encoded]);
    }
  }

  #fence(epoch: number): void {
    const current = this.#options.epoch.current();
    if (epoch < current) {
      throw new FlotillaError('StaleEpoch', {
        message: `the command carries cluster epoch ${epoch}, this node has seen ${current}: its sender no longer leads group 0`,
        details: { current, received: epoch },
      });
    }
    this.#options.epoch.observe(epoch);
  }
}

function readAnswer<Q, A>(bytes: Uint8Array, name: string, kind: RequestKind<Q, A>): A {
  const status = bytes[1];
  if (bytes.length < ANSWER_BYTES_MIN || bytes[0] !== VERSION || (status !== OK && status !== FAILED)) {
    throw unexpected(name, kind.name, `an invalid answer of ${bytes.length} bytes`);
  }
  if (status === FAILED) throw decodeError(bytes.subarray(ANSWER_BYTES_MIN));
  return readBody(bytes, name, kind);
}

function readBody<A>(bytes: Uint8Array, name: string, kind: Pick<RequestKind<never, A>, 'name' | 'answer'>): A {
  try {
    const reader = new ByteReader(bytes, ANSWER_BYTES_MIN);
    const answer = kind.answer.read(reader);
    reader.end();
    return answer;
  } catch (error) {
    throw unexpected(name, kind.name, error instanceof Error ? error.message : 'unreadable', error);
  }
}

function unexpected(name: string, kind: string, reason: string, cause?: unknown): FlotillaError {
  return unexpectedResponse(name, `${name} answered '${kind}' with ${reason}`, { cause });
}

function incompatible(version: number): FlotillaError {
  return incompatibleVersion(
    String(VERSION),
    String(version),
    `a request of format version ${version}, this build reads ${VERSION}. Upgrade the older side`,
  );
}

function notMember(address: string, kind: string): FlotillaError {
  return unauthorized(`${address} is not a member of the cluster and must not ask '${kind}'`);
}
