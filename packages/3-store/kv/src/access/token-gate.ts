import { type ErrorCode, type FlotillaError, tokenExpired } from '@flotilla/errors/internal';
import {
  ANY_VERSION,
  type Batch,
  type CallOperation,
  type Command,
  decodeBatch,
  DIRECTORY_KEYSPACE,
  encodeBatch,
  isNamedKeyspace,
  namedKeyspace,
  type QueryOperation,
  type TokenRights,
  type VerifiedToken,
} from '@flotilla/protocol/internal';
import { putsHolds } from '../quota/hold-use.js';
import { type AccessRequest, asOwner, authorize } from './authorize.js';
import type { EndpointAccess } from './endpoint-access.js';
import { keyGrantsOf } from './granted-keys.js';
import { InstanceRights } from './machine-rights.js';
import {
  type ByteRate,
  type Charge,
  checkRequestBytes,
  type Count,
  type Overhead,
  type SubjectMeter,
} from './subject-meter.js';

/** With these, a request is turned away before any work is done for it. */
const NOT_STARTED: ReadonlySet<ErrorCode> = new Set(['NotLeader', 'NotReady', 'ProposalDropped', 'ConnectionClosed']);

/**
 * Checks and meters all that is done with one token, over a connection or over HTTP. Its methods throw PermissionDenied
 * for what the token does not grant, and Overloaded or LimitExceeded beyond the limits of its subject.
 */
export class TokenGate {
  readonly text: string;
  readonly token: VerifiedToken;
  /** What the last read or write was charged. */
  lastCharge: Charge | undefined;
  readonly #access: EndpointAccess;
  readonly #rights: TokenRights;
  /** The lookup of names that began last, and the one that waits for it. */
  #runningLookup: Promise<unknown> | undefined;
  #nextLookup: Promise<unknown> | undefined;

  /** @param token What `text` was verified to say */
  constructor(access: EndpointAccess, text: string, token: VerifiedToken) {
    this.token = token;
    this.#access = access;
    this.text = text;
    this.#rights = { role: 'token', owner: token.owner, grants: token.grants, nameOf: (id) => access.names.get(id) };
  }

  /** Not kept in a field, since the meter of an idle subject is replaced. */
  get meter(): SubjectMeter {
    return this.#access.subjects.of(this.token);
  }

  authorize(request: AccessRequest): void {
    authorize(this.#rights, request);
  }

  /** Checks an operation in a keyspace that may not exist yet. */
  authorizeIn(keyspace: string | number, operation: Command['operation']): void {
    if (typeof keyspace === 'number') return this.authorize({ kind: 'command', command: { keyspace, operation } });
    const rights = { ...this.#rights, nameOf: () => keyspace };
    // The operation comes first, since its refusal names the narrower grant.
    authorize(rights, { kind: 'command', command: { keyspace: namedKeyspace(1, 1), operation } });
    this.authorize({ kind: 'keyspace', name: keyspace });
  }

  /** Checks a request that is no command. */
  admit(request: AccessRequest): void {
    if (request.kind === 'watch') this.chargeRead();
    else this.chargeOverhead('lookupsPerSecond');
    this.authorize(request);
  }

  /** Checks a command, and returns the one to send in the subject's name. @param writtenBytes Undefined for a read */
  admitCommand<C extends Command>(command: C, writtenBytes: number | undefined): C {
    const { keyspace, operation } = command;
    if (operation.kind === 'call') return { ...command, operation: this.#admitCalls(keyspace, operation) };
    if (operation.kind === 'query') return { ...command, operation: this.#admitQuery(keyspace, operation) };
    if (writtenBytes === undefined) this.chargeRead(operation);
    // In the log, a range has the rules of a transaction.
    if (writtenBytes !== undefined && operation.kind === 'range') {
      this.authorizeIn(keyspace, { kind: 'txn', compares: [], success: [operation], failure: [] });
    }
    this.authorize({ kind: 'command', command });
    if (writtenBytes !== undefined)
      this.chargeWrite(writtenBytes, operation, putsHolds(command) ? 'holdBytes' : 'writeBytesPerHour');
    return asOwner(this.#rights, command);
  }

  /**
   * Each command of a machine counts as a write. A batch is cut before the first one that is refused, which its sender
   * then sends again. So a refusal always concerns the first call.
   */
  #admitCalls(keyspace: number, operation: CallOperation): CallOperation {
    const { calls, question } = decodeBatch(operation.body);
    // This refuses an operator's order. Below, it would lose its question, and become a command of the same name.
    if (question === 'work' || question === 'tenant')
      this.authorize({ kind: 'command', command: { keyspace, operation } });
    const rights = InstanceRights.of(this.#rights, keyspace, operation.key);
    const refusedAt = calls.findIndex(({ name }) => rights?.mayCall('call', name) !== true);
    const granted = refusedAt < 0 ? calls : calls.slice(0, Math.max(1, refusedAt));
    // A trial must stay one. Its name may be a query's, which as a command would be answered with a refusal.
    const trial = question === 'kind' ? question : undefined;
    const checked = this.#checkedAsSubject(keyspace, operation, { calls: granted, question: trial });
    const paid = this.#chargeCalls(operation, granted);
    return paid === granted.length
      ? checked
      : this.#checkedAsSubject(keyspace, operation, { calls: granted.slice(0, paid), question: trial });
  }

  /** Returns for how many of the first calls the limits suffice, which is at least one. */
  #chargeCalls(operation: CallOperation, calls: Batch['calls']): number {
    const total = { writesPerSecond: 0, writeBytesPerHour: 0 };
    try {
      for (const { args } of calls) {
        this.chargeWrite(operation.key.length + args.length, operation);
        total.writesPerSecond++;
        total.writeBytesPerHour += this.lastCharge?.writeBytesPerHour ?? 0;
      }
    } catch (error) {
      if (total.writesPerSecond === 0) throw error;
    }
    this.lastCharge = total;
    return total.writesPerSecond;
  }

  #admitQuery(keyspace: number, operation: QueryOperation): QueryOperation {
    this.chargeRead(operation);
    checkRequestBytes(this.token.limits, operation.body.length);
    return this.#checkedAsSubject(keyspace, operation, decodeBatch(operation.body));
  }

  /** A visitor chooses neither the caller nor the version, whose functions might check less than the present ones. */
  #checkedAsSubject<O extends CallOperation | QueryOperation>(
    keyspace: number,
    sent: O,
    { calls, question, seen, within }: Pick<Batch, 'calls' | 'question' | 'seen' | 'within'>,
  ): O {
    const operation = {
      ...sent,
      body: encodeBatch({ version: ANY_VERSION, question, seen, within, caller: this.token.subject, calls }),
    };
    this.authorize({ kind: 'command', command: { keyspace, operation } });
    return operation;
  }

  chargeRead(operation?: Command['operation']): void {
    this.lastCharge = this.meter.read(this.token.limits, operation);
  }

  chargeWrite(bytes: number, operation: Command['operation'], rate?: ByteRate): void {
    this.lastCharge = this.meter.write(this.token.limits, bytes, operation, rate);
  }

  chargeOverhead(rate: Overhead, bytes?: number): void {
    this.meter.overhead(this.token.limits, rate, bytes);
  }

  /**
   * The next attempt of a request pays again. So one that stored nothing gets its bytes back, and one that never
   * started all.
   */
  refund(charge: Charge | undefined, { code, outcome }: FlotillaError): void {
    if (charge === undefined || outcome === 'unknown') return;
    const { writeBytesPerHour = 0, holdBytes = 0 } = charge;
    this.meter.refund(this.token.limits, NOT_STARTED.has(code) ? charge : { writeBytesPerHour, holdBytes });
  }

  /** Counts something that is open, until the result is called. */
  open(count: Count): () => void {
    const { meter } = this;
    meter.open(this.token.limits, count);
    return () => meter.close(count);
  }

  /** Commands name a keyspace by its id, and grants by its name. The id may be from another server. */
  lacksName(keyspace: number): boolean {
    return isNamedKeyspace(keyspace) && keyspace !== DIRECTORY_KEYSPACE && this.#rights.nameOf(keyspace) === undefined;
  }

  learnName(keyspace: number, name: string): void {
    if (this.lacksName(keyspace)) this.#access.names.set(keyspace, name);
  }

  /**
   * Looks up the ids of all keyspaces that the token names. A lookup that is running may have missed a new keyspace, so
   * all who ask meanwhile share the next one.
   */
  lookUpNames(): Promise<unknown> {
    const lookUp = (): Promise<unknown> => {
      this.#nextLookup = undefined;
      const names = keyGrantsOf(this.#rights)
        .map(({ keyspace }) => keyspace)
        .filter((name) => typeof name === 'string');
      return (this.#runningLookup = Promise.all([...new Set(names)].map((name) => this.#access.resolve(name, false))));
    };
    return (this.#nextLookup ??= Promise.allSettled([this.#runningLookup]).then(lookUp));
  }

  /** Rejects once the token has expired or is revoked. */
  async recheck(): Promise<void> {
    const { runtime, tokens } = this.#access;
    if (this.token.expiresAtMs <= runtime.wallClock()) throw tokenExpired();
    if (tokens.revocation === undefined) await tokens.verify(this.text);
    const revocation = tokens.revocation?.(this.token);
    if (revocation !== undefined) throw revocation;
  }

  /** Calls `ended` when the token expires or is revoked, unless the result is called first. */
  onEnd(ended: (reason: FlotillaError) => void): () => void {
    return this.#access.tokensInUse.add(this.text, this.token, ended);
  }
}
