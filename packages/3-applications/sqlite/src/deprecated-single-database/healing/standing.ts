import { type FlotillaError, notReady } from '@flotilla/errors/internal';
import type { GroupNode } from '@flotilla/node/internal/server';
import { delay } from '@flotilla/runtime';
import { systemRuntime } from '@flotilla/runtime/system';
import { votersOf } from '../member/other-members.js';
import type { SqliteMachine } from '../replica/sqlite-machine.js';
import { objectorIsGone } from './operator-messages.js';
import { hasBetterCopy, type Survey, type Surveys } from './surveys.js';
import { deviationAt, verdictAt } from './verdict.js';

/** How often a damaged replica looks whether the group can spare it (ms). */
const SPARED_POLL_MS = 1_000;

/** Finds out whether the copy of a replica that runs still counts, and stops the replica if it does not. */
export class Standing {
  readonly #node: GroupNode;
  readonly #machine: SqliteMachine;
  readonly #surveys: Surveys;
  /** The disputes of which the operator has heard from this member. */
  readonly #told = new Set<number>();

  constructor(node: GroupNode, machine: SqliteMachine, surveys: Surveys) {
    this.#node = node;
    this.#machine = machine;
    this.#surveys = surveys;
  }

  /** Another member has a difference at this version. */
  async heardOf(version: number): Promise<void> {
    if (this.#node.refusal === undefined) this.#counts(version, await this.#surveys.ask());
  }

  /** @throws {FlotillaError} NotReady if another copy differs from this one, and this one is not known to count */
  async checkUndisputed(): Promise<void> {
    const survey = await this.#surveys.ask();
    const reported = [...survey.copies.values()].flatMap(({ difference }) => difference?.version ?? []);
    // The member that differs may be away now.
    for (const version of new Set([...reported, ...this.#machine.notes.numbersOf('disputed')])) {
      if (this.#counts(version, survey)) continue;
      // Otherwise the member that differs tells the operator.
      if (!reported.includes(version)) this.#tellOnce(version);
      throw notReady(`another copy differs from this one at write ${version}, and this one is not known to be right`);
    }
  }

  #tellOnce(version: number): void {
    if (this.#told.has(version) || this.#node.refusal !== undefined) return;
    this.#told.add(version);
    this.#node.report(objectorIsGone(version, this.#machine.notes));
  }

  /**
   * Call it at a start, when the replica has caught up. Others may have gone on with another result while this member
   * was away, and have written nothing since.
   */
  async checkHistory(): Promise<void> {
    const survey = await this.#surveys.ask();
    const { own, copies } = survey;
    for (const { version, deviation, isRunning } of copies.values()) {
      // Nobody knows at which write a deviation began. It may be younger than that version, or come from a choice.
      const isComparable = own.deviation === 0 || (version === own.version && own.choices.length === 0);
      if (isRunning && isComparable && deviation !== own.deviation) this.#counts(version, survey);
    }
  }

  /**
   * Stops a replica whose file has failed a check, so that it is rebuilt. It waits until the others are a majority
   * without it, and until one of them has a better copy: they may all have got the flaw from one file.
   */
  async stopWhenSpared(damage: FlotillaError): Promise<void> {
    const node = this.#node;
    while (this.#machine.isDamaged && node.refusal === undefined) {
      const survey = await this.#surveys.ask();
      const voters = votersOf(node);
      const others = [...survey.copies].filter(([id, { isRunning }]) => id !== node.id && isRunning);
      const isSpared = voters.length <= 2 || 2 * others.filter(([id]) => voters.includes(id)).length > voters.length;
      if (isSpared && hasBetterCopy(survey) && this.#machine.isDamaged) return node.fail(damage);
      await delay(systemRuntime, SPARED_POLL_MS);
    }
  }

  /** Whether this copy is as good as any at that version. It notes a dispute, and stops if another copy counts. */
  #counts(version: number, survey: Survey): boolean {
    const { notes } = this.#machine;
    const deviation = deviationAt(version, survey.own);
    if (deviation === undefined) return true;
    const verdict = verdictAt(version, survey.copies, votersOf(this.#node));
    if (verdict === undefined) notes.add('disputed', version);
    else if (verdict.deviation === deviation) notes.uphold(version);
    else this.#stop(survey, version);
    return verdict?.deviation === deviation;
  }

  #stop({ own }: Survey, version: number): void {
    if (this.#node.refusal === undefined && own.isRunning)
      this.#node.fail(this.#machine.differences.outvoted(own, version));
  }
}
