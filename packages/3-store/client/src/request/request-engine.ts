import { exceedsWriteBudget, type FlotillaError, isFlotillaError, type Outcome } from '@flotilla/errors/internal';
import { answerOf, decodeAnswer, errorOfAnswer, refusalOf } from '@flotilla/protocol/internal';
import { DeadlineSweep, onAbort, type Runtime } from '@flotilla/runtime/internal';
import {
  callAborted,
  callTimedOut,
  clientClosed,
  clientOverloaded,
  invalidAnswer,
  noAnswer,
  noReplica,
  notMapped,
  withOutcome,
} from '../client-errors.js';
import type { ClientSettings } from '../client-options.js';
import type { ClientContext, ClusterView } from '../cluster-view/cluster-view.js';
import { attemptLimitMs, backoffMs, leaderlessRounds, RETRY_BACKOFF, skipLateRetry } from '../connection/backoff.js';
import type { NodeLink } from '../connection/node-link.js';
import type { Resend } from '../data/resend.js';
import { ClientSessions, type Session } from '../session/client-sessions.js';
import { acceptLateSuccess, extensionMs } from './late-attempts.js';
import { PendingRequest, type RequestOwner, type RequestSpec } from './pending-request.js';
import { learnFromFailure, PROMPT_REDIRECTS, routeRequest } from './request-routing.js';
import { exceedsWatches, failureKind, limitWaitMs, mayRepeat } from './retry-rules.js';

/** Dial timeout before the next node is tried, in ms. */
const DIAL_ATTEMPT_MS = 1_000;

/**
 * The share of `attemptTimeoutMs` that a follower read gets. A follower that is cut off from its leader keeps such a
 * read until it notices, and any other replica can serve it.
 */
const FOLLOWER_SHARE = 0.25;

/**
 * Routes and retries requests until the outcome is known, the deadline passes, or a retry is unsafe. An error is
 * `definite` only if no attempt can still be applied.
 */
export class RequestEngine implements RequestOwner {
  readonly #view: ClusterView;
  readonly #runtime: Runtime;
  readonly #settings: ClientSettings;
  readonly #sessions: ClientSessions;
  readonly #pending = new Set<PendingRequest>();
  /** Requests that wait for a leader, and are retried when one becomes known. */
  readonly #leaderless = new Set<PendingRequest>();
  #pendingBytes = 0;
  /** The long polls among the pending requests. They take no room from the others. */
  #longPolls = 0;
  readonly #deadlines: DeadlineSweep;
  #closed = false;

  constructor({ view, runtime, settings }: ClientContext) {
    this.#view = view;
    this.#runtime = runtime;
    this.#settings = settings;
    this.#sessions = new ClientSessions(
      { view, runtime, settings },
      {
        owner: this,
        admit: (request) => this.#admit(request),
        attempt: (request) => this.#attempt(request),
        fail: (request, error) => this.#reject(request, withOutcome(error, this.#outcome(request))),
      },
    );
    this.#deadlines = new DeadlineSweep(runtime, (now) => this.#sweep(now));
  }

  /** Requests without an outcome. */
  get pending(): number {
    return this.#pending.size;
  }

  /** See `ClientSessions.usualWriteMs`. */
  get usualWriteMs(): number | undefined {
    return this.#sessions.usualWriteMs;
  }

  /**
   * Starts a request. Its outcome goes to `resolve` or `reject`; a refusal does so synchronously.
   *
   * @param abandoned The write whose session and sequence number it takes
   */
  submit(spec: RequestSpec, abandoned?: PendingRequest): void {
    const { pendingRequestsMax, pendingBytesMax } = this.#settings.limits;
    const { operation, signal } = spec;
    if (this.#closed) return spec.reject(clientClosed(operation, 'definite'));
    if (signal?.aborted === true) return spec.reject(callAborted(operation, signal.reason, 'definite'));
    if (this.#pending.size - this.#longPolls >= pendingRequestsMax) {
      return spec.reject(clientOverloaded('requests of this client without an outcome', pendingRequestsMax));
    }
    if (this.#pending.size > 0 && this.#pendingBytes + spec.command.length > pendingBytesMax) {
      return spec.reject(clientOverloaded('bytes of requests of this client without an outcome', pendingBytesMax));
    }
    const request = new PendingRequest(this, spec);
    if (spec.shared !== undefined) this.#sessions.share(request, spec.shared);
    if (abandoned !== undefined) {
      request.session = abandoned.session;
      request.sequence = abandoned.sequence;
      request.uncertain = true;
    }
    if (signal !== undefined) {
      request.forgetSignal = onAbort(signal, () =>
        this.#reject(request, callAborted(operation, signal.reason, this.#outcome(request))),
      );
    }
    this.#admit(request);
  }

  #admit(request: PendingRequest): void {
    this.#pending.add(request);
    if (request.isLongPoll) this.#longPolls++;
    this.#pendingBytes += request.spec.command.length;
    this.#deadlines.by(request.spec.deadline);
    this.#attempt(request);
  }

  /** Retries the requests that wait for a leader. */
  mapLearned(): void {
    const waiting = Array.from(this.#leaderless);
    for (const request of waiting) {
      const leader = this.#view.leaderOf(request.group);
      if (leader === undefined) continue;
      // A relay has just failed to reach the leader that its map names.
      if (request.mayRelay && this.#view.leaderLink(request.group)?.isOpen !== true) continue;
      // The leader is still the node that was not ready, so the backoff applies.
      if (leader.node === request.notReadyNode) continue;
      request.retryTimer?.cancel();
      this.#attempt(request);
    }
  }

  /** Sends the requests that waited for a node which is now reachable, directly or through a relay. */
  linkOpened({ nodeId, relays }: NodeLink): void {
    for (const request of this.#pending) {
      const { link, group } = request;
      const waits =
        link === undefined && this.#leaderless.has(request) && (relays || this.#view.leaderOf(group)?.node === nodeId);
      const isQueuedElsewhere = link?.isOpen === false && !request.isSent && (relays || request.targetNode === nodeId);
      if (isQueuedElsewhere) link.cancel(request);
      if (!waits && !isQueuedElsewhere) continue;
      request.retryTimer?.cancel();
      this.#attempt(request);
    }
  }

  /** The last error of the oldest call that is being retried, in one group or in any. */
  waitingFor(inGroup?: number): FlotillaError | undefined {
    for (const { lastError, group } of this.#pending) {
      if (lastError !== undefined && (inGroup ?? group) === group) return lastError;
    }
    return undefined;
  }

  /** Rejects pending requests, and ends idle sessions on the servers. */
  close(): void {
    if (this.#closed) return;
    this.#closed = true;
    for (const request of this.#pending) {
      this.#reject(request, clientClosed(request.spec.operation, this.#outcome(request)));
    }
    this.#deadlines.stop();
    for (const [group, end] of this.#sessions.endAll()) {
      const leader = this.#view.leaderLink(group);
      (leader?.isOpen === true ? leader : this.#view.relayLink())?.send({ ...end, mayRelay: true });
    }
  }

  // One attempt

  #attempt(request: PendingRequest): void {
    request.retryTimer = undefined;
    this.#leaderless.delete(request);
    const { spec } = request;
    // A vShard only moves to groups with higher ids.
    const group =
      spec.group === 0
        ? Math.max(this.#view.groupOf(spec.vshard) ?? 0, request.hint)
        : (this.#view.groupOfKeyspace(spec.keyspace ?? 0) ?? spec.group);
    if (group === 0) return this.failed(request, notMapped(spec.vshard), false);
    request.group = group;
    if (spec.group !== 0 && spec.splits === undefined && !this.#view.hasGroup(group))
      return void this.#lookForGroup(request);
    if (spec.kind === 'write' && this.#settings.sessions === 'on' && !this.#sessions.enter(request)) return;
    const link = routeRequest(this.#view, request);
    if (link === undefined) return this.failed(request, this.#view.tokenFailure() ?? noReplica(group), false);
    request.attempts++;
    request.link = link;
    request.isLate = false;
    const attemptTimeoutMs =
      this.#settings.attemptTimeoutMs * (request.consistency === 'follower' ? FOLLOWER_SHARE : 1);
    const limitMs = link.isOpen ? attemptTimeoutMs : Math.min(attemptTimeoutMs, DIAL_ATTEMPT_MS);
    request.attemptLimitMs = attemptLimitMs(limitMs, request.attempts);
    request.attemptDeadline = this.#runtime.now() + (spec.waitMs ?? 0) + request.attemptLimitMs + 2 * link.roundTripMs;
    this.#deadlines.by(request.attemptDeadline);
    link.send(request);
  }

  async #lookForGroup(request: PendingRequest): Promise<void> {
    const { group } = request;
    const missing = await this.#view.missingGroup(group);
    if (request.settled) return;
    if (missing !== undefined) this.#reject(request, withOutcome(missing, this.#outcome(request)));
    else if (this.#view.hasGroup(group)) this.#attempt(request);
    else this.failed(request, noReplica(group), false);
  }

  // Outcomes

  answered(request: PendingRequest, body: Uint8Array): void {
    const from = request.link?.address ?? '';
    try {
      const failure = refusalOf(body);
      if (failure !== undefined) return this.failed(request, failure, true);
      if (request.needsLeader && !request.mayRelay && request.spec.merged === undefined)
        this.#view.confirmLeader(request.group, request.targetNode);
      const inner = answerOf(body);
      if (request.spec.kind === 'register') return this.#settle(request, inner);
      this.#sessions.answered(request);
      const refusal = errorOfAnswer(inner);
      if (refusal?.code === 'WrongOwner') return this.failed(request, refusal, true);
      request.spec.shared?.answered?.();
      if (refusal !== undefined) return this.#reject(request, refusal);
      const { answer, revision } = decodeAnswer(inner);
      const { expects, read } = request.spec;
      if (answer.kind !== expects) throw new Error(`expected an answer of kind ${expects}, got ${answer.kind}`);
      this.#settle(request, read(answer as never, revision, request.group, request.targetNode));
    } catch (error) {
      this.#reject(request, invalidAnswer(from, error, request.spec.kind === 'write' ? 'unknown' : 'definite'));
    }
  }

  /** An attempt failed. The request is retried if that is safe. */
  failed(request: PendingRequest, error: FlotillaError, sent: boolean): void {
    request.link = undefined;
    request.attemptDeadline = Infinity;
    request.notReadyNode = error.code === 'NotReady' ? request.targetNode : 0;
    // A lost quorum explains more than the errors that the other replicas then report.
    if (request.lastError?.code !== 'QuorumLost' || !isUnspecific(error)) request.lastError = error;
    const unknown = sent && error.outcome === 'unknown' && request.spec.kind === 'write';
    if (error.code === 'SessionExpired' && request.session !== undefined) return this.#sessionExpired(request, error);
    if (isFlotillaError(error, 'WrongOwner') && request.spec.merged === undefined)
      return this.#wrongOwner(request, error);
    if (unknown) request.uncertain = true;
    const isBehind = error.code === 'FutureRevision' && request.consistency === 'stale';
    request.consistency = isBehind ? 'linearizable' : request.spec.consistency;
    if (isBehind) return this.#attempt(request);
    const kind = failureKind(error);
    const repeatable = !unknown || mayRepeat(request.spec.kind, request.session !== undefined);
    if (kind === 'refused' || !repeatable) return this.#reject(request, withOutcome(error, this.#outcome(request)));
    const redirected = learnFromFailure(this.#view, request, error);
    const isSingleAttempt = request.isLongPoll || request.spec.merged !== undefined;
    if (exceedsWatches(error) || (isSingleAttempt && kind !== 'busy')) return this.#reject(request, error);
    if (redirected && request.failures < PROMPT_REDIRECTS) {
      request.failures++;
      return this.#attempt(request);
    }
    const refusal = kind === 'broken' ? this.#view.refusal() : undefined;
    if (refusal !== undefined) return this.#reject(request, withOutcome(refusal, this.#outcome(request)));
    this.#retryLater(request, error);
  }

  /**
   * A request for one vShard follows the hint, and one for a keyspace the map. One for a whole group ends when the map
   * shows the new parts.
   */
  #wrongOwner(request: PendingRequest, error: FlotillaError<'WrongOwner'>): void {
    const { group, splits = Infinity } = request.spec;
    if (this.#view.childrenOf(group).length > splits) return this.#reject(request, error);
    this.#view.refresh();
    const { hint = 0 } = error.details;
    if (group !== 0 || hint <= request.group) return this.#retryLater(request, error);
    request.hint = hint;
    this.#attempt(request);
  }

  #retryLater(request: PendingRequest, error: FlotillaError): void {
    const busy = failureKind(error) === 'busy';
    const [limitMs, isCopied] = [limitWaitMs(error), exceedsWriteBudget(error)];
    if (isCopied && request.spec.hasSeveralCalls === true && this.#outcome(request) === 'definite')
      return this.#reject(request, error);
    request.failures++;
    if (!busy) this.#leaderless.add(request);
    // The budget of a copy grows all the time. Doubled pauses would leave the unlucky callers waiting for seconds.
    const rounds = busy && !isCopied ? request.failures : leaderlessRounds(request.failures);
    const { deadline, timeoutMs } = request.spec;
    const pauseMs = (limitMs ?? 0) + backoffMs(this.#runtime, RETRY_BACKOFF, rounds);
    const wait = skipLateRetry(pauseMs, deadline - this.#runtime.now(), timeoutMs);
    // Nothing can lift the limit in time, so the caller hears of it now.
    if (limitMs !== undefined && wait !== pauseMs)
      return this.#reject(request, withOutcome(error, this.#outcome(request)));
    request.retryTimer = this.#runtime.setTimer(wait, () => this.#attempt(request));
  }

  /**
   * Handles an expired session. After a single attempt the command was not applied, and is retried in a new session.
   * After several attempts its outcome is unknown.
   */
  #sessionExpired(request: PendingRequest, error: FlotillaError): void {
    const session = request.session as Session;
    this.#sessions.refused(session, request.group);
    if (request.uncertain || request.spec.kind === 'register' || request.spec.shared !== undefined) {
      return this.#reject(request, withOutcome(error, this.#outcome(request)));
    }
    session.settle(request.sequence);
    request.session = undefined;
    request.sequence = 0;
    this.#attempt(request);
  }

  /** The outcome to report if the request is abandoned now. */
  #outcome(request: PendingRequest): Outcome {
    if (request.spec.kind !== 'write') return 'definite';
    return request.uncertain || request.isSent ? 'unknown' : 'definite';
  }

  #settle(request: PendingRequest, value: unknown): void {
    this.#forget(request);
    request.spec.resolve(value);
  }

  #reject(request: PendingRequest, error: FlotillaError): void {
    if (request.settled) return;
    this.#forget(request);
    const { spec, session } = request;
    // The sequence number of a shared session belongs to the repeats of other clients too.
    if (error.outcome === 'unknown' && session !== undefined && spec.shared === undefined)
      spec.onUnknown?.(this.#resendOf(request));
    spec.reject(error);
  }

  #resendOf(abandoned: PendingRequest): Resend {
    const { spec } = abandoned;
    return ({ signal, timeoutMs = this.#settings.requestTimeoutMs }, command = spec.command) =>
      new Promise((resolve, reject) => {
        const deadline = this.#runtime.now() + timeoutMs;
        this.submit(
          { ...spec, command, signal, timeoutMs, deadline, onUnknown: undefined, resolve, reject },
          abandoned,
        );
      });
  }

  #forget(request: PendingRequest): void {
    const { spec } = request;
    request.settled = true;
    if (this.#pending.delete(request) && request.isLongPoll) this.#longPolls--;
    this.#leaderless.delete(request);
    this.#pendingBytes -= spec.command.length;
    request.retryTimer?.cancel();
    request.link?.cancel(request);
    request.link = undefined;
    request.forgetSignal?.();
    if (spec.kind === 'write' && this.#settings.sessions === 'on') this.#sessions.leave(request);
  }

  // Deadlines

  /** Times out overdue requests and attempts. @returns the next deadline */
  #sweep(now: number): number {
    let next = Infinity;
    for (const request of this.#pending) {
      const { operation, deadline, timeoutMs } = request.spec;
      if (deadline <= now) {
        this.#reject(request, callTimedOut(operation, timeoutMs, this.#outcome(request), this.#reasonOf(request)));
        continue;
      }
      if (request.attemptDeadline <= now) this.#attemptIsLate(request, now);
      if (!request.settled) next = Math.min(next, deadline, request.attemptDeadline);
    }
    return next;
  }

  #attemptIsLate(request: PendingRequest, now: number): void {
    const ms = extensionMs(request, this.#view);
    if (ms === 0) this.unanswered(request);
    else request.attemptDeadline = now + ms;
  }

  /** The last error of a request, or of the registration that it waits for. */
  #reasonOf({ lastError, spec, group }: PendingRequest): FlotillaError | undefined {
    return this.#view.tokenFailure() ?? lastError ?? this.#sessions.peek(spec.vshard, group)?.registering?.lastError;
  }

  /**
   * An attempt timed out, or its node stopped answering. Tries another node, unless the request is a write that is
   * unsafe to retry.
   */
  unanswered(request: PendingRequest): void {
    const { link, group } = request;
    if (link === undefined) return;
    request.attemptDeadline = Infinity;
    if (request.isSent && !mayRepeat(request.spec.kind, request.session !== undefined)) {
      this.#view.forgetLeader(group, request.targetNode);
      this.#view.refresh();
      return;
    }
    if (!link.isSilent || !request.isSent) return this.failed(request, noAnswer(link.address), link.cancel(request));
    acceptLateSuccess(request, link);
    this.failed(request, noAnswer(link.address), true);
  }
}

/** Whether an error only reports that a node is unreachable or not the leader. */
function isUnspecific({ code }: FlotillaError): boolean {
  return failureKind({ code }) !== 'refused' && code !== 'QuorumLost';
}
