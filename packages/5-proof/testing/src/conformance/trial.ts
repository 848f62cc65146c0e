import { equals } from '@flotilla/bytes/internal';
import type { StateMachine } from '@flotilla/cluster';
import { isOnDisk } from '@flotilla/cluster/internal';
import { vshardOfKey } from '@flotilla/routing';
import { type Answer, Replica } from './replica.js';
import { TemporaryFolders } from './temporary-folders.js';
import { ContractViolation, shownBytes } from './violation.js';

/** Tests by their names. */
export type Checks = Readonly<Record<string, (trial: Trial) => Promise<void>>>;

interface Workload {
  readonly create: () => StateMachine;
  readonly commands: readonly Uint8Array[];
  readonly questions: readonly Uint8Array[];
  readonly keyOf?: (command: Uint8Array) => string | Uint8Array;
}

/** The vShard of each command; empty without `keyOf`. */
export function vshardsOf({ commands, keyOf }: Workload): number[] {
  return keyOf === undefined ? [] : commands.map((command) => vshardOfKey(keyOf(new Uint8Array(command))));
}

/**
 * The replicas of one test, and the reference with which they are compared: a replica that has applied the commands one
 * by one. A position is a number of applied commands. The reference has answers for the positions 0, `half` and `all`.
 */
export class Trial {
  readonly workload: Workload;
  readonly half: number;
  readonly all: number;
  /** See `vshardsOf`. */
  readonly vshards: readonly number[];
  readonly #replicas: Replica[] = [];
  readonly #results: Uint8Array[] = [];
  readonly #answers = new Map<number, Answer[]>();
  #folders: TemporaryFolders | undefined;

  /** Runs one test, and then closes its machines and removes their folders. */
  static async run(workload: Workload, body: (trial: Trial) => Promise<void>): Promise<void> {
    const trial = new Trial(workload);
    try {
      await trial.#recordReference();
      await body(trial);
    } finally {
      // A failure to close must not hide the failure of the test.
      await Promise.allSettled(trial.#replicas.map((replica) => replica.close()));
      trial.#folders?.remove();
    }
  }

  private constructor(workload: Workload) {
    this.workload = workload;
    this.vshards = vshardsOf(workload);
    this.all = workload.commands.length;
    this.half = Math.floor(this.all / 2);
  }

  get folders(): TemporaryFolders {
    return (this.#folders ??= new TemporaryFolders());
  }

  /** A new machine that is not open yet. By default, a machine on disk gets an empty folder. */
  unopened(folder?: string): Replica {
    const machine = this.workload.create();
    const replica = new Replica(machine, folder ?? (isOnDisk(machine) ? this.folders.empty() : ''), this.vshards);
    this.#replicas.push(replica);
    return replica;
  }

  /** A new machine that has applied the commands up to a position. */
  async replicaAt(position: number): Promise<Replica> {
    const replica = this.unopened();
    await replica.open();
    await this.apply(replica, 0, position);
    return replica;
  }

  /** A new machine that has applied all commands. On disk, only the first half of them is in its checkpoint. */
  async usedReplica(): Promise<Replica> {
    const replica = await this.replicaAt(this.half);
    await replica.checkpoint();
    await this.apply(replica, this.half, this.all);
    return replica;
  }

  async snapshotAt(position: number): Promise<Uint8Array> {
    return await (await this.replicaAt(position)).snapshot();
  }

  /** Applies the commands between two positions, and compares their results with the reference. */
  async apply(replica: Replica, from: number, to: number, batchSize: number = 1): Promise<void> {
    for (let start = from; start < to; start += batchSize) {
      const batch = this.workload.commands.slice(start, Math.min(start + batchSize, to));
      for (const [at, result] of (await replica.apply(batch, start)).entries()) {
        const subject = `the result of commands[${start + at}] in a batch of ${batch.length}`;
        expectSame(subject, result, this.#results[start + at] as Uint8Array);
      }
    }
  }

  /** Asks each question in turn, and compares the answers with the reference. `when` begins the message. */
  async expectState(replica: Replica, position: number, when: string): Promise<void> {
    this.expectAnswers(await this.#askInTurn(replica), position, when);
  }

  /** Does the same, and then applies the remaining commands, whose results may show more than the answers did. */
  async expectToContinue(replica: Replica, position: number, when: string): Promise<void> {
    await this.expectState(replica, position, when);
    await this.apply(replica, position, this.all);
    await this.expectState(replica, this.all, `${when} and the remaining commands`);
  }

  /** Compares the answers to all questions with those of the reference. */
  expectAnswers(answers: readonly Answer[], position: number, when: string): void {
    for (const [at, expected] of this.#answersAt(position).entries())
      expectSame(`${when}, the answer to questions[${at}]`, answers[at] as Answer, expected);
  }

  /** The same for two replicas. */
  async expectSameState(replica: Replica, expected: Replica, when: string): Promise<void> {
    const answers = await this.#askInTurn(replica);
    for (const [at, answer] of (await this.#askInTurn(expected)).entries())
      expectSame(`${when}, the answer to questions[${at}]`, answers[at] as Answer, answer);
  }

  /** Whether the reference answers any question differently at two positions. */
  answersDiffer(one: number, other: number): boolean {
    const others = this.#answersAt(other);
    return this.#answersAt(one).some((answer, at) => !isSame(answer, others[at] as Answer));
  }

  #answersAt(position: number): readonly Answer[] {
    return this.#answers.get(position) as Answer[];
  }

  async #recordReference(): Promise<void> {
    const reference = await this.replicaAt(0);
    for (const [position, command] of this.workload.commands.entries()) {
      if (position === 0 || position === this.half) this.#answers.set(position, await this.#askInTurn(reference));
      this.#results.push(...(await reference.apply([command], position)));
    }
    this.#answers.set(this.all, await this.#askInTurn(reference));
  }

  async #askInTurn(replica: Replica): Promise<Answer[]> {
    const answers: Answer[] = [];
    for (const question of this.workload.questions) answers.push(await replica.ask(question));
    return answers;
  }
}

/** Any two refusals count as the same, since their messages may name a folder. */
function isSame(one: Answer, other: Answer): boolean {
  if (one instanceof ContractViolation) return other instanceof ContractViolation;
  return !(other instanceof ContractViolation) && equals(one, other);
}

function expectSame(subject: string, actual: Answer, expected: Answer): void {
  if (isSame(actual, expected)) return;
  const show = (answer: Answer): string =>
    answer instanceof ContractViolation ? `an error (${answer.message})` : shownBytes(answer);
  throw new ContractViolation(`${subject} must be ${show(expected)}, got ${show(actual)}`);
}
