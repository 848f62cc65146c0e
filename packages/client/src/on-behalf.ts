import { isFlotillaError } from '@flotilla/errors';
import { badArgument, notReady } from '@flotilla/errors/internal';
import { type Command, encodeCommand } from '@flotilla/kv/protocol';
import {
  asOwner,
  authorize,
  decodeJsonReply,
  encodeTokenRequest,
  type SubjectMeters,
  type TokenRights,
  type VerifiedToken,
} from '@flotilla/kv/internal/protocol';
import { type Runtime, withDeadline } from '@flotilla/runtime';
import { CLIENT_ID_BYTES } from '@flotilla/wire/internal';
import { noAnswer } from './client-errors.js';
import type { CommandGate, Destination } from './data/call.js';
import { type KeySelector, rangeOf } from './data/key-selector.js';
import { CLIENT_PARTS, type ClientParts, type FlotillaClient } from './flotilla-client.js';
import type { ClientKeyspaces } from './keyspace/client-keyspaces.js';
import type { NamedCall } from './keyspace/named-calls.js';
import type { SharedSession } from './request/pending-request.js';
import type { WatchOptions } from './watch/watch-api.js';

/** A server holds watches for many visitors, so each may buffer less than a program's own. */
const WATCH_BUFFER = { watchEventsMax: 1_024, watchBytesMax: 262_144 };

/** Sees everything that a client asks of the cluster. */
export interface ClientGate extends CommandGate {
  /** @throws {FlotillaError} if the watch is not allowed */
  admitWatch(selector: KeySelector, options: WatchOptions | undefined): void;
  runNamed<T>(name: string, call: NamedCall<T>): Promise<T>;
}

/** Finds the session of a write that must be applied once. `open` registers a new one, and resolves to its id. */
export type SessionClaim = (open: (ttlMs: number) => Promise<Uint8Array>) => Promise<SharedSession>;

/** For whom a client acts. */
export interface Behalf {
  /** Undefined: with all rights of the first client, and without limits. */
  readonly token: VerifiedToken | undefined;
  readonly meters: SubjectMeters;
  /** Only for a client that makes one write. */
  readonly claim?: SessionClaim | undefined;
}

/**
 * A client that uses the connections of another, and can do only what a token allows with keys, watches, locks and
 * leases. It does not notice the end of the token. Closing it leaves the other open.
 */
export function onBehalfOf(
  client: FlotillaClient,
  behalf: Behalf,
): Omit<FlotillaClient, 'admin' | 'exportGroup' | 'exportReplica' | 'findReplicas'> {
  const [parts, create] = partsOf(client);
  const settings = { ...parts.settings, limits: { ...parts.settings.limits, ...WATCH_BUFFER } };
  return create({ ...parts, settings, gate: new TokenGate(client, parts, behalf) });
}

class TokenGate implements ClientGate {
  readonly sessionOf: CommandGate['sessionOf'];
  readonly #keyspaces: ClientKeyspaces;
  readonly #parts: ClientParts;
  readonly #meters: SubjectMeters;
  readonly #subject: { readonly token: VerifiedToken; readonly rights: TokenRights } | undefined;
  readonly #names = new Map<number, string>();

  constructor(client: FlotillaClient, parts: ClientParts, { token, meters, claim }: Behalf) {
    this.#keyspaces = client.keyspaces as ClientKeyspaces;
    this.#parts = parts;
    this.#meters = meters;
    const nameOf = (id: number): string | undefined => this.#names.get(id);
    this.#subject = token && { token, rights: { role: 'token', owner: token.owner, grants: token.grants, nameOf } };
    this.sessionOf = claim && ((command, to) => this.#claim(claim, command, to));
  }

  admit(command: Command, isWrite: boolean): Command {
    if (this.#subject === undefined) return command;
    const { token, rights } = this.#subject;
    authorize(rights, { kind: 'command', command });
    const meter = this.#meters.of(token);
    if (isWrite) meter.write(token.limits, encodeCommand(command).length, command.operation);
    else meter.read(token.limits, command.operation);
    return asOwner(rights, command);
  }

  admitWatch(selector: KeySelector, { keyspace = 0, signal }: WatchOptions = {}): void {
    // An aborted watch is never opened.
    if (this.#subject === undefined || signal?.aborted === true) return;
    const { token, rights } = this.#subject;
    authorize(rights, { kind: 'watch', keyspace, range: rangeOf(selector) });
    this.#meters.of(token).read(token.limits);
  }

  /** The first client looks the name up, since a token may not use the directory. */
  runNamed<T>(name: string, call: NamedCall<T>): Promise<T> {
    if (this.#subject === undefined) return this.#keyspaces.runNamed(name, call);
    const { token, rights } = this.#subject;
    authorize(rights, { kind: 'keyspace', name });
    const { ifMissing } = call;
    return this.#keyspaces.runNamed(name, {
      ...call,
      ifMissing: ifMissing && (() => (this.#meters.of(token).read(token.limits), ifMissing())),
      send: (options, entry) => {
        this.#names.set(entry.id, name);
        return call.send(options, entry);
      },
    });
  }

  /** A write that is not allowed claims nothing. */
  async #claim(claim: SessionClaim, command: Command, to: Destination): Promise<SharedSession> {
    if (this.#subject !== undefined) authorize(this.#subject.rights, { kind: 'command', command });
    return claim((ttlMs) => this.#register(to, ttlMs));
  }

  #register({ vshard, group }: Destination, ttlMs: number): Promise<Uint8Array> {
    const { engine, runtime, settings } = this.#parts;
    const clientId = runtime.randomBytes(CLIENT_ID_BYTES);
    return new Promise((resolve, reject) =>
      engine.submit({
        kind: 'register',
        operation: 'registering a session',
        command: new Uint8Array(0),
        vshard,
        group,
        consistency: 'linearizable',
        near: 0,
        splits: undefined,
        shared: { clientId, ttlMs, isRepeat: false },
        expects: undefined,
        read: () => undefined,
        deadline: runtime.now() + settings.requestTimeoutMs,
        timeoutMs: settings.requestTimeoutMs,
        signal: undefined,
        resolve: () => resolve(clientId),
        reject,
      }),
    );
  }
}

/** Asks the servers for the claims of a token, until one gives a verdict. Rejects with Unauthorized or NotReady. */
export async function verifyOnServer(client: FlotillaClient, token: string): Promise<VerifiedToken> {
  const [{ links, view, runtime, settings }] = partsOf(client);
  const open = links.open();
  for (const link of open.length > 0 ? open : view.addresses().map((address) => links.at(address))) {
    try {
      const deadline = { ms: settings.attemptTimeoutMs, expired: () => noAnswer(link.address) };
      const request = encodeTokenRequest(token, 'verify');
      const reply = await withDeadline(runtime, deadline, (signal) => link.request(request, signal));
      return decodeJsonReply(reply) as VerifiedToken;
    } catch (error) {
      if (isFlotillaError(error, 'Unauthorized') || isFlotillaError(error, 'PermissionDenied')) throw error;
    }
  }
  throw notReady('no server can verify the token now');
}

/** @throws {FlotillaError} InvalidArgument */
export function runtimeOf(client: FlotillaClient): Runtime {
  return partsOf(client)[0].runtime;
}

function partsOf(client: FlotillaClient): NonNullable<ReturnType<typeof CLIENT_PARTS.get>> {
  const parts = CLIENT_PARTS.get(client);
  if (parts === undefined) throw badArgument('client', 'be a client that connect has returned', client);
  return parts;
}
