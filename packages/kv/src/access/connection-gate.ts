import { type FlotillaError, isFlotillaError } from '@flotilla/errors';
import { notReady, toFlotillaError, unauthorized } from '@flotilla/errors/internal';
import type { Runtime, Timer } from '@flotilla/runtime';
import type { RemoteIdentity } from '@flotilla/transport';
import { certificateRole } from '@flotilla/transport/internal';
import { decodeSessionEnvelope, encodeSessionEnvelope } from '@flotilla/wire';
import type { ProposeMessage, ReadMessage, WatchMessage } from '../protocol/client-frame.js';
import { decodeCommand, encodeCommand } from '../protocol/command-codec.js';
import { DIRECTORY_KEYSPACE, isNamedKeyspace } from '../protocol/keyspace.js';
import type { Command } from '../protocol/operation.js';
import { keyspaceDropped } from '../store/named-keyspaces.js';
import { type AccessRequest, asOwner, authorize } from './authorize.js';
import type { EndpointAccess } from './endpoint-access.js';
import type { Rights, VerifiedToken } from './rights.js';
import type { SubjectMeter } from './subject-meter.js';
import { claimSessions, sessionPrefixOf } from './subject-sessions.js';

/** A client without a certificate must present a token within this time, in ms. */
const ANONYMOUS_MS = 5_000;
/** Interval between two looks at the revocations, in ms. */
const CHECK_MS = 250;

/** A read that the gate has decoded is not decoded again. */
export type GatedRead = ReadMessage & { readonly decoded?: Command };
type Gated = ProposeMessage | GatedRead | WatchMessage;

/** The connection behind a gate. */
export interface GatedConnection {
  /** The token was renewed, perhaps with fewer grants. */
  rightsChanged(): void;
  /** The client has no rights any more. */
  shutOut(): void;
}

/** The subject of a connection, and what the connection has open in its name. */
interface Subject {
  token: VerifiedToken;
  readonly meter: SubjectMeter;
  readonly sessionPrefix: Uint8Array;
  readonly open: Record<'watches' | 'requestsInFlight', Set<number>>;
}

/** Stands between one connection and the endpoint: knows its rights, checks its requests, and ends it with its token. */
export class ConnectionGate {
  /** The certificate of the connection, if it has one. */
  readonly tls: RemoteIdentity['tls'];
  readonly #access: EndpointAccess;
  readonly #runtime: Runtime;
  readonly #address: string;
  readonly #connection: GatedConnection;
  #rights: Rights;
  #subject: Subject | undefined;
  #timer: Timer | undefined;
  #isVerifying = false;
  #isClosed = false;
  /** The next lookup of the token's named keyspaces, until it begins; and the last one. */
  #nextLookup: Promise<unknown> | undefined;
  #lastLookup: Promise<unknown> = Promise.resolve();

  constructor(access: EndpointAccess, runtime: Runtime, remote: RemoteIdentity, connection: GatedConnection) {
    this.tls = remote.tls;
    this.#access = access;
    this.#runtime = runtime;
    this.#address = remote.address;
    this.#connection = connection;
    this.#rights = { role: remote.anonymous === true ? 'anonymous' : certificateRole(remote.tls?.names ?? []) };
    if (remote.anonymous !== true) return;
    this.#timer = runtime.setTimer(ANONYMOUS_MS, () => this.#shutOut(unauthorized('no token was presented')));
  }

  /**
   * From now on the connection has the rights of this token and no others. Resolves to the time that it has left, in ms.
   * A refused token ends the connection.
   */
  async present(text: string): Promise<number> {
    // A verification costs more than a request, so a connection gets one at a time.
    if (this.#isVerifying) throw this.#shutOut(unauthorized('a token was presented before the last one was answered'));
    this.#isVerifying = true;
    try {
      return this.#adopt(await this.#access.verify(text));
    } catch (error) {
      const isTransient = this.#subject !== undefined && isFlotillaError(error, 'NotReady');
      throw isTransient ? error : this.#shutOut(toFlotillaError(error));
    } finally {
      this.#isVerifying = false;
    }
  }

  #adopt(token: VerifiedToken): number {
    if (this.#isClosed) return 0;
    if (this.#subject === undefined) {
      const meter = this.#access.subjects.of(token);
      meter.open(token.limits, 'connections');
      const open = { watches: new Set<number>(), requestsInFlight: new Set<number>() };
      this.#subject = { token, meter, sessionPrefix: sessionPrefixOf(token), open };
    }
    if (this.#subject.token.owner !== token.owner)
      throw unauthorized('the new token has another subject; connect again');
    this.#subject.meter.read(token.limits);
    this.#subject.token = token;
    this.#rights = { role: 'token', owner: token.owner, grants: token.grants, nameOf: this.#access.nameOf };
    this.#connection.rightsChanged();
    this.#watchToken(token);
    return token.expiresAtMs - this.#runtime.wallClock();
  }

  #watchToken(token: VerifiedToken): void {
    this.#timer?.cancel();
    const leftMs = token.expiresAtMs - this.#runtime.wallClock();
    const end = leftMs > 0 ? this.#access.tokens?.revocation(token) : unauthorized('the token has expired');
    if (end !== undefined) this.#shutOut(end);
    else this.#timer = this.#runtime.setTimer(Math.min(leftMs, CHECK_MS), () => this.#watchToken(token));
  }

  #shutOut(error: FlotillaError): FlotillaError {
    if (this.#isClosed) return error;
    this.#refused(error);
    this.close();
    this.#connection.shutOut();
    return error;
  }

  get isAdmin(): boolean {
    return this.#rights.role === 'admin';
  }

  /** Stands for the subject of the token; undefined without one. */
  get owner(): string | undefined {
    return this.#subject?.token.owner;
  }

  /** Checks a request of the request lane, which counts as a read. @throws {FlotillaError} as `authorize`, or Overloaded */
  checkLane(request: AccessRequest): void {
    try {
      authorize(this.#rights, request);
      this.#countRead();
    } catch (error) {
      throw this.#refused(error);
    }
  }

  /** Why an open watch must end; undefined if it may go on. */
  refusalOf(watch: WatchMessage): FlotillaError | undefined {
    // The client opens it again, and then the name is looked up.
    if (this.#isUnknown(watch.keyspace)) return notReady('the name of the keyspace is not known');
    try {
      authorize(this.#rights, watch);
      return undefined;
    } catch (error) {
      return toFlotillaError(this.#refused(error));
    }
  }

  /**
   * Calls `serve` or `refuse`: at once, unless the name of the message's keyspace must be looked up first. In both cases,
   * call `ended` when the request or watch is over.
   */
  admit<M extends Gated>(
    message: M,
    serve: (message: M) => unknown,
    refuse: (id: number, error: unknown) => unknown,
  ): void {
    if (this.#rights.role === 'admin') return void serve(message);
    let checked: M | Promise<M>;
    try {
      this.#count(message);
      checked = this.#checked(message, true) as M | Promise<M>;
    } catch (error) {
      return void refuse(message.id, this.#refused(error));
    }
    if (checked instanceof Promise)
      void checked.then(serve, (error: unknown) => refuse(message.id, this.#refused(error)));
    else serve(checked);
  }

  #count({ kind, id }: Gated): void {
    if (this.#subject === undefined) return;
    const { meter, token, open } = this.#subject;
    const count = kind === 'watch' ? 'watches' : 'requestsInFlight';
    // Otherwise any number of requests could share one id, and count as one.
    if (open[count].has(id)) throw this.#shutOut(unauthorized(`the id ${id} is in use`));
    meter.open(token.limits, count);
    open[count].add(id);
  }

  #countRead(operation?: Command['operation']): void {
    this.#subject?.meter.read(this.#subject.token.limits, operation);
  }

  ended(count: keyof Subject['open'], id: number): void {
    if (this.#subject?.open[count].delete(id) === true) this.#subject.meter.close(count);
  }

  #checked(message: Gated, mayLookUp: boolean): Gated | Promise<Gated> {
    if (message.kind === 'watch') {
      if (this.#isUnknown(message.keyspace)) return this.#afterLookup(message, message.keyspace, mayLookUp);
      this.#countRead();
      authorize(this.#rights, message);
      return message;
    }
    if (message.kind === 'read') {
      const command = decodeCommand(message.command);
      if (this.#isUnknown(command.keyspace)) return this.#afterLookup(message, command.keyspace, mayLookUp);
      this.#countRead(command.operation);
      const owned = this.#authorized(command);
      if (owned !== undefined) return { ...message, command: owned };
      const { kind, id, group, consistency } = message;
      return { kind, id, group, consistency, command: message.command, decoded: command };
    }
    const envelope = decodeSessionEnvelope(message.envelope);
    const command = 'command' in envelope ? decodeCommand(envelope.command) : undefined;
    if (command === undefined) authorize(this.#rights, { kind: 'session' });
    else if (this.#isUnknown(command.keyspace)) return this.#afterLookup(message, command.keyspace, mayLookUp);
    const owned = command && this.#authorized(command);
    if (this.#subject === undefined) return message;
    const { meter, token, sessionPrefix } = this.#subject;
    meter.write(token.limits, message.envelope.length, command?.operation);
    claimSessions(envelope, sessionPrefix);
    if (owned === undefined || !('command' in envelope)) return message;
    return { ...message, envelope: encodeSessionEnvelope({ ...envelope, command: owned }) };
  }

  /** Returns the bytes of the command if it had to be changed. */
  #authorized(command: Command): Uint8Array | undefined {
    authorize(this.#rights, { kind: 'command', command });
    const owned = this.#rights.role === 'token' ? asOwner(this.#rights, command) : command;
    return owned === command ? undefined : encodeCommand(owned);
  }

  #isUnknown(keyspace: number): boolean {
    if (this.#rights.role !== 'token' || !isNamedKeyspace(keyspace) || keyspace === DIRECTORY_KEYSPACE) return false;
    return this.#access.nameOf(keyspace) === undefined;
  }

  /** The client may have got the id from another server. If no granted name has it, the client must ask again. */
  async #afterLookup(message: Gated, keyspace: number, mayLookUp: boolean): Promise<Gated> {
    if (!mayLookUp) throw keyspaceDropped(keyspace);
    this.#countRead();
    const lookUp = (): Promise<unknown> => {
      this.#nextLookup = undefined;
      const names = new Set(this.#subject?.token.grants.map((grant) => grant.keyspace));
      return Promise.all([...names].map(async (name) => typeof name === 'string' && this.#access.resolve(name, false)));
    };
    await (this.#nextLookup ??= this.#lastLookup = this.#lastLookup.then(lookUp, lookUp));
    return this.#checked(message, false);
  }

  #refused(error: unknown): unknown {
    if (!this.#isClosed) this.#access.refused(error, this.#address, this.#subject?.token.subject);
    return error;
  }

  /** Gives back all that the connection has open. It has no rights afterwards. */
  close(): void {
    this.#isClosed = true;
    this.#rights = { role: 'anonymous' };
    this.#timer?.cancel();
    if (this.#subject === undefined) return;
    const { meter, open } = this.#subject;
    meter.close('connections');
    meter.close('watches', open.watches.size);
    meter.close('requestsInFlight', open.requestsInFlight.size);
    this.#subject = undefined;
  }
}
