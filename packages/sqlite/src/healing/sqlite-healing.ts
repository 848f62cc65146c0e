import type { HealingGuide, HealingPlan } from '@flotilla/cluster/internal';
import { notReady } from '@flotilla/errors/internal';
import type { GroupNode } from '@flotilla/node/internal/server';
import { delay } from '@flotilla/runtime';
import { systemRuntime } from '@flotilla/runtime/system';
import { othersOf, votersOf } from '../member/other-members.js';
import type { SqliteMachine } from '../replica/sqlite-machine.js';
import { thisRuntime } from '../runtimes/sqlite-runtime.js';
import { choicesIn } from './choices.js';
import { COPY_REPORT, type CopyReport, type Difference } from './copy-report.js';
import type { OwnDifference } from './differences.js';
import { undecided, wentOn } from './operator-messages.js';
import { type Copies, deviationAt, verdictAt } from './verdict.js';

const REPORT_TIMEOUT_MS = 2_000;
/** Others may be about to reach the same entry, so the operator hears of a stalemate only after this time (ms). */
const STALEMATE_MS = 3_000;
const RUNNING_POLL_MS = 50;
const GO_ON: HealingPlan = { sources: [], mayReopen: true };

/** What `SqliteHealing` needs of its member. */
interface Member {
  readonly node: GroupNode;
  /** Resolves when the replica runs, and an entry of it has shown its deviation in the log. Never rejects. */
  announce(): Promise<void>;
}

/** What has become of one difference so far. */
interface Handling {
  readonly sinceMs: number;
  hasTried: boolean;
  /** The last message to the operator. */
  told: string | undefined;
}

/**
 * Decides how a replica heals that differs from others or is damaged, and whether this one may be a source. The members
 * ask each other about their copies, and each comes to the same `verdictAt`.
 */
export class SqliteHealing implements HealingGuide {
  readonly #machine: SqliteMachine;
  readonly #handlings = new WeakMap<OwnDifference, Handling>();
  /** The machine applies its log before there is a node. */
  #member: Member | undefined;
  #isCheckingStanding = false;

  constructor(machine: SqliteMachine) {
    this.#machine = machine;
  }

  attach(member: Member): void {
    const { node } = member;
    this.#member = member;
    node.requests.handle(COPY_REPORT, (difference) => {
      // It fails only if the node stops.
      if (difference !== undefined) this.#checkStanding(node, difference).catch(() => undefined);
      return this.#ownReport(node);
    });
  }

  async plan(isDue: boolean): Promise<HealingPlan | undefined> {
    const member = this.#member;
    if (member === undefined) return undefined;
    const difference = this.#machine.differences.current;
    try {
      if (difference !== undefined) return await this.#planAfter(difference, member, isDue);
      if (!isDue) return undefined;
      return { sources: undefined, mayReopen: !this.#machine.isDamaged || (await this.#areAllDamaged(member.node)) };
    } catch {
      // The node stops.
      return undefined;
    }
  }

  fetched(): void {
    this.#machine.expectsCopy = true;
  }

  /** @throws {FlotillaError} NotReady if another member differs from this one, and this copy is not known to count */
  async checkUndisputed(): Promise<void> {
    if (this.#member === undefined) throw notReady('this member has not started');
    const { node } = this.#member;
    const { own, copies } = await this.#survey(node, undefined);
    for (const [member, { difference }] of copies) {
      const deviation = difference && deviationAt(difference.version, own);
      if (difference === undefined || deviation === undefined) continue;
      if (verdictAt(difference.version, copies, votersOf(node))?.deviation !== deviation)
        throw notReady(`this copy differs from that of member ${member}, and is not known to be right`);
    }
  }

  /** If no member has a better one, a damaged file is still of use for its other pages. */
  async #areAllDamaged(node: GroupNode): Promise<boolean> {
    const { copies } = await this.#survey(node, undefined);
    return node.members().every(({ id }) => copies.get(id)?.isDamaged === true);
  }

  async #planAfter(difference: OwnDifference, member: Member, isDue: boolean): Promise<HealingPlan | undefined> {
    const { node } = member;
    const { version, deviation, kind } = difference;
    const { own, copies } = await this.#survey(node, difference);
    const voters = votersOf(node);
    const verdict = verdictAt(version, copies, voters);
    const isOnlyChoice = [...copies].every(([id, { choices }]) => choices.includes(version) === (id === node.id));
    if (isOnlyChoice || (kind === 'plain' && verdict?.deviation === deviation)) {
      if (isOnlyChoice) this.#machine.differences.current = undefined;
      else this.#machine.differences.agree(difference);
      node.report(wentOn(difference, own));
      void this.#tellOthers(member, difference);
      return GO_ON;
    }
    const handling = this.#handlingOf(difference);
    const sources = verdict?.sources ?? this.#earlierReleases(node, difference, copies);
    if (verdict === undefined && systemRuntime.now() - handling.sinceMs >= STALEMATE_MS) {
      const error = undecided(
        difference,
        own,
        copies,
        node.members().map(({ id }) => id),
      );
      if (error.message !== handling.told) node.report(error);
      handling.told = error.message;
    }
    const isNeeded = 2 * voters.filter((id) => copies.get(id)?.isRunning === true).length <= voters.length;
    if (sources.length === 0 || !(isDue || (isNeeded && !handling.hasTried))) return undefined;
    handling.hasTried = true;
    return { sources, mayReopen: false };
  }

  /**
   * Members of release 0.7 give no report. But one that sends a snapshot has passed the entry, so if it is not the author,
   * two copies agree. They do not overrule two others.
   */
  #earlierReleases(node: GroupNode, { version, deviation, author }: Difference, copies: Copies): readonly number[] {
    const alike = [...copies.values()].filter((copy) => deviationAt(version, copy) === deviation);
    return alike.length > 1 ? [] : othersOf(node).earlier.filter((id) => id !== author);
  }

  #handlingOf(difference: OwnDifference): Handling {
    const handling = this.#handlings.get(difference) ?? {
      sinceMs: systemRuntime.now(),
      hasTried: false,
      told: undefined,
    };
    this.#handlings.set(difference, handling);
    return handling;
  }

  /** The members that are connected hear it from the survey, and the others from the log. */
  async #tellOthers({ node, announce }: Member, difference: Difference): Promise<void> {
    await Promise.allSettled([announce(), this.#surveyOnceRunning(node, difference)]);
  }

  async #surveyOnceRunning(node: GroupNode, difference: Difference): Promise<void> {
    while (node.refusal !== undefined) await delay(systemRuntime, RUNNING_POLL_MS);
    // After a restart, the members would otherwise have to agree once more.
    node.requestCheckpoint();
    await this.#survey(node, difference);
  }

  /** Stops this replica if it has passed the entry at which another has stopped, and another result counts. */
  async #checkStanding(node: GroupNode, { version, author }: Difference): Promise<void> {
    if (this.#isCheckingStanding || node.refusal !== undefined) return;
    this.#isCheckingStanding = true;
    try {
      const { own, copies } = await this.#survey(node, undefined);
      const verdict = verdictAt(version, copies, votersOf(node));
      if (!own.isRunning || own.version < version || verdict === undefined || verdict.deviation === own.deviation)
        return;
      node.fail(this.#machine.differences.outvoted(own, version, author));
    } finally {
      this.#isCheckingStanding = false;
    }
  }

  /** Asks all members that can answer. @param difference Makes them look whether their copy counts */
  async #survey(node: GroupNode, difference: Difference | undefined): Promise<{ own: CopyReport; copies: Copies }> {
    const copies = new Map<number, CopyReport>();
    const ask = async (id: number): Promise<void> =>
      void copies.set(id, await node.requests.call(id, COPY_REPORT, difference, { timeoutMs: REPORT_TIMEOUT_MS }));
    await Promise.allSettled(othersOf(node).current.map(ask));
    const own = await this.#ownReport(node);
    return { own, copies: copies.set(node.id, own) };
  }

  async #ownReport(node: GroupNode): Promise<CopyReport> {
    const { folder } = this.#machine;
    // Without its folder, a member has no copy that could be chosen.
    const choices = await choicesIn(folder).catch(() => []);
    const { differences, position, isDamaged } = this.#machine;
    const { current: difference, agreed } = differences;
    const { version, deviation } =
      difference?.before ?? (agreed !== undefined && agreed.version >= position.version ? agreed : position);
    const isRunning = node.refusal === undefined;
    return { version, deviation, isRunning, isDamaged, difference, choices, folder, runtime: thisRuntime().name };
  }
}
