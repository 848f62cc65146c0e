import { blob, struct, varint } from '@flotilla/bytes/internal';
import { exceedsWriteBudget, type FlotillaError, isFlotillaError, notReady, timedOut } from '@flotilla/errors/internal';
import { type Deadline, delay, type Runtime } from '@flotilla/runtime';
import { untilAborted } from '../host/async/waits.js';
import type { HostedGroups } from '../host/group-set/hosted-groups.js';
import type { Proposed } from '../host/group/completion-sink.js';
import type { PeerLinks } from '../host/peers/peer-links.js';
import { type PeerRequests, RequestId, type RequestKind } from '../host/peers/peer-requests.js';
import { repeat, type RetryRule } from '../host/session/retries.js';
import { LeaderWaits, type ProposeOptions } from './leader-waits.js';
import { type LocalProposal, LocalProposals } from './local-proposals.js';

/** Wait before a request is retried (ms). */
const RETRY_MS = 20;
/** How long `askLeader` waits for an answer (ms). A leader that lost its power closes no connection. */
const ATTEMPT_MS = 2_000;
const DEFAULT_TIMEOUT_MS = 10_000;
/** An error message lists at most this many members that are not connected. */
const MISSING_SHOWN_MAX = 4;

/** A command that a member forwards to the leader of its group; answered once it is applied there. */
export const PROPOSE_TO_GROUP: RequestKind<{ readonly group: number; readonly command: Uint8Array }, Proposed> =
  /* @__PURE__ */ (() => ({
    id: RequestId.ProposeToGroup,
    name: 'propose to a group',
    question: struct({ group: varint, command: blob() }),
    answer: struct({ group: varint, index: varint, term: varint, result: blob() }),
  }))();

/** Proposals and reads on any member: they wait for the group's leader, go to it, and are retried through elections. */
export class LeaderRequests {
  readonly #runtime: Runtime;
  readonly #groups: HostedGroups;
  readonly #links: PeerLinks;
  readonly #requests: PeerRequests;
  readonly #leaders: LeaderWaits;
  readonly #local: LocalProposals;

  constructor(runtime: Runtime, groups: HostedGroups, links: PeerLinks, requests: PeerRequests) {
    this.#runtime = runtime;
    this.#groups = groups;
    this.#links = links;
    this.#requests = requests;
    this.#leaders = new LeaderWaits(groups);
    this.#local = new LocalProposals(runtime, groups, (proposal, error) => this.#notApplied(proposal, error));
    requests.handle(PROPOSE_TO_GROUP, ({ group, command }, _from, signal) =>
      groups.proposeToGroup(group, command, { signal }),
    );
  }

  /** Resolves with the leader of a group once this node knows one, by default without a timeout. */
  whenLeader(group: number, { signal, timeoutMs = Infinity }: ProposeOptions): Promise<number> {
    if (timeoutMs === Infinity) return this.#leaders.wait(group, signal);
    const expired = (): Error => this.#noLeader('whenLeader', group, timeoutMs);
    return untilAborted('waiting for a leader', signal, (resolve, reject) => {
      this.#withLeader(group, { ms: timeoutMs, signal, expired }, async (leader) => leader).then(resolve, reject);
    });
  }

  /** Resolves with the read index once this node has applied it. Waits through elections. */
  read(group: number, { signal: given, timeoutMs = DEFAULT_TIMEOUT_MS }: ProposeOptions): Promise<number> {
    const expired = (): Error => this.#noLeader('read', group, timeoutMs);
    const attempt = (_leader: number, signal: AbortSignal): Promise<number> =>
      this.#groups.readIndex(group, { signal });
    return untilAborted('a read', given, (resolve, reject) => {
      this.#withLeader(group, { ms: timeoutMs, signal: given, expired }, attempt).then(resolve, reject);
    });
  }

  /**
   * Proposes a command through the group's leader, and resolves once the leader applied it. A definite refusal is
   * retried until `timeoutMs`; an unknown outcome never is.
   */
  propose(group: number, command: Uint8Array, options: ProposeOptions = {}): Promise<Proposed> {
    const { signal, timeoutMs = DEFAULT_TIMEOUT_MS } = options;
    const isPlain = signal === undefined && Number.isFinite(timeoutMs) && timeoutMs > 0;
    if (!isPlain || this.#groups.set.get(group)?.isLeader !== true) {
      return this.#proposeAnywhere({ group, command, timeoutMs }, timeoutMs, signal);
    }
    const deadline = this.#runtime.now() + timeoutMs;
    return new Promise((resolve) => this.#local.submit({ group, command, timeoutMs, deadline, resolve }));
  }

  /**
   * Sends a request once, to the leader that is known now.
   * @param here Answers it if that is this node
   * @param signal Takes the place of the timeout
   */
  async askLeader<Q, A>(
    group: number,
    kind: RequestKind<Q, A>,
    question: Q,
    here: () => Promise<A>,
    signal?: AbortSignal,
  ): Promise<A> {
    const { leader } = this.#groups.status(group);
    if (leader === undefined) throw notReady(`group ${group} has no leader${this.#missing()}`);
    if (leader === this.#groups.nodeId) return here();
    return this.#requests.call(leader, kind, question, { timeoutMs: signal ? Infinity : ATTEMPT_MS, group, signal });
  }

  async #notApplied(proposal: LocalProposal, error: FlotillaError | undefined): Promise<Proposed> {
    if (error === undefined) throw unanswered(proposal.group, proposal.timeoutMs);
    if (!isRetryable(error)) throw error;
    return await this.#proposeAnywhere(proposal, Math.max(0, proposal.deadline - this.#runtime.now()));
  }

  /** @param ms The part of the timeout that is left. */
  #proposeAnywhere(
    { group, command, timeoutMs }: Pick<LocalProposal, 'group' | 'command' | 'timeoutMs'>,
    ms: number,
    given?: AbortSignal,
  ): Promise<Proposed> {
    let isSent = false;
    let excess: FlotillaError | undefined;
    const expired = (): Error =>
      isSent ? unanswered(group, timeoutMs) : (excess ?? this.#noLeader('propose', group, timeoutMs));
    return this.#withLeader(group, { ms, signal: given, expired }, async (leader, signal) => {
      isSent = true;
      try {
        return await this.#proposeAt(leader, group, command, timeoutMs, signal);
      } catch (error) {
        isSent = !isRetryable(error);
        excess = exceedsWriteBudget(error) ? error : undefined;
        throw error;
      }
    });
  }

  /** Runs `attempt` when a leader is known, and again after each temporary refusal. */
  #withLeader<T>(
    group: number,
    deadline: Deadline,
    attempt: (leader: number, signal: AbortSignal) => Promise<T>,
  ): Promise<T> {
    const rule: RetryRule = {
      isTemporary: isRetryable,
      pause: (error, _count, signal) =>
        delay(this.#runtime, (exceedsWriteBudget(error) ? error.details.retryAfterMs : undefined) ?? RETRY_MS, signal),
    };
    return repeat(this.#runtime, deadline, rule, async (signal) =>
      attempt(await this.#leaders.wait(group, signal), signal),
    );
  }

  #noLeader(operation: string, group: number, ms: number): FlotillaError<'Timeout'> {
    const outcome = operation === 'propose' ? '; the proposal was not applied' : '';
    return timedOut(operation, ms, {
      message: `group ${group} had no reachable leader for ${ms} ms${outcome}${this.#missing()}`,
      outcome: 'definite',
    });
  }

  /** A sentence for each member that is not connected. */
  #missing(): string {
    const missing = this.#links.report().filter(({ connected }) => !connected);
    const why = missing.map(({ node, error }) => `. Member ${node} is not connected: ${error ?? 'no answer yet'}`);
    return why.slice(0, MISSING_SHOWN_MAX).join('');
  }

  #proposeAt(
    leader: number,
    group: number,
    command: Uint8Array,
    timeoutMs: number,
    signal: AbortSignal,
  ): Promise<Proposed> {
    if (leader === this.#groups.nodeId) return this.#groups.proposeToGroup(group, command, { signal });
    return this.#requests.call(leader, PROPOSE_TO_GROUP, { group, command }, { timeoutMs, signal, group });
  }

  /** Fails all waits for a leader, with Shutdown by default. */
  close(reason?: FlotillaError): void {
    this.#leaders.close(reason);
    this.#local.stop();
  }
}

/** Whether the attempt certainly had no effect, and a retry may succeed. */
function isRetryable(error: unknown): boolean {
  if (!isFlotillaError(error) || error.outcome !== 'definite') return false;
  return ['NotLeader', 'NotReady', 'Unreachable', 'ProposalDropped'].includes(error.code) || exceedsWriteBudget(error);
}

function unanswered(group: number, ms: number): FlotillaError<'Timeout'> {
  return timedOut('propose', ms, {
    message: `group ${group} did not answer a proposal within ${ms} ms; it may still be applied`,
    outcome: 'unknown',
  });
}
