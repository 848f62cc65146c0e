import { check, incompatibleVersion, notReady, TEXT } from '@flotilla/errors/internal';
import { onAbort } from '@flotilla/runtime';
import { canonicalAddress, isAdvertisable } from '@flotilla/routing/internal';
import { argumentError } from '../host/errors.js';
import { GenerationKeeper, localGeneration } from '../host/session/generation-keeper.js';
import { callWithKey, type CommandCallOptions, KEYS_LEVEL } from '../host/session/keyed-command.js';
import { type CallOptions, Retries } from '../host/session/retries.js';
import { SessionCalls } from '../host/session/session-calls.js';
import { SessionExpiry } from '../host/session/session-expiry.js';
import { decodeSessionResult } from '../host/session/session-result.js';
import { type GroupMembers, notAdded } from './group-members.js';
import { PROPOSE_TO_GROUP } from './leader-requests.js';
import { CHANGE_MEMBERS, MemberSteps, type WantedChange } from './member-steps.js';
import { ONLY_GROUP } from './members.js';
import type { NodeParts } from './node-parts.js';

/** A new member may have to fetch a snapshot first (ms). */
const CHANGE_TIMEOUT_MS = 60_000;
/** The sessions of a group that is never split all have this vShard. */
const VSHARD = 0;

/** The calls of a RaftNode that are repeated until they are answered: exactly-once commands and changes of members. */
export class GroupCalls {
  readonly #parts: NodeParts;
  readonly #members: GroupMembers;
  readonly #retries: Retries;
  readonly #sessions: SessionCalls;
  readonly #steps: MemberSteps;

  constructor(parts: NodeParts, members: GroupMembers, hasSessions: boolean) {
    const { runtime, groups, requests, stopping } = parts;
    this.#parts = parts;
    this.#members = members;
    this.#retries = new Retries(runtime, () => groups.set.get(ONLY_GROUP)?.refusal());
    this.#sessions = new SessionCalls(
      this.#retries,
      (_vshard, envelope) => this.#send(envelope),
      () => localGeneration(groups, ONLY_GROUP),
    );
    this.#steps = new MemberSteps(parts, members);
    requests.handle(CHANGE_MEMBERS, (request) => this.#steps.next(request));
    if (!hasSessions) return;
    const expiry = new SessionExpiry({ groups, runtime });
    const generations = new GenerationKeeper({ groups, runtime });
    onAbort(stopping, () => {
      expiry[Symbol.dispose]();
      generations[Symbol.dispose]();
    });
  }

  call(command: Uint8Array, options: CommandCallOptions): Promise<Uint8Array> {
    const { idempotencyKey: key } = options;
    if (key === undefined) return this.#sessions.call(VSHARD, command, options);
    return callWithKey(this.#retries, { vshard: VSHARD, scope: '', key, command }, options, (envelope) => {
      // A single group has no cluster level. An old member that is down now stops at the command, until it is upgraded.
      for (const node of this.#members.addresses.keys()) {
        const level = this.#parts.links.understoodLevelOf(node) ?? KEYS_LEVEL;
        if (level < KEYS_LEVEL)
          throw incompatibleVersion(`${KEYS_LEVEL}`, `${level}`, `idempotencyKey needs release 0.12 on member ${node}`);
      }
      return this.#send(envelope);
    });
  }

  async #send(command: Uint8Array): Promise<Uint8Array> {
    const { groups, leader } = this.#parts;
    this.#checkAdded();
    const here = (): ReturnType<typeof groups.proposeToGroup> => groups.proposeToGroup(ONLY_GROUP, command);
    const { result } = await leader.askLeader(ONLY_GROUP, PROPOSE_TO_GROUP, { group: ONLY_GROUP, command }, here);
    return decodeSessionResult(result);
  }

  /** Asks the leader for one step after the other. Resolves when this node has applied the last one, too. */
  async changeMembers(operation: string, wanted: WantedChange, options: CallOptions): Promise<void> {
    const { groups, leader } = this.#parts;
    if (wanted.add !== undefined) this.#checkAddress(wanted.add.address);
    const isLeaving = wanted.remove === groups.nodeId;
    const { timeoutMs = CHANGE_TIMEOUT_MS } = options;
    try {
      await this.#retries.run(operation, { ...options, timeoutMs }, async (attempts, signal) => {
        this.#checkAdded();
        const request = { ...wanted, isRepeat: attempts.mayHaveApplied };
        const remains = await attempts.track(() =>
          leader.askLeader(ONLY_GROUP, CHANGE_MEMBERS, request, () => this.#steps.next(request)),
        );
        if (remains !== undefined) throw notReady(remains);
        if (!isLeaving) await groups.readIndex(ONLY_GROUP, { signal });
      });
    } catch (error) {
      // A member that removes itself stops before it gets the answer.
      const hasLeft = isLeaving && this.#members.wasRemoved(groups.nodeId);
      if (!hasLeft || (wanted.add !== undefined && this.#members.roster?.addresses.has(wanted.add.id) !== true))
        throw error;
    }
  }

  #checkAdded(): void {
    if (this.#members.roster === undefined) throw notAdded(this.#parts.groups.nodeId);
  }

  #checkAddress(address: string): void {
    check('address', address, TEXT);
    if (isAdvertisable(canonicalAddress(address)) && this.#parts.links.canDial(address)) return;
    throw argumentError('address', `this member cannot dial ${address}: check its scheme and port`);
  }
}
