import type { HealingGuide, HealingPlan } from '@flotilla/cluster/internal';
import { type FlotillaError, notReady } from '@flotilla/errors/internal';
import type { GroupNode } from '@flotilla/node/internal/server';
import { delay } from '@flotilla/runtime';
import { systemRuntime } from '@flotilla/runtime/system';
import { othersOf, votersOf } from '../member/other-members.js';
import type { SqliteMachine } from '../replica/sqlite-machine.js';
import type { OwnDifference } from './differences.js';
import { undecided, wentOn } from './operator-messages.js';
import { Standing } from './standing.js';
import { hasBetterCopy, Surveys } from './surveys.js';
import { sourcesOfEarlierRelease, verdictAt } from './verdict.js';

/** Others may be about to reach the same entry, so the operator hears of a stalemate only after this time (ms). */
const STALEMATE_MS = 3_000;
const RUNNING_POLL_MS = 50;
const GO_ON: HealingPlan = { sources: [], mayReopen: true };

/** The parts of a member that has started. */
interface Member {
  readonly node: GroupNode;
  readonly surveys: Surveys;
  readonly standing: Standing;
  /** Resolves when the replica runs, and an entry of it has shown its deviation in the log. Never rejects. */
  readonly announce: () => Promise<void>;
}

/** What has become of one difference so far. */
interface Handling {
  readonly sinceMs: number;
  hasTried: boolean;
  /** The last message to the operator. */
  told: string | undefined;
}

/**
 * Decides how a replica heals that differs from others or is damaged. The members ask each other about their copies,
 * and each comes to the same `verdictAt`.
 */
export class SqliteHealing implements HealingGuide {
  readonly #machine: SqliteMachine;
  readonly #handlings = new WeakMap<OwnDifference, Handling>();
  /** The machine applies its log before there is a node. */
  #member: Member | undefined;

  constructor(machine: SqliteMachine) {
    this.#machine = machine;
  }

  attach(node: GroupNode, announce: Member['announce']): void {
    const surveys = new Surveys(node, this.#machine, (version) => inBackground(standing.heardOf(version)));
    const standing: Standing = new Standing(node, this.#machine, surveys);
    this.#member = { node, surveys, standing, announce };
  }

  /** See `Standing`. */
  async checkUndisputed(): Promise<void> {
    await this.#started.standing.checkUndisputed();
  }

  /** Call it at a start, when the replica has caught up. It stops the replica if its copy does not count. */
  async checkHistory(): Promise<void> {
    const member = this.#started;
    await member.standing.checkHistory();
    const { version, deviation } = this.#machine.position;
    // This member may have stopped before the others heard of it.
    if (deviation !== 0) inBackground(this.#tellOthers(member, version));
  }

  /** The file has failed a check. */
  damaged(error: FlotillaError): void {
    inBackground(this.#started.standing.stopWhenSpared(error));
  }

  async plan(isDue: boolean): Promise<HealingPlan | undefined> {
    const member = this.#member;
    if (member === undefined) return undefined;
    const difference = this.#machine.differences.current;
    try {
      if (difference !== undefined) return await this.#planAfter(difference, member, isDue);
      if (!isDue) return undefined;
      return { sources: undefined, mayReopen: !this.#machine.isDamaged || !(await mayGetBetterCopy(member)) };
    } catch {
      // The node stops, or its folder cannot be read. An attempt would create that anew.
      return isDue && difference === undefined ? { sources: undefined, mayReopen: true } : undefined;
    }
  }

  fetched(): void {
    this.#machine.expectsCopy = true;
  }

  get #started(): Member {
    if (this.#member === undefined) throw notReady('this member has not started');
    return this.#member;
  }

  async #planAfter(difference: OwnDifference, member: Member, isDue: boolean): Promise<HealingPlan | undefined> {
    const { node, surveys } = member;
    const { version, deviation, kind } = difference;
    const { own, copies } = await surveys.ask(version);
    const voters = votersOf(node);
    const verdict = verdictAt(version, copies, voters);
    const isOnlyChoice = [...copies].every(([id, { choices }]) => choices.includes(version) === (id === node.id));
    if (isOnlyChoice || (kind === 'plain' && verdict?.deviation === deviation)) {
      if (isOnlyChoice) this.#machine.differences.current = undefined;
      else this.#machine.differences.agree(difference);
      node.report(wentOn(difference, own));
      inBackground(this.#tellOthers(member, version));
      return GO_ON;
    }
    const handling = this.#handlingOf(difference);
    const sources = verdict?.sources ?? sourcesOfEarlierRelease(difference, copies, voters, othersOf(node).earlier);
    if (verdict === undefined && systemRuntime.now() - handling.sinceMs >= STALEMATE_MS) {
      const members = node.members().map(({ id }) => id);
      const error = undecided(difference, own, copies, members);
      if (error.message !== handling.told) node.report(error);
      handling.told = error.message;
    }
    const isNeeded = 2 * voters.filter((id) => copies.get(id)?.isRunning === true).length <= voters.length;
    if (sources.length === 0 || !(isDue || (isNeeded && !handling.hasTried))) return undefined;
    handling.hasTried = true;
    return { sources, mayReopen: false };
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
  async #tellOthers({ node, surveys, announce }: Member, version: number): Promise<void> {
    while (node.refusal !== undefined) await delay(systemRuntime, RUNNING_POLL_MS);
    // After a restart, the members would otherwise have to agree once more.
    node.requestCheckpoint();
    await Promise.all([surveys.ask(version), announce()]);
  }
}

/** If no member has a better one, a damaged file is still of use for its other pages. */
async function mayGetBetterCopy({ node, surveys }: Member): Promise<boolean> {
  const survey = await surveys.ask();
  return hasBetterCopy(survey) || votersOf(node).some((id) => !survey.copies.has(id));
}

function inBackground(work: Promise<void>): void {
  // It fails when the node stops, or with an error of the disk, which the replica meets and reports itself.
  work.catch(() => undefined);
}
