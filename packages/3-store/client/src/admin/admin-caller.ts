import {
  check,
  checkOptions,
  FlotillaError,
  incompatibleVersion,
  isFlotillaError,
  isUnknownOperation,
  type Outcome,
  record,
  TEXT,
  toFlotillaError,
} from '@flotilla/errors/internal';
import {
  type AdminRequest,
  adminRequestOf,
  type AnyOperation,
  checkShape,
  type ClientOperationName,
  clientOperationOf,
  decodeJsonReply,
  encodeAdminRequest,
  type MemberReport,
  type OperationName,
  operationOf,
  type TypesOf,
} from '@flotilla/protocol/internal';
import { delay, type Runtime, withDeadline } from '@flotilla/runtime';
import { callAborted, callTimedOut, invalidAnswer, reasonOf, withOutcome } from '../client-errors.js';
import { backoffMs, RETRY_BACKOFF, skipLateRetry } from '../connection/backoff.js';
import type { NodeLink } from '../connection/node-link.js';
import type { NodeLinks } from '../connection/node-links.js';
import { CALL_RULES } from '../data/arguments.js';
import { RESTRAINT } from '../data/foreign-options.js';
import { callRules, checkCall } from '../data/option-rules.js';
import type { CallOptions } from '../data/requests.js';
import { failureKind } from '../request/retry-rules.js';

/** The default timeout of an operation that may move data, in ms. */
const SLOW_TIMEOUT_MS = 600_000;
/** Interval between polls of the member list while a node leaves, in ms. */
const POLL_MS = 250;
/** If a member is not draining after this long, its removal was never decided, in ms. */
const DRAIN_START_MS = 3_000;
/** A node that had a call for this long has accepted it, in ms. */
const AT_WORK_MS = 1_000;
/** Unknown options that a change refuses, since they ask for another target than its arguments name. */
const OTHER_TARGET = 'vshards?|keys?|at|groups?|nodes?|to|from';

export interface AdminParts {
  readonly links: NodeLinks;
  readonly runtime: Runtime;
  readonly endpoints: readonly string[];
  /** Addresses of the nodes that are known beside the endpoints. */
  addresses(): readonly string[];
  readonly requestTimeoutMs: number;
  readonly attemptTimeoutMs: number;
  /** The caller of the client that owns the links, if there is one. */
  readonly caller?: AdminCaller;
}

type ArgsOf<Name extends OperationName> = {
  readonly [Arg in keyof TypesOf<Name>['args']]: TypesOf<Name>['args'][Arg];
};
type OptionsOf<Name extends OperationName> = CallOptions & {
  readonly [Option in keyof TypesOf<Name>['options']]?: Widened<TypesOf<Name>['options'][Option]> | undefined;
};
type Widened<T> = T extends true ? boolean : T;
type ResultOf<Name extends OperationName> = Promise<TypesOf<Name>['result']>;

/** One call of an operation, with its progress. */
interface Call {
  readonly operation: AnyOperation;
  readonly request: AdminRequest;
  readonly timeoutMs: number;
  readonly signal: AbortSignal | undefined;
  /** Why the nodes that were tried so far did not answer. */
  reason?: FlotillaError;
  /** A node has the request, and may be executing it. */
  isInFlight?: boolean;
  /** The first failure after which a node may have executed the request, or a part of it. */
  uncertain?: FlotillaError;
}

/** Calls admin operations. Its checks, timeouts and retries follow from their rows in the table `AdminOperations`. */
export class AdminCaller {
  readonly parts: AdminParts;
  readonly #calls = new Set<Call>();
  /** The last known leader of group 0. */
  #leaderAddress: string | undefined;
  /** Addresses of the members that were last listed, in case all endpoints leave the cluster. */
  #listed: readonly string[] = [];

  constructor(parts: AdminParts) {
    this.parts = parts;
  }

  /** Why the oldest pending call is retried; undefined if none is. */
  get waitingFor(): FlotillaError | undefined {
    for (const { reason } of this.#calls) if (reason !== undefined) return reason;
    return undefined;
  }

  /** Calls an operation on the first node that answers. */
  async call<Name extends ClientOperationName>(
    op: Name,
    args: ArgsOf<Name>,
    options?: OptionsOf<Name>,
  ): ResultOf<Name> {
    return this.#sendToAny(this.#newCall(op, clientOperationOf(op), args, options)) as ResultOf<Name>;
  }

  /** Calls an operation on one node, once. */
  callAt<Name extends ClientOperationName>(
    endpoint: string,
    op: Name,
    args: ArgsOf<Name>,
    options?: OptionsOf<Name>,
  ): ResultOf<Name> {
    return this.callRowAt(endpoint, op, clientOperationOf(op), args, options) as ResultOf<Name>;
  }

  /** `callAt`, for any row. */
  async callRowAt(
    endpoint: string,
    op: OperationName,
    row: AnyOperation,
    args: Readonly<Record<string, unknown>>,
    options: CallOptions | undefined,
  ): Promise<unknown> {
    const call = this.#newCall(op, row, args, options);
    check('endpoint', endpoint, TEXT);
    const link = this.parts.links.at(endpoint);
    link.forgetFailure();
    return this.#withDeadline(call, (signal) => exchange(link, call, signal));
  }

  /** Calls `membersList`, and keeps the members' addresses for later calls. @param except A node not to ask */
  async listMembers(options: CallOptions | undefined, except?: string): Promise<readonly MemberReport[]> {
    const members = (await this.#sendToAny(
      this.#newCall('membersList', clientOperationOf('membersList'), {}, options),
      except,
    )) as MemberReport[];
    this.#listed = members.filter(({ state }) => state !== 'decommissioned').flatMap(({ addresses }) => addresses);
    return members;
  }

  /** @throws {FlotillaError} InvalidArgument */
  #newCall(
    op: OperationName,
    row: AnyOperation,
    args: Readonly<Record<string, unknown>>,
    options: CallOptions = {},
  ): Call {
    const given = record('options', options);
    checkArguments(op, row, args, given);
    const request = adminRequestOf(op, row, { ...pick(args, row.args), ...pick(given, row.options) });
    const isRead = row.dryRunAction !== undefined && given['dryRun'] === true;
    const operation: AnyOperation = isRead ? { ...row, action: row.dryRunAction, effect: 'read' } : row;
    const { signal, timeoutMs = row.isSlow && !isRead ? SLOW_TIMEOUT_MS : this.parts.requestTimeoutMs } = options;
    return { operation, request, timeoutMs, signal };
  }

  /** Tries one node after another until one answers. After an unknown outcome it goes on only if that is safe. */
  #sendToAny(call: Call, except?: string): Promise<unknown> {
    const { runtime, requestTimeoutMs } = this.parts;
    const { action, effect, removes } = call.operation;
    const deadline = runtime.now() + call.timeoutMs;
    let acceptedBy = runtime.now() + requestTimeoutMs;
    return this.#withDeadline(call, async (signal) => {
      for (let round = 1; ; round++) {
        for (const link of this.#nodes(except)) {
          const sentAt = runtime.now();
          try {
            call.isInFlight = true;
            return await exchange(link, call, signal);
          } catch (error) {
            const failure = toFlotillaError(error);
            if (signal.aborted || failureKind(failure) === 'refused') throw afterUncertain(failure, call);
            if (failure.outcome === 'unknown' && effect !== 'read') {
              if (removes !== undefined)
                return this.#untilRemoved(removes(call.request), failure, link.address, signal);
              if (effect === 'once') throw failure;
              // The node that was lost may have worked for long, and the next one needs time to accept the change too.
              const isLost = failure.code === 'Shutdown' || failure.code === 'ConnectionClosed';
              if (call.uncertain === undefined || (isLost && runtime.now() - sentAt >= AT_WORK_MS))
                acceptedBy = runtime.now() + requestTimeoutMs;
              call.uncertain ??= failure;
            }
            call.isInFlight = false;
            if (call.reason?.code !== 'QuorumLost' || failure.code === 'QuorumLost') {
              call.reason = afterUncertain(failure, call);
            }
            this.#leaderAddress = isFlotillaError(failure, 'NotLeader') ? failure.details.address : undefined;
          }
        }
        // The long timeout applies only once a node has accepted the change.
        if (runtime.now() >= acceptedBy) throw callTimedOut(action, requestTimeoutMs, outcomeOf(call), call.reason);
        const pauseMs = backoffMs(runtime, RETRY_BACKOFF, round);
        await delay(runtime, skipLateRetry(pauseMs, deadline - runtime.now(), call.timeoutMs), signal);
      }
    });
  }

  /**
   * Waits until a node has left the cluster. The request may have lost its answer because it went to that very node.
   *
   * @throws `failure`, the error of that request, if the node stays or no other node can tell
   */
  async #untilRemoved(node: number, failure: FlotillaError, asked: string, signal: AbortSignal): Promise<void> {
    const { runtime } = this.parts;
    const drainingBy = runtime.now() + DRAIN_START_MS;
    for (;;) {
      await delay(runtime, POLL_MS, signal);
      const members = await this.listMembers({ signal }, asked).catch(() => Promise.reject(failure));
      const state = members.find(({ id }) => id === node)?.state ?? 'decommissioned';
      if (state === 'decommissioned') return;
      // The node that answered may not have heard of the decision yet.
      if (state !== 'draining' && runtime.now() >= drainingBy) throw failure;
    }
  }

  async #withDeadline(call: Call, work: (signal: AbortSignal) => Promise<unknown>): Promise<unknown> {
    const { operation, signal, timeoutMs: ms } = call;
    const { action, effect } = operation;
    const outcome = (): Outcome => (effect === 'read' ? 'definite' : outcomeOf(call));
    const expired = (): FlotillaError => callTimedOut(action, ms, outcome(), call.reason);
    this.#calls.add(call);
    try {
      return await withDeadline(this.parts.runtime, { ms, signal, expired }, work);
    } catch (error) {
      if (signal?.aborted === true && !isFlotillaError(error)) throw callAborted(action, error, outcome());
      const failure = isUnknownOperation(error) ? serverTooOld(call, error) : toFlotillaError(error);
      throw effect === 'read' ? withOutcome(failure, 'definite') : failure;
    } finally {
      this.#calls.delete(call);
    }
  }

  /** The nodes to try, in order: the last known leader, open links, then all other addresses. */
  *#nodes(except: string | undefined): Generator<NodeLink> {
    const { links, endpoints } = this.parts;
    const tried = new Set([except]);
    for (;;) {
      const addresses = [
        this.#leaderAddress,
        ...links.open().map((link) => link.address),
        ...endpoints,
        ...this.parts.addresses(),
        ...this.#listed,
      ];
      const next = addresses.find((address) => address !== undefined && !tried.has(address) && links.reaches(address));
      if (next === undefined) return;
      tried.add(next);
      const link = links.at(next);
      if (link.usable) yield link;
    }
  }
}

/** @throws {FlotillaError} InvalidArgument */
function checkArguments(
  op: OperationName,
  { action, effect, isDestructive, args: argFields = {}, options: optionFields = {} }: AnyOperation,
  args: Readonly<Record<string, unknown>>,
  options: Readonly<Record<string, unknown>>,
): void {
  for (const [name, { rule, isOptional }] of Object.entries(argFields)) {
    if (!isOptional || args[name] !== undefined) check(name, args[name], rule);
  }
  const ownRules = Object.fromEntries(Object.entries(optionFields).map(([name, { rule }]) => [name, rule]));
  if (isDestructive) return checkCall(options, callRules(op, { ...CALL_RULES, ...ownRules }, '.*'));
  checkOptions(options, { ...CALL_RULES, ...ownRules });
  const others = Object.fromEntries(Object.entries(options).filter(([name]) => !Object.hasOwn(ownRules, name)));
  checkCall(others, callRules(action, CALL_RULES, ...(effect === 'read' ? [] : [RESTRAINT, OTHER_TARGET])));
}

function pick(values: Readonly<Record<string, unknown>>, fields: object = {}): Record<string, unknown> {
  return Object.fromEntries(Object.keys(fields).map((name) => [name, values[name]]));
}

async function exchange(link: NodeLink, { operation, request }: Call, signal: AbortSignal): Promise<unknown> {
  const result = decodeJsonReply(await link.request(encodeAdminRequest(request), signal));
  if (operation.result === undefined) return undefined;
  try {
    checkShape(result, operation.result);
  } catch (error) {
    throw invalidAnswer(link.address, error, 'unknown');
  }
  return result;
}

function serverTooOld({ operation, request }: Call, cause: FlotillaError): FlotillaError {
  const message = `a server runs a release that is too old for ${operation.action}. Upgrade the servers`;
  return incompatibleVersion(request.op, 'an earlier release', message, { outcome: cause.outcome, cause });
}

/** A refusal is not definite if an earlier attempt may have done something. */
function afterUncertain(refusal: FlotillaError, { uncertain }: Call): FlotillaError {
  if (uncertain === undefined || refusal.outcome === 'unknown') return refusal;
  const message = `${reasonOf(refusal)}; an earlier attempt: ${reasonOf(uncertain)}`;
  return new FlotillaError(refusal.code, { message, details: refusal.details, outcome: 'unknown', cause: refusal });
}

function outcomeOf({ isInFlight, uncertain }: Call): Outcome {
  return isInFlight === true || uncertain !== undefined ? 'unknown' : 'definite';
}

/** Calls an operation of `ToolOperations` on one node, once. */
export function callToolAt<Name extends Exclude<OperationName, ClientOperationName>>(
  caller: AdminCaller,
  endpoint: string,
  op: Name,
  args: ArgsOf<Name>,
  options?: OptionsOf<Name>,
): ResultOf<Name> {
  return caller.callRowAt(endpoint, op, operationOf(op), args, options) as ResultOf<Name>;
}
