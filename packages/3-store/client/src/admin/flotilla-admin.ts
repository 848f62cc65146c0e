import {
  FlotillaError,
  invalidArgument,
  invalidConfig,
  isFlotillaError,
  LIST,
  notReady,
  record,
  timedOut,
  toFlotillaError,
  WHOLE,
} from '@flotilla/errors/internal';
import type {
  ErasureReport,
  MigrationReport,
  PublicTokenKey,
  RebalanceReport,
  RepairReport,
  SplitReport,
  StoreReport,
  TakenPoint,
  VshardReport,
} from '@flotilla/protocol';
import type { PeerReport } from '@flotilla/wire';
import { clientClosed } from '../client-errors.js';
import { type ClientOptions, clientSettings } from '../client-options.js';
import { linkOptionsOf, NodeLinks } from '../connection/node-links.js';
import { RESTRAINT } from '../data/foreign-options.js';
import { callRules, checkCall } from '../data/option-rules.js';
import type { CallOptions } from '../data/requests.js';
import type {
  AdminClient,
  CertificatesAdmin,
  GroupSummary,
  MembersAdmin,
  NodeAnswer,
  NodeReport,
  RepairOptions,
  TokensAdmin,
} from './admin-api.js';
import { AdminCaller, type AdminParts } from './admin-caller.js';
import { groupsOf } from './group-summaries.js';

/** A node that does not report its status within this time is shown as unreachable, in ms. */
const STATUS_MS = 1_500;
/** TCP, TLS, HTTP, the hellos and the request. */
const STATUS_ROUND_TRIPS = 5;

/** Options for `FlotillaAdmin.open`. */
export type AdminOptions = Pick<
  ClientOptions,
  'endpoints' | 'transports' | 'closeTransports' | 'token' | 'runtime' | 'requestTimeoutMs' | 'attemptTimeoutMs'
>;

/** The caller behind an admin client. With it, a command can use an operation that has no public method. */
export function callerOf(admin: AdminClient): AdminCaller {
  const { caller } = admin as Partial<FlotillaAdmin>;
  if (caller === undefined) throw invalidArgument('admin', 'admin must be a FlotillaAdmin');
  return caller;
}

/** The admin client. It works as far as possible while nodes are down or groups have no leader. */
export class FlotillaAdmin implements AdminClient, AsyncDisposable {
  readonly #parts: AdminParts;
  readonly #caller: AdminCaller;

  /** @internal With a tag, Vue does not wrap this object in a Proxy, through which private fields cannot be read. */
  get [Symbol.toStringTag](): string {
    return 'FlotillaAdmin';
  }

  /** For a client's `admin`; use `open` otherwise. */
  constructor(parts: AdminParts) {
    this.#parts = parts;
    this.#caller = parts.caller ?? new AdminCaller(parts);
  }

  /** @internal */
  get caller(): AdminCaller {
    return this.#caller;
  }

  /** Creates an admin client, which connects on first use. @throws {FlotillaError} InvalidConfig or InvalidArgument */
  static open(options: AdminOptions): FlotillaAdmin {
    const settings = clientSettings(options);
    const linkOptions = linkOptionsOf(options, settings);
    return new FlotillaAdmin({ ...settings, ...linkOptions, links: new NodeLinks(linkOptions), addresses: () => [] });
  }

  readonly members: MembersAdmin = {
    list: (options) => this.#caller.listMembers(options),
    add: async (request, options) => {
      const args = record('request', request ?? {});
      checkCall(request, callRules('adding a member', { nodeId: WHOLE }, RESTRAINT, 'id|node|voter|learner'));
      return this.#caller.call('membersAdd', args, options);
    },
    remove: (node, options) => this.#caller.call('membersRemove', { node }, options),
    replace: (oldNode, newNode, options) => this.#caller.call('membersReplace', { oldNode, newNode }, options),
    keep: (node, options) => this.#caller.call('membersKeep', { node }, options ?? {}),
    cordon: async (node, options) => {
      const { durationMs, ...call } = record('options', options ?? {}) as NonNullable<typeof options>;
      return durationMs === undefined
        ? this.#caller.call('membersCordon', { node }, call)
        : this.#caller.call('membersCordonFor', { node, durationMs }, call);
    },
    uncordon: (node, options) => this.#caller.call('membersUncordon', { node }, options ?? {}),
    pin: async (node, change, options) => {
      checkCall(record('change', change), callRules('changing keys on record', { add: LIST, remove: LIST }, '.*'));
      const { add = [], remove = [] } = change;
      return this.#caller.call('membersPin', { node, add, remove }, options ?? {});
    },
  };

  readonly tokens: TokensAdmin = {
    addKey: (publicKey, options) =>
      this.#caller.call('tokensAddKey', { publicKey: publicKey as PublicTokenKey }, options),
    removeKey: async (id, options) => {
      // The operation itself ignores an unknown id, so that it can be repeated. A typo must not look like success.
      const ids = (await this.tokens.list(options)).keys.map((key) => key.id);
      if (!ids.includes(id))
        throw invalidArgument('id', `no token key has this id; the cluster has ${ids.join(', ') || 'none'}`);
      return this.#caller.call('tokensRemoveKey', { id }, options);
    },
    revoke: (subject, options) => this.#caller.call('tokensRevoke', { subject }, options),
    list: (options) => this.#caller.call('tokensList', {}, options),
  };

  readonly certificates: CertificatesAdmin = {
    revoke: (pins, options) => this.#caller.call('certificatesRevoke', { pins: [pins].flat() }, options),
    list: (options) => this.#caller.call('certificatesList', {}, options),
  };

  /** Why the oldest pending call is retried; undefined if none is. */
  get waitingFor(): FlotillaError | undefined {
    return this.#caller.waitingFor;
  }

  nodeStatus(endpoint: string, options?: CallOptions): Promise<NodeReport> {
    return this.#caller.callAt(endpoint, 'nodeStatus', {}, options) as Promise<NodeReport>;
  }

  stores(endpoint: string, options?: CallOptions): Promise<readonly StoreReport[]> {
    return this.#caller.callAt(endpoint, 'stores', {}, options);
  }

  async vshards(
    endpoint: string,
    options: CallOptions & { readonly groups?: readonly number[] } = {},
  ): Promise<readonly VshardReport[]> {
    const { groups = [], ...call } = record('options', options) as typeof options;
    return this.#caller.callAt(endpoint, 'vshards', { groups }, call);
  }

  transfer(group: number, to: number, options?: CallOptions): Promise<void> {
    return this.#caller.call('transfer', { group, to }, options ?? {});
  }

  rebalance(options?: CallOptions & { readonly dryRun?: boolean }): Promise<RebalanceReport> {
    return this.#caller.call('rebalance', {}, options);
  }

  rebalanceLog(options?: CallOptions): Promise<readonly RebalanceReport[]> {
    return this.#caller.call('rebalanceLog', {}, options);
  }

  erase(options?: CallOptions): Promise<ErasureReport> {
    return this.#caller.call('erase', {}, options);
  }

  async backupNow(options?: CallOptions): Promise<TakenPoint> {
    const answer = await this.#caller.call('backupNow', {}, options);
    if ('point' in answer) return answer.point;
    const { failure, reason } = answer;
    if (failure === 'no-backups') throw invalidConfig('backups', reason, { message: reason });
    if (failure === 'cluster') throw notReady(reason);
    throw new FlotillaError('StorageFailed', {
      message: reason,
      details: { operation: 'backup' },
      outcome: 'definite',
    });
  }

  backupOff(options?: CallOptions): Promise<void> {
    return this.#caller.call('backupOff', {}, options);
  }

  pauseMoves(options?: CallOptions): Promise<void> {
    return this.#caller.call('pauseMoves', {}, options);
  }

  resumeMoves(options?: CallOptions): Promise<void> {
    return this.#caller.call('resumeMoves', {}, options);
  }

  split(group: number, options?: CallOptions & { readonly vshards?: readonly number[] }): Promise<SplitReport> {
    return this.#caller.call('split', { group }, options);
  }

  migrate(vshard: number, node: number, options?: CallOptions): Promise<MigrationReport> {
    return this.#caller.call('migrate', { vshard, node }, options);
  }

  setReplicationFactor(factor: number, options?: CallOptions & { readonly wait?: boolean }): Promise<void> {
    return this.#caller.call('setReplicationFactor', { factor }, options);
  }

  repair(options?: RepairOptions): Promise<RepairReport> {
    return this.#caller.call('repair', {}, options);
  }

  async statuses(options?: CallOptions): Promise<readonly NodeAnswer[]> {
    const asked = new Map<string, Promise<NodeAnswer>>();
    const { endpoints, links } = this.#parts;
    const open = links.open();
    const ask = (address: string): void => {
      if (asked.has(address) || !links.reaches(address)) return;
      // Use the open link to a node. The addresses that it advertises may work only inside its own network.
      if (open.some((link) => link.address !== address && link.advertised.includes(address))) return;
      asked.set(address, this.#status(address, options).then(follow));
    };
    // Each answer names the node's peers. They are asked too, until no new one appears.
    const follow = (answer: NodeAnswer): NodeAnswer => {
      for (const peer of peersOf([answer])) if (peer.state !== 'decommissioned') peer.addresses.forEach(ask);
      return answer;
    };
    for (const address of [...endpoints, ...open.map((link) => link.address), ...this.#parts.addresses()]) ask(address);
    let answers: readonly NodeAnswer[] = [];
    while (answers.length < asked.size) answers = await Promise.all(asked.values());
    return eachNodeOnce(answers);
  }

  async #status(endpoint: string, options: CallOptions | undefined, graceMs: number = 0): Promise<NodeAnswer> {
    const { requestTimeoutMs, attemptTimeoutMs, links } = this.#parts;
    const timeoutMs = options?.timeoutMs ?? (graceMs || Math.min(requestTimeoutMs, attemptTimeoutMs, STATUS_MS));
    try {
      const report = await this.nodeStatus(endpoint, { ...options, timeoutMs });
      return { reachable: true, endpoint, report };
    } catch (error) {
      if (options?.signal?.aborted === true) throw error;
      // If other nodes are far, this one may be too.
      const farMs = STATUS_ROUND_TRIPS * Math.max(0, ...links.open().map((link) => link.roundTripMs));
      const mayWait = graceMs === 0 && options?.timeoutMs === undefined && isFlotillaError(error, 'Timeout');
      if (mayWait && farMs > timeoutMs / 2) return this.#status(endpoint, options, Math.min(farMs, requestTimeoutMs));
      return { reachable: false, endpoint, id: 0, error: noStatus(toFlotillaError(error), timeoutMs) };
    }
  }

  async groups(options?: CallOptions): Promise<readonly GroupSummary[]> {
    const answers = await this.statuses(options);
    const [first] = answers;
    if (first?.reachable === false && !answers.some(({ reachable }) => reachable)) throw first.error;
    return groupsOf(answers);
  }

  /** Closes the connections. Do not call this on `client.admin`: close the client instead. */
  close(): Promise<void> {
    return this.#parts.links.close(clientClosed('asking', 'unknown'));
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}

const admins = new WeakMap<AdminCaller, FlotillaAdmin>();

/** The admin client around a client's caller. All scopes of that client get the same one. */
export function adminOf(caller: AdminCaller): FlotillaAdmin {
  const admin = admins.get(caller) ?? new FlotillaAdmin({ ...caller.parts, caller });
  admins.set(caller, admin);
  return admin;
}

/** Explains the timeout of a status request. */
function noStatus(error: FlotillaError, ms: number): FlotillaError {
  if (error.code !== 'Timeout') return error;
  const message = `no answer within ${ms} ms: the server is frozen, overloaded or cut off`;
  return timedOut('asking for status', ms, { message, outcome: 'definite', cause: error });
}

function peersOf(answers: readonly NodeAnswer[]): PeerReport[] {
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
