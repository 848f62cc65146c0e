import { FlotillaError, isFlotillaError, type Outcome, toFlotillaError } from '@flotilla/errors';
import {
  type AddedMemberReport,
  type AdminRequest,
  decodeJsonReply,
  encodeAdminRequest,
  type MemberReport,
  type MigrationReport,
  type RebalanceReport,
  type RepairReport,
  type SplitReport,
  type StoreReport,
  type VshardReport,
} from '@flotilla/kv/protocol';
import { canonicalAddress } from '@flotilla/routing';
import { delay, type Runtime, withDeadline } from '@flotilla/runtime';
import { basicRuntime } from '@flotilla/runtime/system';
import { aborted, clientClosed, reasonOf, timedOut, withOutcome } from '../client-errors.js';
import { type ClientOptions, clientSettings } from '../client-options.js';
import { backoffMs, RETRY_BACKOFF, skipLateRetry } from '../connection/backoff.js';
import type { NodeLink } from '../connection/node-link.js';
import { NodeLinks } from '../connection/node-links.js';
import { CALL_RULES, check, FLAG, LIST, record, TEXT, WHOLE } from '../data/arguments.js';
import { callRules, checkCall, DRY_RUN } from '../data/option-rules.js';
import type { CallOptions } from '../data/requests.js';
import { failureKind } from '../request/retry-rules.js';
import type { AdminClient, MembersAdmin, NodeAnswer, RepairOptions } from './admin-api.js';
import {
  addedMember,
  memberReports,
  migrationReport,
  nodeReport,
  rebalanceReport,
  rebalanceReports,
  repairReport,
  splitReport,
  storeReports,
  vshardReports,
} from './checked-reports.js';
import { groupsOf } from './group-summaries.js';
import type { GroupSummary, NodeReport } from './node-report.js';

/** Membership changes move data, so they need a long timeout. */
const MEMBERS_TIMEOUT_MS = 600_000;

/** A node that does not tell its status within this long is shown as unreachable, in ms. */
const STATUS_MS = 1_500;
/** Interval between polls of the member list while a node leaves, in ms. */
const LOOK_MS = 250;
/** A member that is not leaving after this long stays: nobody decided that it should go, in ms. */
const STAYS_MS = 3_000;

/** Options for `FlotillaAdmin.open`. */
export type AdminOptions = Pick<
  ClientOptions,
  'endpoints' | 'transports' | 'closeTransports' | 'runtime' | 'requestTimeoutMs' | 'attemptTimeoutMs'
>;

export interface AdminParts {
  readonly links: NodeLinks;
  readonly runtime: Runtime;
  readonly endpoints: readonly string[];
  /** Addresses of the nodes that are known beside the endpoints. */
  addresses(): readonly string[];
  readonly requestTimeoutMs: number;
  readonly attemptTimeoutMs: number;
}

/** Asks for something, and reads the answer. */
interface Question<T> {
  readonly name: string;
  readonly request: AdminRequest;
  /** It changes nothing. */
  readonly harmless: boolean;
  /**
   * Doing it twice comes to the same as doing it once, so it may be sent again after an attempt whose outcome is
   * unknown.
   */
  readonly repeatable: boolean;
  readonly timeoutMs: number;
  readonly signal: AbortSignal | undefined;
  read(from: string, value: unknown): T;
  /** The node that leaves the cluster by this: it may take the answer with it. */
  readonly leaving?: number | undefined;
}

/** A call that has no answer yet. */
interface Wait {
  /** Why the nodes that were asked so far did not answer. */
  reason: FlotillaError | undefined;
  /** A node is asked, and may be doing it. */
  isAsked: boolean;
  /** The first failure after which a node may have done it, or a part of it. */
  uncertain: FlotillaError | undefined;
}

/** The admin client. It works as far as possible while nodes are down or groups have no leader. */
export class FlotillaAdmin implements AdminClient, AsyncDisposable {
  readonly #parts: AdminParts;
  /** The last known leader of group 0. */
  #leaderAddress: string | undefined;
  /** Addresses of the members that were last listed: the endpoints may all be gone one day. */
  #listed: readonly string[] = [];
  readonly #waits = new Set<Wait>();

  /** For a client's `admin`; use `open` otherwise. */
  constructor(parts: AdminParts) {
    this.#parts = parts;
  }

  /** Creates an admin client, which connects on first use. @throws {FlotillaError} InvalidConfig or InvalidArgument */
  static open(options: AdminOptions): FlotillaAdmin {
    const { limits, requestTimeoutMs, attemptTimeoutMs } = clientSettings(options);
    const { transports, closeTransports, runtime = basicRuntime } = options;
    const endpoints = [...new Set(options.endpoints.map(canonicalAddress))];
    const { inFlightPerNodeMax } = limits;
    const links = new NodeLinks({ transports, closeTransports, runtime, inFlightPerNodeMax, endpoints });
    return new FlotillaAdmin({ links, runtime, endpoints, addresses: () => [], requestTimeoutMs, attemptTimeoutMs });
  }

  readonly members: MembersAdmin = {
    list: async (options) => this.#list(options),
    add: async (request, options) => {
      const { nodeId } = record('request', request ?? {}) as { readonly nodeId?: number };
      checkCall(request, callRules('adding a member', { nodeId: WHOLE }, DRY_RUN, 'id|node|voter|learner'));
      const body: AdminRequest = nodeId === undefined ? { op: 'membersAdd' } : { op: 'membersAdd', nodeId };
      return this.#change<AddedMemberReport>('adding a member', body, options, addedMember);
    },
    remove: (node, options) => this.#change('removing a member', { op: 'membersRemove', node }, options, nothing, node),
    replace: (oldNode, newNode, options) =>
      this.#change('replacing a member', { op: 'membersReplace', oldNode, newNode }, options, nothing, oldNode),
    keep: async (node, options) => {
      const timeoutMs = options?.timeoutMs ?? this.#parts.requestTimeoutMs;
      const body: AdminRequest = { op: 'membersKeep', node };
      return this.#change('keeping a member', body, { ...options, timeoutMs }, nothing);
    },
    pin: async (node, change, options) => {
      const { add = [], remove = [] } = record('change', change) as Parameters<MembersAdmin['pin']>[1];
      checkCall(change, callRules('changing keys on record', { add: LIST, remove: LIST }, '.*'));
      const timeoutMs = options?.timeoutMs ?? this.#parts.requestTimeoutMs;
      const body: AdminRequest = { op: 'membersPin', node, add, remove };
      return this.#change('changing keys on record', body, { ...options, timeoutMs }, nothing);
    },
  };

  /** Why the oldest call that waits does so; undefined while no call had to ask again. */
  get waitingFor(): FlotillaError | undefined {
    for (const { reason } of this.#waits) if (reason !== undefined) return reason;
    return undefined;
  }

  async nodeStatus(endpoint: string, options?: CallOptions): Promise<NodeReport> {
    return this.#askOne(endpoint, this.#question('asking for status', { op: 'nodeStatus' }, options, nodeReport));
  }

  async stores(endpoint: string, options?: CallOptions): Promise<readonly StoreReport[]> {
    return this.#askOne(endpoint, this.#question('asking for stores', { op: 'stores' }, options, storeReports));
  }

  async vshards(
    endpoint: string,
    options: CallOptions & { readonly groups?: readonly number[] } = {},
  ): Promise<readonly VshardReport[]> {
    const { groups = [], ...call } = record('options', options) as typeof options;
    check('groups', groups, LIST);
    return this.#askOne(endpoint, this.#question('asking for vShards', { op: 'vshards', groups }, call, vshardReports));
  }

  async statuses(options?: CallOptions): Promise<readonly NodeAnswer[]> {
    const asked = new Map<string, Promise<NodeAnswer>>();
    const { endpoints, links } = this.#parts;
    const open = links.open();
    const ask = (address: string): void => {
      if (asked.has(address) || !links.reaches(address)) return;
      // A node is asked by the way that leads to it, not by addresses that may be good inside of its network only.
      if (open.some((link) => link.address !== address && link.advertised.includes(address))) return;
      asked.set(address, this.#status(address, options).then(follow));
    };
    // What answers names others, which are asked too, until nobody new is named.
    const follow = (answer: NodeAnswer): NodeAnswer => {
      for (const peer of peersOf([answer])) if (peer.state !== 'decommissioned') peer.addresses.forEach(ask);
      return answer;
    };
    for (const address of [...endpoints, ...open.map((link) => link.address), ...this.#parts.addresses()]) ask(address);
    let answers: readonly NodeAnswer[] = [];
    while (answers.length < asked.size) answers = await Promise.all(asked.values());
    return eachNodeOnce(answers);
  }

  async #status(endpoint: string, options: CallOptions | undefined): Promise<NodeAnswer> {
    const { requestTimeoutMs, attemptTimeoutMs } = this.#parts;
    const timeoutMs = options?.timeoutMs ?? Math.min(requestTimeoutMs, attemptTimeoutMs, STATUS_MS);
    try {
      const report = await this.nodeStatus(endpoint, { ...options, timeoutMs });
      return { reachable: true, endpoint, report };
    } catch (error) {
      if (options?.signal?.aborted === true) throw error;
      return { reachable: false, endpoint, id: 0, error: silence(toFlotillaError(error), timeoutMs) };
    }
  }

  async groups(options?: CallOptions): Promise<readonly GroupSummary[]> {
    const answers = await this.statuses(options);
    const [first] = answers;
    if (first?.reachable === false && !answers.some(({ reachable }) => reachable)) throw first.error;
    return groupsOf(answers);
  }

  async transfer(group: number, to: number, options?: CallOptions): Promise<void> {
    const timeoutMs = options?.timeoutMs ?? this.#parts.requestTimeoutMs;
    await this.#change('transferring leadership', { op: 'transfer', group, to }, { ...options, timeoutMs }, nothing);
  }

  async rebalance(options: CallOptions & { readonly dryRun?: boolean } = {}): Promise<RebalanceReport> {
    const { dryRun = false, ...call } = record('options', options) as typeof options;
    check('dryRun', dryRun, FLAG);
    const timeoutMs = call.timeoutMs ?? this.#parts.requestTimeoutMs;
    return this.#change('rebalancing', { op: 'rebalance', dryRun }, { ...call, timeoutMs }, rebalanceReport);
  }

  async rebalanceLog(options?: CallOptions): Promise<readonly RebalanceReport[]> {
    return this.#ask(
      this.#question('asking for the rebalancer’s log', { op: 'rebalanceLog' }, options, rebalanceReports),
    );
  }

  async split(
    group: number,
    options: CallOptions & { readonly vshards?: readonly number[]; readonly force?: boolean } = {},
  ): Promise<SplitReport> {
    const { vshards, force = false, ...call } = record('options', options) as typeof options;
    if (vshards !== undefined) check('vshards', vshards, LIST);
    const request: AdminRequest = {
      op: 'split',
      group,
      ...(vshards === undefined ? {} : { vshards }),
      ...forced(force),
    };
    return this.#change('splitting a group', request, call, splitReport);
  }

  async migrate(
    vshard: number,
    node: number,
    options: CallOptions & { readonly force?: boolean } = {},
  ): Promise<MigrationReport> {
    const { force = false, ...call } = record('options', options) as typeof options;
    return this.#change('migrating a vShard', { op: 'migrate', vshard, node, ...forced(force) }, call, migrationReport);
  }

  async setReplicationFactor(factor: number, options: CallOptions & { readonly wait?: boolean } = {}): Promise<void> {
    const { wait = false, ...call } = record('options', options) as typeof options;
    check('wait', wait, FLAG);
    await this.#change('changing the replication factor', { op: 'setReplicationFactor', factor, wait }, call, nothing);
  }

  async repair(options: RepairOptions = {}): Promise<RepairReport> {
    const rules = { ...CALL_RULES, groups: LIST, dryRun: FLAG, startLostGroupsEmpty: FLAG, lostNodes: LIST };
    checkCall(options, callRules('repair', rules, '.*'));
    const { groups, dryRun = false, startLostGroupsEmpty = false, lostNodes, ...call } = options;
    const request: AdminRequest = { op: 'repair', dryRun, startLostGroupsEmpty, groups, lostNodes };
    const question = this.#question(dryRun ? 'planning a repair' : 'repairing', request, call, repairReport);
    if (dryRun) return this.#ask(question);
    // A second attempt would take a survivor for lost that only restarts.
    return this.#ask({
      ...question,
      harmless: false,
      repeatable: false,
      timeoutMs: call.timeoutMs ?? MEMBERS_TIMEOUT_MS,
    });
  }

  /** Closes the connections. Do not call this on `client.admin`: close the client instead. */
  close(): Promise<void> {
    return this.#parts.links.close(clientClosed('asking', 'unknown'));
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  #question<T>(
    name: string,
    request: AdminRequest,
    options: CallOptions | undefined,
    read: (from: string, value: unknown) => T,
  ): Question<T> {
    checkCall(options, callRules(name, CALL_RULES));
    const timeoutMs = options?.timeoutMs ?? this.#parts.requestTimeoutMs;
    return { name, request, harmless: true, repeatable: true, timeoutMs, signal: options?.signal, read };
  }

  async #change<T>(
    name: string,
    request: AdminRequest,
    options: CallOptions | undefined,
    read: (from: string, value: unknown) => T,
    leaving?: number,
  ): Promise<T> {
    checkIds(request);
    checkCall(options, callRules(name, CALL_RULES, DRY_RUN, 'vshards?|keys?|at|groups?|nodes?|to|from'));
    const timeoutMs = options?.timeoutMs ?? MEMBERS_TIMEOUT_MS;
    const repeatable = request.op !== 'membersAdd' && request.op !== 'split';
    const { signal } = options ?? {};
    return this.#ask({ name, request, harmless: false, repeatable, timeoutMs, signal, read, leaving });
  }

  async #askOne<T>(endpoint: string, question: Question<T>): Promise<T> {
    check('endpoint', endpoint, TEXT);
    const link = this.#parts.links.at(endpoint);
    link.forgetFailure();
    return this.#within(question, (signal) => this.#exchange(link, question, signal));
  }

  async #list(options: CallOptions | undefined, except?: string): Promise<readonly MemberReport[]> {
    const question = this.#question('listing members', { op: 'membersList' }, options, memberReports);
    const members = await this.#ask(question, except);
    this.#listed = members.filter(({ state }) => state !== 'decommissioned').flatMap(({ addresses }) => addresses);
    return members;
  }

  /**
   * Asks one node after the other until one answers; what may have been done is asked for again only if it may be done
   * twice.
   */
  #ask<T>(question: Question<T>, except?: string): Promise<T> {
    const { runtime, requestTimeoutMs } = this.#parts;
    const deadline = runtime.now() + question.timeoutMs;
    const takenBy = runtime.now() + requestTimeoutMs;
    return this.#within(question, async (signal, wait) => {
      for (let round = 1; ; round++) {
        for (const link of this.#nodes(except)) {
          try {
            wait.isAsked = true;
            return await this.#exchange(link, question, signal);
          } catch (error) {
            const refusal = toFlotillaError(error);
            if (signal.aborted || failureKind(refusal) === 'refused') throw afterUncertain(refusal, wait);
            const isUnknown = refusal.outcome === 'unknown' && !question.harmless;
            if (isUnknown && question.leaving !== undefined) {
              await this.#untilOut(question.leaving, refusal, link.address, signal);
              return question.read(link.address, null);
            }
            if (isUnknown && !question.repeatable) throw refusal;
            wait.isAsked = false;
            if (isUnknown) wait.uncertain ??= refusal;
            if (wait.reason?.code !== 'QuorumLost' || refusal.code === 'QuorumLost') {
              wait.reason = afterUncertain(refusal, wait);
            }
            this.#redirect(refusal);
          }
        }
        // The long timeout applies only once a node has accepted the change.
        if (runtime.now() >= takenBy) throw timedOut(question.name, requestTimeoutMs, outcomeOf(wait), wait.reason);
        const pauseMs = backoffMs(runtime, RETRY_BACKOFF, round);
        await delay(runtime, skipLateRetry(pauseMs, deadline - runtime.now(), question.timeoutMs), signal);
      }
    });
  }

  /**
   * Waits until a node has left the cluster. The request may have lost its answer because it went to that very node.
   *
   * @throws the error of the request if the node stays
   */
  async #untilOut(node: number, refusal: FlotillaError, asked: string, signal: AbortSignal): Promise<void> {
    const { runtime } = this.#parts;
    const staysAt = runtime.now() + STAYS_MS;
    for (;;) {
      await delay(runtime, LOOK_MS, signal);
      const members = await this.#list({ signal }, asked).catch(() => undefined);
      if (members === undefined) throw refusal;
      const state = members.find(({ id }) => id === node)?.state ?? 'decommissioned';
      if (state === 'decommissioned') return;
      // A node that is asked may not have heard of the decision yet.
      if (state !== 'draining' && runtime.now() >= staysAt) throw refusal;
    }
  }

  async #exchange<T>(link: NodeLink, question: Question<T>, signal: AbortSignal): Promise<T> {
    const reply = await link.request(encodeAdminRequest(question.request), signal);
    return question.read(link.address, decodeJsonReply(reply));
  }

  async #within<T>(question: Question<T>, work: (signal: AbortSignal, wait: Wait) => Promise<T>): Promise<T> {
    const { name, signal, harmless, timeoutMs: ms } = question;
    const wait: Wait = { reason: undefined, isAsked: false, uncertain: undefined };
    const outcome = (): Outcome => (harmless ? 'definite' : outcomeOf(wait));
    const expired = (): FlotillaError => timedOut(name, ms, outcome(), wait.reason);
    this.#waits.add(wait);
    try {
      return await withDeadline(this.#parts.runtime, { ms, signal, expired }, (inner) => work(inner, wait));
    } catch (error) {
      if (signal?.aborted === true && !isFlotillaError(error)) throw aborted(name, error, outcome());
      const known = isUnknownOperation(error) ? tooOld(question, error) : toFlotillaError(error);
      throw harmless ? withOutcome(known, 'definite') : known;
    } finally {
      this.#waits.delete(wait);
    }
  }

  /** The nodes to try, in order: the last known leader, open links, then all other addresses. */
  *#nodes(except: string | undefined): Generator<NodeLink> {
    const { links, endpoints } = this.#parts;
    const given = new Set(except === undefined ? [] : [except]);
    for (;;) {
      const addresses = [
        ...(this.#leaderAddress === undefined ? [] : [this.#leaderAddress]),
        ...links.open().map((link) => link.address),
        ...endpoints,
        ...this.#parts.addresses(),
        ...this.#listed,
      ];
      const next = addresses.find((address) => !given.has(address) && links.reaches(address));
      if (next === undefined) return;
      given.add(next);
      const link = links.at(next);
      if (link.usable) yield link;
    }
  }

  #redirect(error: FlotillaError): void {
    this.#leaderAddress = isFlotillaError(error, 'NotLeader') ? error.details.address : undefined;
  }
}

/** Every release refuses an operation of a later one in these words. */
function isUnknownOperation(error: unknown): error is FlotillaError {
  return isFlotillaError(error, 'MalformedFrame') && error.details.reason.startsWith('unknown operation');
}

function tooOld({ name, request }: Question<unknown>, cause: FlotillaError): FlotillaError {
  return new FlotillaError('IncompatibleVersion', {
    message: `a server runs a release that is too old for ${name}. Upgrade the servers`,
    details: { ours: request.op, theirs: 'an earlier release' },
    outcome: cause.outcome,
    cause,
  });
}

/** Why a node did not tell its status. */
function silence(error: FlotillaError, ms: number): FlotillaError {
  if (error.code !== 'Timeout') return error;
  return new FlotillaError('Timeout', {
    message: `no answer within ${ms} ms: the server is frozen, overloaded or cut off`,
    details: { operation: 'asking for status', ms },
    outcome: 'definite',
    cause: error,
  });
}

/** A refusal is not definite if an earlier attempt may have done something. */
function afterUncertain(refusal: FlotillaError, { uncertain }: Wait): FlotillaError {
  if (uncertain === undefined || refusal.outcome === 'unknown') return refusal;
  const message = `${reasonOf(refusal)}; an earlier attempt: ${reasonOf(uncertain)}`;
  return new FlotillaError(refusal.code, { message, details: refusal.details, outcome: 'unknown', cause: refusal });
}

function forced(force: boolean): { readonly force?: true } {
  check('force', force, FLAG);
  return force ? { force } : {};
}

function outcomeOf({ isAsked, uncertain }: Wait): Outcome {
  return isAsked || uncertain !== undefined ? 'unknown' : 'definite';
}

function nothing(): void {
  return undefined;
}

const NOT_IDS: ReadonlySet<string> = new Set(['op', 'dryRun', 'wait', 'force']);

function checkIds(request: AdminRequest): void {
  for (const [name, value] of Object.entries(request)) {
    if (!NOT_IDS.has(name) && !Array.isArray(value)) check(name, value, WHOLE);
  }
}

interface NamedPeer {
  readonly id: number;
  readonly state: string;
  readonly addresses: readonly string[];
}

function peersOf(answers: readonly NodeAnswer[]): NamedPeer[] {
  return answers.flatMap((answer) => (answer.reachable ? answer.report.peers : []));
}

/**
 * Keeps one answer per node, sorted by id with unknown ids last. A node is reachable if any of its addresses answered.
 */
function eachNodeOnce(answers: readonly NodeAnswer[]): NodeAnswer[] {
  const idOf = new Map<string, number>();
  for (const { id, addresses } of peersOf(answers)) for (const address of addresses) idOf.set(address, id);
  const byId = new Map<number, NodeAnswer>();
  const unknown: NodeAnswer[] = [];
  for (const answer of answers) {
    const id = answer.reachable ? answer.report.id : (idOf.get(answer.endpoint) ?? 0);
    if (id === 0) unknown.push(answer);
    else if (byId.get(id)?.reachable !== true) byId.set(id, answer.reachable ? answer : { ...answer, id });
  }
  const known = [...byId].sort(([a], [b]) => a - b).map(([, answer]) => answer);
  return [...known, ...unknown];
}
