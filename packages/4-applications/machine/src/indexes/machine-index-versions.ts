import { notReady } from '@flotilla/errors/internal';
import { mainLocationOf } from '@flotilla/protocol/internal';
import type { Timer } from '@flotilla/runtime';
import type { MachineCode } from '../instance/machine-code.js';
import type { MemberCode } from '../replica/member-code.js';
import { chooseVersion, declaredVersion } from './version-choice.js';
import { type Announcement, INDEX_VERSIONS } from './version-requests.js';
import { VersionReview, type ReviewParts } from './version-review.js';
import type { Example } from './examples.js';
import { IndexBuilds } from './index-builds.js';
import { type Holding, type Holdings, type IndexPlan, mainOf, planOf } from './index-plan.js';
import { vshardsByGroup } from './instance-walks.js';

/** After its start, a member lets commands and searches wait this long for the versions of all (ms). */
const SETTLE_MS = 3_000;
/** How long it waits for a replica to catch up, before it takes examples from it (ms). */
const READ_MS = 1_000;
/** Once one replica has caught up, it does without the others after this time (ms). */
const STRAGGLERS_MS = 10_000;
/** A side location stays this long after the main one is complete, for those who read it page by page (ms). */
const LINGER_MS = 60_000;

export interface IndexVersionParts extends ReviewParts {
  readonly members: MemberCode;
}

interface Heard {
  readonly hostEpoch: number | undefined;
  readonly announcement: Announcement;
  /** The last of this member's announcements that the other one has. */
  confirmed: number;
}

/**
 * Knows to which version each index of one machine belongs, on this member and on the others. Safety does not rest on
 * it: a leader that lacks a version removes its marks from each vShard that it writes.
 */
export class MachineIndexVersions {
  readonly review: VersionReview;
  readonly #parts: IndexVersionParts;
  readonly #machine: string;
  readonly #code: MachineCode;
  readonly #heard = new Map<number, Heard>();
  readonly #asking = new Set<number>();
  readonly #refuted = new Map<string, Set<string>>();
  /** By index: since when its main location is complete on all members that hold its version. */
  readonly #completeSince = new Map<string, number>();
  readonly #settling = Promise.withResolvers<void>();
  #settleTimer: Timer | undefined;
  #hasSettled = false;
  #announced: Announcement;
  /** They are not announced while they rest on replicas that may be behind. */
  #own: readonly Holding[] = [];
  #firstReadAt = Infinity;
  /** What the last review has seen. */
  #reviewed: string | undefined;
  #reviewing: Promise<void> | undefined;
  #plan: IndexPlan;
  #isInUse: boolean;
  #alarmsHeard = 0;

  constructor(parts: IndexVersionParts, machine: string, code: MachineCode) {
    this.#parts = parts;
    this.#machine = machine;
    this.#code = code;
    this.review = new VersionReview(parts, machine, code);
    this.#isInUse = code.newestIndexes.length > 0;
    const startedAtMs = Math.floor(parts.runtime.wallClock());
    this.#announced = {
      machine,
      serial: 1,
      startedAtMs,
      doubts: 0,
      alarms: 0,
      holdings: this.#isInUse ? undefined : [],
    };
    this.#plan = planOf(parts.peers.nodeId, code.version, new Map());
  }

  /** The same object for as long as nothing changes. */
  get plan(): IndexPlan {
    return this.#plan;
  }

  /** Whether this member or another has indexes. */
  get isInUse(): boolean {
    return this.#isInUse;
  }

  /** Whether all live members have chosen their versions. Before, a build might destroy one that is needed. */
  get isSettled(): boolean {
    const others = this.#others();
    const hasChosen = (node: number): boolean => this.#announcementOf(node)?.holdings !== undefined;
    return this.#announced.holdings !== undefined && others?.every(hasChosen) === true;
  }

  get holdings(): Holdings {
    const others = Array.from(this.#announcements(), ([node, { holdings = [] }]) => [node, holdings] as const);
    return new Map([[this.#parts.peers.nodeId, this.#own], ...others]);
  }

  /** The different functions that the live members have, by their texts. */
  get texts(): readonly string[] {
    return [...new Set([...this.holdings.values()].flat().map(({ text }) => text))].sort();
  }

  /** Changes whenever other code may have written entries that count as this member's. */
  get suspicion(): string {
    return `${this.#alarmsHeard + this.#announced.alarms} ${this.texts.join()}`;
  }

  /** A promise while the first plan is awaited. It never rejects. */
  whenSettled(): Promise<void> | undefined {
    if (this.#hasSettled) return undefined;
    this.#isInUse = true;
    this.#settleTimer ??= this.#parts.runtime.setTimer(SETTLE_MS, () => this.#settle());
    this.tick();
    return this.#settling.promise;
  }

  /** Takes the announcement of another member, and returns this one's. */
  hear(node: number, hostEpoch: number | undefined, announcement: Announcement): Announcement {
    const known = this.#heard.get(node);
    const isSameProcess = known !== undefined && known.hostEpoch === hostEpoch;
    if (!isSameProcess || announcement.serial > known.announcement.serial) {
      if (announcement.alarms > (isSameProcess ? known.announcement.alarms : 0)) this.#alarmsHeard++;
      this.#heard.set(node, { hostEpoch, announcement, confirmed: isSameProcess ? known.confirmed : 0 });
      this.#isInUse = true;
      this.#update();
    }
    return this.#announced;
  }

  /** The stored entries of an instance are not those of the plan. Resolves once this member has compared again. */
  async doubt(example: Example): Promise<void> {
    this.review.addDoubt(example);
    this.#announce({ doubts: this.#announced.doubts + 1 });
    await this.#reviewing;
    this.tick();
    await this.#reviewing;
    if (this.#reviewed !== this.#situation()) throw notReady('the members are comparing their indexes');
  }

  /** Like `doubt`, in a group that another member leads. All leaders then check their instances again. */
  alarm(example: Example): Promise<void> {
    this.#announce({ alarms: this.#announced.alarms + 1 });
    return this.doubt(example);
  }

  /** Call it several times a second. */
  tick(): void {
    if (!this.#isInUse) return;
    this.#update();
    const others = this.#others();
    if (others === undefined) return;
    for (const node of others) void this.#exchange(node);
    const hasHeardAll = others.every((node) => this.#announcementOf(node) !== undefined);
    if (!hasHeardAll || this.#reviewing !== undefined || this.#reviewed === this.#situation()) return;
    const ended = (hasChosen: boolean): void => {
      this.#reviewing = undefined;
      if (hasChosen) this.tick();
    };
    // After a failure, the next tick tries again.
    this.#reviewing = this.#choose().then(ended, () => ended(false));
  }

  stop(): void {
    this.#settle();
  }

  #settle(): void {
    this.#hasSettled = true;
    this.#settleTimer?.cancel();
    this.#settling.resolve();
  }

  /** The other live members that run the machine. Undefined while one has not told its code. */
  #others(): readonly number[] | undefined {
    const { members, peers } = this.#parts;
    return members.knownRunnersOf(this.#machine)?.filter((node) => node !== peers.nodeId && members.isAlive(node));
  }

  #announcementOf(node: number): Announcement | undefined {
    const heard = this.#heard.get(node);
    return heard?.hostEpoch === this.#parts.peers.hostEpochOf(node) ? heard?.announcement : undefined;
  }

  #announcements(): Map<number, Announcement> {
    const live = [...this.#heard].filter(([node]) => this.#parts.members.isAlive(node) && this.#announcementOf(node));
    return new Map(live.map(([node, { announcement }]) => [node, announcement]));
  }

  async #exchange(node: number): Promise<void> {
    const { peers } = this.#parts;
    const [hostEpoch, sent] = [peers.hostEpochOf(node), this.#announced];
    const isCurrent = this.#announcementOf(node) !== undefined && this.#heard.get(node)?.confirmed === sent.serial;
    if (isCurrent || this.#asking.has(node)) return;
    this.#asking.add(node);
    // The next tick asks again.
    const answer = await peers.call(node, INDEX_VERSIONS, sent).catch(() => undefined);
    this.#asking.delete(node);
    if (answer === undefined || peers.hostEpochOf(node) !== hostEpoch) return;
    this.hear(node, hostEpoch, answer);
    (this.#heard.get(node) as Heard).confirmed = sent.serial;
    this.tick();
  }

  /** Differs whenever there may be new evidence. */
  #situation(): string {
    const all = [[this.#parts.peers.nodeId, { ...this.#announced, holdings: [] }] as const, ...this.#announcements()];
    return all
      .map(([node, { startedAtMs, doubts, holdings = [] }]) => [
        node,
        startedAtMs,
        doubts,
        holdings.map((each) => each.indexVersion),
      ])
      .join(';');
  }

  /** Resolves to false if a replica may be behind, so that the choice must be made again. */
  async #choose(): Promise<boolean> {
    const indexes = this.#code.newestIndexes;
    const isFirst = this.#announced.holdings === undefined;
    const isSure = !isFirst || (await this.#catchUp());
    const situation = this.#situation();
    const evidenceOf =
      indexes.length === 0 ? undefined : await this.review.evidence(this.#announced, this.#announcements());
    this.#own = indexes.flatMap((index) => {
      if (evidenceOf === undefined) return [];
      const { name, signature: text, declared } = index;
      const held = isFirst ? undefined : this.#own.find((each) => each.index === name);
      const refuted = this.#refuted.get(name) ?? new Set();
      this.#refuted.set(name, refuted);
      const evidence = evidenceOf(index);
      const chosen =
        declared === undefined ? chooseVersion(held, evidence, refuted) : declaredVersion(declared, evidence);
      return held?.indexVersion === chosen.indexVersion
        ? held
        : { index: name, text, ...chosen, claimsMain: false, hasMain: false };
    });
    if (isSure) {
      this.#reviewed = situation;
      if (isFirst) this.#announce({ holdings: [] });
    }
    this.#update();
    return isSure;
  }

  /** Resolves to whether the replicas of this member are known to show what is stored now. */
  async #catchUp(): Promise<boolean> {
    const { node, runtime } = this.#parts;
    const own = [...node.routing().groups].filter(([group, { voters }]) => group !== 0 && voters.includes(node.nodeId));
    const late = new AbortController();
    const timer = runtime.setTimer(READ_MS, () => late.abort());
    const reads = await Promise.allSettled(own.map(async ([group]) => node.readIndex(group, { signal: late.signal })));
    timer.cancel();
    const read = reads.filter(({ status }) => status === 'fulfilled').length;
    if (read > 0) this.#firstReadAt = Math.min(this.#firstReadAt, runtime.now());
    return read === own.length || runtime.now() - this.#firstReadAt >= STRAGGLERS_MS;
  }

  /** Draws the consequences of what is known now. */
  #update(): void {
    const before = this.holdings;
    this.#own = this.#own.map((holding) => this.#placed(holding, before));
    const { holdings: announced } = this.#announced;
    if (announced !== undefined && JSON.stringify(announced) !== JSON.stringify(this.#own))
      this.#announce({ holdings: this.#own });
    const plan = planOf(this.#parts.peers.nodeId, this.#code.version, this.holdings);
    if (JSON.stringify(plan) !== JSON.stringify(this.#plan)) this.#plan = plan;
    if (!this.#hasSettled && this.isSettled) this.#settle();
  }

  /** A version that gets the main location uses its side location too, until the main one is complete. */
  #placed(holding: Holding, holdings: Holdings): Holding {
    const { index, indexVersion } = holding;
    const claimsMain = mainOf(index, holdings)?.indexVersion === indexVersion;
    const hasMain = claimsMain && this.#hasMain(holding, holdings);
    const alike = [...holdings.values()]
      .flat()
      .filter((each) => each.index === index && each.indexVersion === indexVersion);
    const now = this.#parts.runtime.now();
    const since = hasMain && alike.every((each) => each.hasMain) ? (this.#completeSince.get(index) ?? now) : undefined;
    if (since === undefined) this.#completeSince.delete(index);
    else this.#completeSince.set(index, since);
    const usesSide = !claimsMain || (holding.usesSide && now < (since ?? now) + LINGER_MS);
    const movedAtMs = holding.usesSide && !usesSide ? Math.floor(this.#parts.runtime.wallClock()) : holding.movedAtMs;
    return { ...holding, claimsMain, usesSide, hasMain, movedAtMs };
  }

  #hasMain({ index, indexVersion }: Holding, holdings: Holdings): boolean {
    const { node, groups } = this.#parts;
    if (![...holdings.values()].flat().some((each) => each.indexVersion === indexVersion && each.usesSide))
      return false;
    return [...vshardsByGroup(node.routing())].every(([group, vshards]) => {
      const store = groups.machine(group)?.store;
      const builds = store && new IndexBuilds(store, this.#machine);
      return (
        builds === undefined || vshards.every((vshard) => builds.isBuilt(mainLocationOf(index, indexVersion), vshard))
      );
    });
  }

  #announce(change: Partial<Announcement>): void {
    this.#announced = { ...this.#announced, ...change, serial: this.#announced.serial + 1 };
  }
}
