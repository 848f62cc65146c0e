import type { FlotillaError } from '@flotilla/errors';
import { GROUP_WIDE_VSHARD } from '@flotilla/protocol/internal';
import type { Runtime } from '@flotilla/runtime';
import { encodeSessionEnvelope } from '@flotilla/wire';
import { clientClosed } from '../client-errors.js';
import type { ClientContext, ClusterView } from '../cluster-view/cluster-view.js';
import type { LinkRequest } from '../connection/node-link.js';
import {
  PendingRequest,
  REGISTRATION,
  type RequestOwner,
  type RequestSpec,
  type SharedSession,
} from '../request/pending-request.js';
import { ClientSession } from './client-session.js';

export type Session = ClientSession<PendingRequest>;

/** With each write, the time of a slow one counts this much less. */
const USUAL_DECAY = 0.75;

/** The part of the request engine that sessions use. */
export interface SessionEngine {
  readonly owner: RequestOwner;
  /** Starts a registration. */
  admit(request: PendingRequest): void;
  /** Sends a write that waited for its session. */
  attempt(request: PendingRequest): void;
  fail(request: PendingRequest, error: FlotillaError): void;
}

/**
 * The sessions of a client. The writes in flight to one vShard, or to one whole group, share a session. The first write
 * opens it, and later it serves other vShards. Where no generation is known, a session is registered first, and stays
 * with its vShard. See docs/internals/sessions.md.
 */
export class ClientSessions {
  /** The longest time that recent writes took at their first attempt, in ms; undefined before the first. */
  usualWriteMs: number | undefined;
  readonly #view: ClusterView;
  readonly #runtime: Runtime;
  readonly #ttlMs: number;
  readonly #engine: SessionEngine;
  readonly #sessions = new Map<number, Session>();
  /** By group: the sessions that any vShard may take, in the order in which they became free. */
  readonly #free = new Map<number, Session[]>();
  #clusterId: string | undefined;

  constructor({ view, runtime, settings }: ClientContext, engine: SessionEngine) {
    this.#view = view;
    this.#runtime = runtime;
    this.#ttlMs = settings.sessionTtlMs;
    this.#engine = engine;
  }

  /** Gives a request the session that it shares with other clients. */
  share(request: PendingRequest, shared: SharedSession): void {
    request.session = new ClientSession(this.#runtime, request.spec.vshard, shared.ttlMs, 0, shared);
    request.sequence = shared.sequence ?? 1;
    request.uncertain = shared.isRepeat;
  }

  /** Assigns a write its session and sequence number. Returns false if it must wait for the session's registration. */
  enter(request: PendingRequest): boolean {
    if (request.session !== undefined) {
      request.session.usedAt = this.#runtime.now();
      request.session.group = request.group;
      return true;
    }
    const session = this.#use(request);
    if (session.state === 'open') {
      request.session = session;
      request.sequence = session.begin();
      return true;
    }
    session.waiting.add(request);
    if (session.registering === undefined) this.#register(session, request.spec);
    return false;
  }

  #register(session: Session, first: RequestSpec): void {
    const registration = new PendingRequest(this.#engine.owner, {
      ...REGISTRATION,
      vshard: first.vshard,
      group: first.group && session.group,
      deadline: Infinity,
      timeoutMs: Infinity,
      resolve: () => this.#registered(session),
      reject: (error) => this.#registrationFailed(session, error),
    });
    session.registering = registration;
    registration.session = session;
    this.#engine.admit(registration);
  }

  #registered(session: Session): void {
    session.state = 'open';
    for (const request of takeWaiting(session)) this.#engine.attempt(request);
  }

  #registrationFailed(session: Session, error: FlotillaError): void {
    this.#end(session);
    for (const request of takeWaiting(session)) this.#engine.fail(request, error);
  }

  /** The group has answered a write. */
  answered({ session, sequence, attempts }: PendingRequest): void {
    if (session === undefined) return;
    session.isConfirmed = true;
    // `usedAt` is the time of the session's last command.
    if (attempts > 1 || sequence !== session.lastSequence) return;
    this.usualWriteMs = Math.max(this.#runtime.now() - session.usedAt, USUAL_DECAY * (this.usualWriteMs ?? 0));
  }

  /** Settles a write. If it was the last one to wait for a registration, that is cancelled. */
  leave(request: PendingRequest): void {
    if (request.session !== undefined) return this.#settle(request.session, request.sequence);
    const session = request.group === 0 ? undefined : this.peek(request.spec.vshard, request.group);
    if (session === undefined || !session.waiting.delete(request) || session.waiting.size > 0) return;
    const registration = session.registering;
    if (registration !== undefined)
      this.#engine.fail(registration, clientClosed(registration.spec.operation, 'definite'));
  }

  /** A session that commands have opened is free for any vShard of its group once it has no command in flight. */
  #settle(session: Session, sequence: number): void {
    session.settle(sequence);
    if (session.opens === undefined || session.isBusy || this.#sessions.get(session.key) !== session) return;
    this.#sessions.delete(session.key);
    // The group may not have it, and its generation may be closed by the next use.
    if (!session.isConfirmed) return;
    const free = this.#free.get(session.group);
    if (free === undefined) this.#free.set(session.group, [session]);
    else free.push(session);
  }

  /** Returns the session for a write: that of its vShard or group, else a free one, else a new one. */
  #use({ spec, group }: PendingRequest): Session {
    if (this.#clusterId !== this.#view.clusterId) this.#clusterChanged();
    const key = keyOf(spec.vshard, group);
    const now = this.#runtime.now();
    let session = this.#sessions.get(key);
    if (session === undefined || !session.isLive(now)) {
      session = this.#takeFree(group, now) ?? this.#newSession(spec, group);
      session.key = key;
      this.#sessions.set(key, session);
    }
    session.usedAt = now;
    session.group = group;
    return session;
  }

  /** Takes the session that was used last, so that those which a burst has left behind expire. */
  #takeFree(group: number, now: number): Session | undefined {
    const free = this.#free.get(group);
    let session = free?.pop();
    while (session !== undefined && !session.isLive(now)) session = free?.pop();
    return session;
  }

  #newSession({ vshard, deadline }: RequestSpec, group: number): Session {
    const generation = this.#view.generations.until(group, deadline);
    return new ClientSession(this.#runtime, vshard, this.#ttlMs, generation);
  }

  /** A restored cluster has no sessions, and may be held at a level without generations. */
  #clusterChanged(): void {
    this.#clusterId = this.#view.clusterId;
    this.#free.clear();
    for (const session of this.#sessions.values()) if (session.opens !== undefined) this.#end(session);
  }

  /** The session for commands of a vShard, or of a whole group, if there is one. */
  peek(vshard: number, group: number): Session | undefined {
    return this.#sessions.get(keyOf(vshard, group));
  }

  /** A group has refused a session, so it is not used again. */
  refused(session: Session, group: number): void {
    this.#end(session);
    if (session.opens === undefined) return;
    // Whatever has ended this session has probably ended those that were used before it.
    this.#free.delete(group);
    if (!session.isConfirmed) this.#view.generations.refused(group, session.opens.generation);
  }

  #end(session: Session): void {
    session.state = 'ended';
    if (this.#sessions.get(session.key) === session) this.#sessions.delete(session.key);
  }

  /** Forgets all sessions. Returns one request for each group, which ends the idle sessions there. */
  endAll(): (readonly [group: number, request: LinkRequest])[] {
    const all = [...this.#sessions.values(), ...[...this.#free.values()].flat()];
    const idle = all.filter(({ state, isBusy }) => state === 'open' && !isBusy);
    this.#sessions.clear();
    this.#free.clear();
    return Array.from(
      Map.groupBy(idle, ({ group }) => group),
      ([group, ended]) => [group, endRequest(group, ended)],
    );
  }
}

/** The registration has ended. Returns the writes that waited for it. */
function takeWaiting(session: Session): PendingRequest[] {
  const waiting = [...session.waiting];
  session.registering = undefined;
  session.waiting.clear();
  return waiting;
}

/** Ends sessions of a group. Its outcome is ignored, because sessions also expire by themselves. */
function endRequest(group: number, ended: readonly Session[]): LinkRequest {
  const sessions = ended.map(({ clientId, vshard, lastSequence }) => ({ clientId, vshard, sequence: lastSequence }));
  const write: LinkRequest['write'] = (writer, id) =>
    writer.propose(id, group, encodeSessionEnvelope({ kind: 'expire', sessions }));
  const ignore = (): void => undefined;
  return { linkId: 0, write, answered: ignore, lost: ignore, unanswered: ignore };
}

/** Sessions of group-wide commands are told apart by their group. */
function keyOf(vshard: number, group: number): number {
  return vshard === GROUP_WIDE_VSHARD ? GROUP_WIDE_VSHARD + group : vshard;
}
