import { type FlotillaError, isFlotillaError } from '@flotilla/errors';
import { notReady, toFlotillaError, unauthorized } from '@flotilla/errors/internal';
import {
  type Command,
  decodeBatch,
  decodeCommand,
  encodeCommand,
  type ProposeMessage,
  type ReadMessage,
  refusalOf,
  type Rights,
  spansMachines,
  type WatchMessage,
} from '@flotilla/protocol/internal';
import { certificateRole, type RemoteIdentity } from '@flotilla/transport/internal';
import { decodeSessionEnvelope, encodeSessionEnvelope } from '@flotilla/wire/internal';
import { keyspaceDropped } from '../store/named-keyspaces.js';
import { type AccessRequest, authorize, isAllowed } from './authorize.js';
import type { EndpointAccess } from './endpoint-access.js';
import { keyspacesOfPermits, revokesPermit } from './permit-rights.js';
import { RequestGate } from './request-gate.js';
import type { Charge, Count, SubjectMeter } from './subject-meter.js';
import { claimSessions, sessionPrefixOf } from './subject-sessions.js';
import { TokenGate } from './token-gate.js';

/** A client without a role must present a token within this time, in ms. */
const ANONYMOUS_MS = 5_000;

/** A read that the gate has decoded is not decoded again. */
export type GatedRead = ReadMessage & { readonly decoded?: Command | undefined; readonly isLongPoll?: boolean };
type Gated = ProposeMessage | GatedRead | WatchMessage;

/** The connection behind a gate. */
export interface GatedConnection {
  /** Counts the connection, unless it is counted. Returns the refusal if the server has no room for it. */
  takeRoom(): FlotillaError | undefined;
  /** The token was renewed, perhaps with fewer grants. */
  rightsChanged(): void;
  /** The client has no rights any more. */
  shutOut(): void;
}

/** The subject whose token a connection has presented. */
interface Subject {
  /** That of its newest token. */
  gate: TokenGate;
  readonly sessionPrefix: Uint8Array;
  /** Ends the count of the connection. */
  readonly disconnect: () => void;
  /** The meter stays the same while it counts the connection. */
  readonly meter: SubjectMeter;
  /** What each watch and request counts as, by its id. */
  readonly open: Record<'watches' | 'requestsInFlight', Map<number, Count>>;
  /** What each request in flight was charged, by its id. */
  readonly charges: Map<number, Charge | undefined>;
}

/**
 * Decodes the requests of one connection, and has them checked: by the role of its certificate, or by the gate of its
 * token. The connection ends with that token.
 */
export class ConnectionGate {
  /** The certificate of the connection, if it has one. */
  readonly tls: RemoteIdentity['tls'];
  readonly #access: EndpointAccess;
  readonly #address: string;
  readonly #connection: GatedConnection;
  /** The rights while there is no subject. */
  #rights: Rights;
  #subject: Subject | undefined;
  /** Stops waiting for the first token, or for the end of the present one. */
  #stopWaiting: (() => void) | undefined;
  /** The token of the hello, until the client presents it. */
  #ahead: { readonly text: string; readonly adopted: Promise<void> } | undefined;
  #isVerifying = false;
  #isClosed = false;

  constructor(access: EndpointAccess, remote: RemoteIdentity, connection: GatedConnection) {
    this.tls = remote.tls;
    this.#access = access;
    this.#address = remote.address;
    this.#connection = connection;
    this.#rights = rightsBeforeToken(remote);
    if (this.#rights.role !== 'anonymous') return;
    const timer = access.runtime.setTimer(ANONYMOUS_MS, () => this.#shutOut(unauthorized('no token was presented')));
    this.#stopWaiting = () => timer.cancel();
  }

  /** Saves a round trip. A refusal waits for the client's `present`, since only the reply to that can say why. */
  presentAhead(text: string): void {
    this.#ahead = { text, adopted: this.#verifyAndAdopt(text) };
    this.#ahead.adopted.catch(() => undefined);
  }

  /**
   * From now on the connection has the rights of this token and no others. Resolves to the time that it has left, in
   * ms. A refused token ends the connection.
   */
  async present(text: string): Promise<number> {
    // A verification costs more than a request, so a connection gets one at a time.
    if (this.#isVerifying) throw this.#shutOut(unauthorized('a token was presented before the last one was answered'));
    this.#isVerifying = true;
    const ahead = this.#ahead;
    this.#ahead = undefined;
    try {
      await ahead?.adopted;
      if (ahead?.text !== text) await this.#verifyAndAdopt(text);
      return this.#subject === undefined ? 0 : this.#subject.gate.token.expiresAtMs - this.#access.runtime.wallClock();
    } catch (error) {
      const isTransient = this.#subject !== undefined && isFlotillaError(error, 'NotReady');
      throw isTransient ? error : this.#shutOut(toFlotillaError(error));
    } finally {
      this.#isVerifying = false;
    }
  }

  /** Changes nothing if it rejects. */
  async #verifyAndAdopt(text: string): Promise<void> {
    await new Promise<void>((resolve) => this.#access.verifications.run(resolve));
    if (this.#isClosed) return;
    const token = await this.#access.tokens.verify(text);
    if (this.#isClosed) return;
    if ((this.owner ?? token.owner) !== token.owner)
      throw unauthorized('the new token has another subject; connect again');
    const gate = new TokenGate(this.#access, text, token);
    gate.chargeOverhead('lookupsPerSecond');
    const full = this.#connection.takeRoom();
    if (full !== undefined) throw full;
    this.#subject ??= {
      gate,
      sessionPrefix: sessionPrefixOf(token),
      disconnect: gate.open('connections'),
      meter: gate.meter,
      open: { watches: new Map(), requestsInFlight: new Map() },
      charges: new Map(),
    };
    this.#rights = { role: 'anonymous' };
    this.#subject.gate = gate;
    this.#connection.rightsChanged();
    this.#stopWaiting?.();
    this.#stopWaiting = gate.onEnd((reason) => this.#shutOut(reason));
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
    return this.#subject?.gate.token.owner;
  }

  /** Checks a request of the request lane. @throws {FlotillaError} as `authorize`, or Overloaded */
  checkLane(request: AccessRequest): void {
    try {
      this.#check(request);
    } catch (error) {
      throw this.#refused(error);
    }
  }

  /**
   * Checks a command with an idempotency key. It is charged as a request over HTTP is, through the gate that `run`
   * gets.
   */
  async admitKeyed<T>(command: Command, run: (gate: RequestGate | undefined) => Promise<T>): Promise<T> {
    const request = { kind: 'command', command } as const;
    const own = this.#subject?.gate;
    const gate = own && new RequestGate(this.#access, own.text, own.token);
    let leave: (() => void) | undefined;
    try {
      gate?.chargeRead();
      leave = gate?.open('requestsInFlight');
      if (own?.lacksName(command.keyspace) === true) await own.lookUpNames();
      if (gate === undefined) authorize(this.#rights, request);
      else gate.authorize(request);
      return await run(gate);
    } catch (error) {
      throw this.#refused(error);
    } finally {
      leave?.();
    }
  }

  /** Checks further groups of a merged watch. @throws {FlotillaError} as `checkLane` */
  checkMoreGroups(watch: WatchMessage, groups: number): void {
    this.#chargeGroups(groups);
    this.checkLane(watch);
  }

  #chargeGroups(groups: number): void {
    this.#subject?.meter.groups(this.#subject.gate.token.limits, groups);
  }

  /** See `WatchSpec.hidesMachines`. */
  hidesMachinesFrom({ keyspace, range }: WatchMessage): boolean {
    return this.#subject !== undefined && spansMachines(keyspace, range);
  }

  /** Why an open watch must end now that there is a new token; undefined if it may go on. */
  refusalOf(watch: WatchMessage): FlotillaError | undefined {
    // The client opens it again, and then the name is looked up.
    if (this.#subject?.gate.lacksName(watch.keyspace) === true)
      return notReady('the name of the keyspace is not known');
    if (watch.hidesMachines !== true && this.hidesMachinesFrom(watch))
      return notReady('the watch began without a token');
    try {
      this.#subject?.gate.authorize(watch);
      return undefined;
    } catch (error) {
      return toFlotillaError(this.#refused(error));
    }
  }

  /** Why a long poll may not be answered, if the token has been renewed without its grant. */
  refusalOfPoll(command: Command): FlotillaError | undefined {
    try {
      this.#subject?.gate.authorize({ kind: 'command', command });
      return undefined;
    } catch (error) {
      return toFlotillaError(error);
    }
  }

  /**
   * Calls `serve` or `refuse`: at once, unless the name of the message's keyspace must be looked up first. In both
   * cases, call `requestEnded`, or for a watch `ended`, when it is over.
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
      if (message.kind !== 'propose' && message.groups !== undefined) this.#chargeGroups(message.groups.length);
      checked = this.#checked(message, true) as M | Promise<M>;
    } catch (error) {
      // A client that only tries whether a name is a command has done nothing wrong.
      return void refuse(message.id, isTrialCall(message) ? error : this.#refused(error));
    }
    // Not `instanceof`: libraries such as zone.js replace the global Promise.
    if ('then' in checked) void checked.then(serve, (error: unknown) => refuse(message.id, this.#refused(error)));
    else serve(checked);
  }

  #count(message: Gated): void {
    if (this.#subject === undefined) return;
    const { kind, id } = message;
    const { gate, meter, open } = this.#subject;
    const count = kind === 'watch' ? 'watches' : 'requestsInFlight';
    // Otherwise any number of requests could share one id, and count as one.
    if (open[count].has(id)) throw this.#shutOut(unauthorized(`the id ${id} is in use`));
    // A long poll lasts as a watch does, and must not take the room of commands.
    const countsAs = kind === 'read' && message.isLongPoll === true ? 'watches' : count;
    meter.open(gate.token.limits, countsAs);
    open[count].set(id, countsAs);
  }

  ended(count: keyof Subject['open'], id: number): void {
    const open = this.#subject?.open[count];
    const countsAs = open?.get(id);
    if (countsAs !== undefined) this.#subject?.meter.close(countsAs);
    open?.delete(id);
  }

  /** @param outcome The body of the answer, which may be another server's refusal, or an error */
  requestEnded(id: number, outcome: Uint8Array | FlotillaError): void {
    if (this.#subject === undefined) return;
    const { gate, charges } = this.#subject;
    const refusal = isFlotillaError(outcome) ? outcome : refusalOf(outcome);
    if (refusal !== undefined) gate.refund(charges.get(id), refusal);
    charges.delete(id);
    this.ended('requestsInFlight', id);
  }

  #check(request: AccessRequest): void {
    if (this.#subject === undefined) authorize(this.#rights, request);
    else this.#subject.gate.admit(request);
  }

  /** The message to serve. That of a subject uses only the subject's own sessions and leases. */
  #checked(message: Gated, mayLookUp: boolean): Gated | Promise<Gated> {
    const gate = this.#subject?.gate;
    if (message.kind === 'watch') {
      if (gate?.lacksName(message.keyspace) === true) return this.#afterLookup(message, message.keyspace, mayLookUp);
      this.#check(message);
      return message;
    }
    if (message.kind === 'read') {
      const command = message.decoded ?? decodeCommand(message.command);
      if (gate?.lacksName(command.keyspace) === true) return this.#afterLookup(message, command.keyspace, mayLookUp);
      const decoded = this.#admitted(message.id, command, undefined);
      return decoded === command ? message : { ...message, command: encodeCommand(decoded), decoded };
    }
    const envelope = decodeSessionEnvelope(message.envelope);
    if (this.#subject !== undefined) claimSessions(envelope, this.#subject.sessionPrefix);
    if (!('command' in envelope)) {
      if (gate === undefined) authorize(this.#rights, { kind: 'session' });
      else gate.chargeOverhead('sessionsPerSecond', message.envelope.length);
      return message;
    }
    const command = decodeCommand(envelope.command);
    // The keyspace of a permit need not be one of the token's, so its name may stay unknown.
    if (gate !== undefined && mayLookUp && keyspacesOfPermits(command).some((each) => gate.lacksName(each)))
      return this.#afterLookup(message, command.keyspace, mayLookUp);
    if (gate?.lacksName(command.keyspace) === true && !revokesPermit(command))
      return this.#afterLookup(message, command.keyspace, mayLookUp);
    const admitted = this.#admitted(message.id, command, message.envelope.length);
    if (admitted === command) return message;
    return { ...message, envelope: encodeSessionEnvelope({ ...envelope, command: encodeCommand(admitted) }) };
  }

  #admitted(id: number, command: Command, writtenBytes: number | undefined): Command {
    if (this.#subject === undefined) {
      authorize(this.#rights, { kind: 'command', command });
      return command;
    }
    const { gate, charges } = this.#subject;
    const admitted = gate.admitCommand(command, writtenBytes);
    charges.set(id, gate.lastCharge);
    return admitted;
  }

  /** If no name that the token grants has the id, the client must look its keyspace up again. */
  async #afterLookup(message: Gated, keyspace: number, mayLookUp: boolean): Promise<Gated> {
    if (!mayLookUp) throw keyspaceDropped(keyspace);
    this.#subject?.gate.chargeOverhead('lookupsPerSecond');
    await this.#subject?.gate.lookUpNames();
    return this.#checked(message, false);
  }

  #refused(error: unknown): unknown {
    if (!this.#isClosed) this.#access.refused(error, this.#address, this.#subject?.gate.token.subject);
    return error;
  }

  /** Gives back all that the connection has open. It has no rights afterwards. */
  close(): void {
    this.#isClosed = true;
    this.#rights = { role: 'anonymous' };
    this.#stopWaiting?.();
    if (this.#subject === undefined) return;
    const { disconnect, meter, open } = this.#subject;
    for (const count of [...open.watches.values(), ...open.requestsInFlight.values()]) meter.close(count);
    disconnect();
    this.#subject = undefined;
  }
}

export function rightsBeforeToken({ anonymous, tls }: RemoteIdentity): Rights {
  if (tls !== undefined) return { role: certificateRole(tls.names) ?? 'anonymous' };
  return { role: anonymous === true ? 'anonymous' : 'admin' };
}

/** Whether a client may read the map by its connection alone. */
export function mayReadMap(remote: RemoteIdentity): boolean {
  return isAllowed(rightsBeforeToken(remote), { kind: 'map' });
}

/** See `Batch.question`. */
function isTrialCall(message: Gated): boolean {
  try {
    const envelope = message.kind === 'propose' ? decodeSessionEnvelope(message.envelope) : undefined;
    const operation =
      envelope !== undefined && 'command' in envelope ? decodeCommand(envelope.command).operation : undefined;
    return operation?.kind === 'call' && decodeBatch(operation.body).question === 'kind';
  } catch {
    return false;
  }
}
