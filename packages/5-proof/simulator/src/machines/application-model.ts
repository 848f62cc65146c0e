import { violated } from '../invariants/invariant.js';
import type { Key } from './call-outcome.js';
import type { CallTally } from './call-tally.js';
import { MachineModel, type MachineTest } from './machine-model.js';
import { brokenInvariant, type Invariants } from './user-invariants.js';
import { valueText } from './value-text.js';

/** What a user wants to have tested of machines that send each other messages. */
export interface ApplicationTest {
  readonly machines: readonly MachineTest[];
  /** Rules for all instances together, while no effect and no message is on its way. */
  readonly atRest?: Invariants<[states: never]> | undefined;
  /** Those rules get the states of every machine, by its name. Otherwise they get those of the only one. */
  readonly isByName?: boolean;
}

/** An instance that clients call. */
export interface Target {
  readonly model: MachineModel;
  readonly key: Key;
}

/** The models of all machines of a test. */
export class ApplicationModel {
  readonly machines: readonly MachineModel[];
  readonly targets: readonly Target[];
  readonly #test: ApplicationTest;

  constructor(test: ApplicationTest, tally?: CallTally) {
    this.#test = test;
    this.machines = test.machines.map((each) => new MachineModel(each, tally));
    this.targets = this.machines.flatMap((model) => model.test.keys.map((key) => ({ model, key })));
  }

  /** The targets, and the instances that messages have reached. */
  get instances(): readonly Target[] {
    return this.machines.flatMap((model) => model.keys.map((key) => ({ model, key })));
  }

  of(machine: string): MachineModel {
    return this.machines.find(({ watched }) => watched.name === machine) as MachineModel;
  }

  /** @throws {InvariantViolation} */
  checkAtRest(): void {
    const { atRest, isByName = false } = this.#test;
    if (atRest === undefined) return;
    const all = this.machines.map(
      (model) => [model.watched.name, new Map(model.keys.map((key) => [key, model.state(key)]))] as const,
    );
    const broken = brokenInvariant(atRest, (isByName ? Object.fromEntries(all) : all[0]?.[1]) as never);
    if (broken === undefined) return;
    const lines = all.map(([name, states]) => `\nThe states${isByName ? ` of ${name}` : ''}: ${valueText(states)}`);
    violated('invariant', `${broken} when all effects and messages have ended.${lines.join('')}`);
  }
}
