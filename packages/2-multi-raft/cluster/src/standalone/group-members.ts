import { decode } from '@flotilla/bytes/internal';
import { type FlotillaError, notReady } from '@flotilla/errors/internal';
import { delay } from '@flotilla/runtime';
import { ADDRESSES, membersIn, mergeRosters, type Roster } from '../host/catalog/roster.js';
import type { AppliedConfChange } from '../host/group/group-observer.js';
import type { SendRequest } from '../host/peers/peer-requests.js';
import { type Applicant, groupClusterId, memberRemoved, PROBE_PAUSE_MS, rosterToJoin } from './group-admission.js';
import { idsIn } from './member-change.js';
import { EXCHANGE_ROSTERS, ROSTER_TIMEOUT_MS } from './member-probe.js';
import { ONLY_GROUP } from './members.js';
import type { ChangingMembers, NodeParts } from './node-parts.js';

/** A member of the group of a RaftNode. */
export interface GroupMember {
  readonly id: number;
  readonly address: string;
  /** False while a new member catches up. */
  readonly voter: boolean;
  /** Whether this node has a connection to it; true for this node. */
  readonly connected: boolean;
}

/** How long a node that is not a member stays connected, so that it does not dial again at once (ms). */
const STRANGER_MS = 1_000;

/**
 * Keeps the roster of a RaftNode up to date, and its links in line with it. Changes come from the log. Members also
 * exchange rosters when they connect and after each change, for those that were away or get a snapshot.
 */
export class GroupMembers implements ChangingMembers {
  /** The current members by id. The option `members` overrides the addresses in the roster. */
  readonly addresses: Map<number, string> = new Map();
  readonly #applicant: Applicant;
  readonly #save: (roster: Roster) => Promise<void>;
  #roster: Roster | undefined;
  #parts: NodeParts | undefined;

  constructor(applicant: Applicant, roster: Roster | undefined, save: (roster: Roster) => Promise<void>) {
    this.#applicant = applicant;
    this.#save = save;
    this.#adopt(roster);
  }

  /** Undefined until a node that joins has been added, as is `clusterId`. */
  get roster(): Roster | undefined {
    return this.#roster;
  }

  get clusterId(): string | undefined {
    return this.#roster && groupClusterId(this.#applicant.clusterId, this.#roster);
  }

  wasRemoved(id: number): boolean {
    return this.#roster?.removed.includes(id) === true;
  }

  list(): readonly GroupMember[] {
    const voters = [...(this.#roster?.founders ?? []), ...this.#voters];
    return Array.from(this.addresses, ([id, address]) => ({
      id,
      address,
      voter: voters.includes(id),
      connected: id === this.#applicant.id || this.#parts?.links.isConnected(id) === true,
    }));
  }

  /** Call it before the node listens. */
  attach(parts: NodeParts): void {
    this.#parts = parts;
    parts.groups.observe({
      confChangeApplied: (change) => this.#applied(change),
      // Outside of the opening of the group, which these may stop.
      groupAdded: () => void Promise.resolve().then(() => this.#opened(parts)),
    });
    parts.requests.handle(EXCHANGE_ROSTERS, async (theirs, from) => {
      if (from.node !== 0 && theirs !== undefined) this.#merge(theirs);
      if (this.#roster === undefined) throw notAdded(this.#applicant.id);
      return { roster: this.#roster, voters: this.#voters };
    });
  }

  connected(node: number): void {
    // A failure needs no retry: the next connection brings another exchange.
    const links = this.#parts?.links;
    if (links !== undefined) this.#exchange((body, signal) => links.request(node, body, signal)).catch(() => undefined);
  }

  async askStranger(node: number, request: SendRequest): Promise<void> {
    const { runtime, stopping } = this.#applicant;
    await this.#exchange(request).catch(() => undefined);
    if (!this.addresses.has(node)) await delay(runtime, STRANGER_MS, stopping);
  }

  async #exchange(send: SendRequest): Promise<void> {
    const wait = { timeoutMs: ROSTER_TIMEOUT_MS, signal: this.#applicant.stopping };
    const answer = await this.#parts?.requests.ask(send, 'a member', EXCHANGE_ROSTERS, this.#roster, wait);
    if (answer !== undefined) this.#merge(answer.roster);
  }

  get #voters(): readonly number[] {
    return this.#parts?.groups.set.get(ONLY_GROUP)?.confState.voters ?? [];
  }

  #opened(parts: NodeParts): void {
    if (this.#roster === undefined) this.#awaitAddition(parts).catch((error: unknown) => this.#fail(error));
    else this.#stopIfRemoved();
  }

  async #awaitAddition(parts: NodeParts): Promise<void> {
    const { runtime, stopping } = this.#applicant;
    let roster: Roster | undefined;
    while (roster === undefined) {
      await delay(runtime, PROBE_PAUSE_MS, stopping);
      roster = await rosterToJoin(this.#applicant);
    }
    // Before the first entry arrives, so that a restart knows whose log it has.
    await this.#save(roster);
    this.#adopt(roster);
    parts.linkMembers();
  }

  #applied({ index, context, before, after }: AppliedConfChange): void {
    const staying = idsIn(after);
    const removed = idsIn(before).filter((id) => !staying.includes(id));
    if (this.#roster === undefined || (context.length === 0 && removed.length === 0)) return;
    const addresses = context.length === 0 ? new Map<number, string>() : decode(ADDRESSES, context);
    this.#merge({ ...this.#roster, index, addresses, removed });
  }

  #merge(theirs: Roster): void {
    const [ours, parts] = [this.#roster, this.#parts];
    if (ours === undefined || parts === undefined || ours.founders.join() !== theirs.founders.join()) return;
    const merged = mergeRosters(ours, theirs);
    if (merged === ours) return;
    this.#adopt(merged);
    const saving = this.#save(merged);
    parts.watchSave(saving.then(() => this.#stopIfRemoved()));
    for (const { node, connected } of parts.links.report()) if (connected) this.connected(node);
    parts.linkMembers();
  }

  #adopt(roster: Roster | undefined): void {
    const { id: own, members } = this.#applicant;
    this.#roster = roster;
    this.addresses.clear();
    for (const id of roster === undefined || roster.removed.includes(own) ? [own] : membersIn(roster)) {
      this.addresses.set(id, members.get(id) ?? roster?.addresses.get(id) ?? '');
    }
  }

  #stopIfRemoved(): void {
    const { id } = this.#applicant;
    if (this.wasRemoved(id)) this.#fail(memberRemoved(id));
  }

  #fail(error: unknown): void {
    if (!this.#applicant.stopping.aborted) this.#parts?.groups.set.get(ONLY_GROUP)?.fail(error);
  }
}

/** The refusal of a node that waits to join. */
export function notAdded(id: number): FlotillaError<'NotReady'> {
  return notReady(`member ${id} waits to be added: call addMember or replaceMember on a member of the group`);
}
