import { toHex } from '@flotilla/bytes/internal';
import { type FlotillaError, notReady, timedOut } from '@flotilla/errors/internal';
import { METADATA_GROUP, nodeOfIncarnation } from '@flotilla/routing/internal';
import { type Runtime, withDeadline } from '@flotilla/runtime';
import { negotiateVersion, SERVING_LEVEL, understoodLevel, WIRE_VERSIONS } from '@flotilla/wire/internal';
import { waitUntil } from '../../host/async/waits.js';
import { abortedByCaller, wrongLeader } from '../../host/errors.js';
import type { WaitOptions } from '../../host/group-set/hosted-groups.js';
import { validateLevel, validatePin, validateRequestedId } from '../../host/peers/hello-validation.js';
import type { RequestSender } from '../../host/peers/peer-requests.js';
import { leaderUnknown } from '../control/through-leader.js';
import { recordOfId } from '../members/spiffe-record.js';
import type { MetadataEntry } from '../metadata/metadata-entry.js';
import type { MetadataOutcome } from '../metadata/metadata-result.js';
import type { MetadataState } from '../metadata/metadata-state.js';
import type { MetadataView } from '../metadata/metadata-view.js';
import { groupsMissing } from '../placement/placement-plan.js';
import type { ForwardedJoin, JoinAnswer, JoinRequest } from './join-request.js';
import { checkNodeLimits, type CountedNode } from './node-limits.js';

/** Options for a `JoinServer`. */
export interface JoinServerOptions {
  readonly runtime: Runtime;
  readonly view: MetadataView;
  /** The reason why this node does not serve yet, if any. */
  readonly notReady: () => string | undefined;
  /** Whether this node leads group 0 and may act. */
  readonly acting: () => boolean;
  /** The leader of group 0, if known. */
  readonly leader: () => { readonly node: number; readonly addresses: readonly string[] } | undefined;
  readonly propose: (entry: MetadataEntry, options: WaitOptions) => Promise<MetadataOutcome>;
  /** Like `propose`, but also on a node that does not lead. */
  readonly proposeAnywhere: (entry: MetadataEntry, options: WaitOptions) => Promise<unknown>;
  /** Forwards a join to the leader of group 0. */
  readonly forward: (join: ForwardedJoin, signal: AbortSignal) => Promise<JoinAnswer>;
  /** Whether a new server must get its replicas from the rebalancer (default false: it takes all free places). */
  readonly needsPlanning?: () => Promise<boolean>;
  /** Takes out a server that is long dead and holds nothing. Resolves to whether there was one (default: none). */
  readonly makeRoom?: (signal: AbortSignal) => Promise<boolean>;
  /** The targets have changed, so groups must add the node. */
  readonly place: () => void;
}

/** The time in which all groups of a joiner must add it (ms). */
const JOIN_APPLIED_TIMEOUT_MS = 5_000;
/** Timeout of a forwarded join (ms): longer than the leader's wait, and shorter than the joiner's. */
export const FORWARDED_JOIN_TIMEOUT_MS = 6_500;

/**
 * Admits new nodes. Group 0 decides on the node, its id and its groups in one command. Then the leader of each group
 * adds it as a learner. The joiner gets its answer when all of them have reported that. A retry finds the node
 * admitted, and waits for the remaining groups.
 */
export class JoinServer {
  readonly #options: JoinServerOptions;
  readonly #proposed = new Set<CountedNode>();

  constructor(options: JoinServerOptions) {
    this.#options = options;
  }

  /**
   * @throws NotReady, NotLeader (with an address to ask), IncompatibleVersion, Unauthorized, UnknownIncarnation,
   * NodeIdCollision, InvalidArgument, LimitExceeded, Timeout
   */
  async join(request: JoinRequest, from: RequestSender, signal: AbortSignal): Promise<JoinAnswer> {
    this.#checkLeading(from);
    const answer = await this.#admit(validateJoin(request, from, this.#options.view.state), signal);
    return this.#recordId(answer, from, signal);
  }

  /**
   * Admits a joiner that cannot reach group 0's leader, by forwarding the request if this node is not the leader.
   *
   * @throws what `join` throws; Unreachable if this node cannot reach the leader either
   */
  async forward(request: JoinRequest, from: RequestSender, signal: AbortSignal): Promise<JoinAnswer> {
    this.#checkReady();
    const join = validateJoin(request, from, this.#options.view.state);
    const answer = await (this.#options.acting() ? this.#admit(join, signal) : this.#options.forward(join, signal));
    return this.#recordId(answer, from, signal);
  }

  /** Admits a node whose request another member checked and forwarded. @throws any error of `join` */
  async joinForwarded(join: ForwardedJoin, from: RequestSender, signal: AbortSignal): Promise<JoinAnswer> {
    this.#checkLeading(from);
    return this.#admit(join, signal);
  }

  #checkLeading(from: RequestSender): void {
    this.#checkReady();
    if (!this.#options.acting()) throw this.#redirect(from.remote.address);
  }

  #checkReady(): void {
    const reason = this.#options.notReady();
    if (reason !== undefined) throw notReady(reason);
  }

  async #admit({ request, spkiPins }: ForwardedJoin, signal: AbortSignal): Promise<JoinAnswer> {
    const { view, propose, place, needsPlanning, makeRoom } = this.#options;
    const joiner = { ...request.node, spkiPins };
    const isPlanned = joiner.voter && joiner.addresses.length > 0 && (await needsPlanning?.()) === true;
    for (;;) {
      try {
        checkNodeLimits(view.state.topology, this.#proposed, joiner);
        break;
      } catch (full) {
        if ((await makeRoom?.(signal)) !== true) throw full;
      }
    }
    this.#proposed.add(joiner);
    const entry: MetadataEntry = isPlanned
      ? { kind: 'admit-empty', request: joiner }
      : { kind: 'topology', change: { kind: 'admit', request: joiner, learnerOf: request.learnerOf } };
    const { node } = await propose(entry, { signal }).finally(() => this.#proposed.delete(joiner));
    place();
    await this.#untilPlaced(node, signal);
    return { node, metadata: view.state };
  }

  async #recordId(answer: JoinAnswer, { remote }: RequestSender, signal: AbortSignal): Promise<JoinAnswer> {
    const entry = recordOfId(answer.metadata, answer.node, remote.tls?.spiffeId);
    if (entry !== undefined) await this.#options.proposeAnywhere(entry, { signal });
    return answer;
  }

  /** Prefers an address with the scheme that the joiner used, since it may support no other. */
  #redirect(joiner: string): FlotillaError {
    const leader = this.#options.leader();
    if (leader === undefined) return leaderUnknown(METADATA_GROUP);
    const { node, addresses } = leader;
    const address = addresses.find((each) => schemeOf(each) === schemeOf(joiner)) ?? addresses[0];
    const details = { group: METADATA_GROUP, leader: node };
    if (address === undefined)
      return wrongLeader(details, `node ${node} leads group 0, and cannot be dialled: have a member forward`);
    return wrongLeader({ ...details, address }, `ask node ${node} at ${address}, which leads group 0`);
  }

  async #untilPlaced(node: number, signal: AbortSignal): Promise<void> {
    const { runtime, view } = this.#options;
    const expired = (): Error => notPlaced(node, groupsMissing(view.state, node));
    await withDeadline(runtime, { ms: JOIN_APPLIED_TIMEOUT_MS, signal, expired }, (ended) =>
      waitUntil({
        watch: (listener) => view.watch(listener),
        check: () => (groupsMissing(view.state, node).length === 0 ? 'placed' : undefined),
        signal: ended,
        aborted: () => abortedByCaller(`letting in node ${node}`, ended),
      }),
    );
  }
}

/** Identifies the joiner by its connection. @throws IncompatibleVersion, Unauthorized */
function validateJoin(request: JoinRequest, from: RequestSender, state: MetadataState): ForwardedJoin {
  negotiateVersion(WIRE_VERSIONS, request.node.versions);
  validateLevel(understoodLevel(from.hello), 0, Math.max(state.level, SERVING_LEVEL));
  validateRequestedId(request.node.id, from.remote);
  const { tls } = from.remote;
  if (tls?.spiffeId === undefined) return { request, spkiPins: tls === undefined ? [] : [toHex(tls.spkiSha256)] };
  // A repeated join can change the addresses of a node.
  const known = nodeOfIncarnation(state.topology, request.node.incarnation);
  if (known !== undefined) validatePin({ ...known, spiffeIds: state.spiffeIds.get(known.id) }, from.remote);
  return { request, spkiPins: [] };
}

function schemeOf(address: string): string {
  return address.slice(0, address.indexOf(':'));
}

function notPlaced(node: number, missing: readonly number[]): FlotillaError {
  return timedOut('join', JOIN_APPLIED_TIMEOUT_MS, {
    message:
      `node ${node} is known, but groups ${missing.join(', ')} did not take it in within ${JOIN_APPLIED_TIMEOUT_MS} ms. ` +
      'It is safe to try again',
  });
}
