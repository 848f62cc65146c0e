import type { ClusterNode } from '@flotilla/cluster';
import type { KvGroups } from '@flotilla/kv';
import { RECORD_PREFIXES } from '@flotilla/protocol/internal';
import { onAbort, type Runtime } from '@flotilla/runtime';
import { isDatabase } from '../databases/database.js';
import type { MachinesByName } from '../named-machines.js';
import type { ClientSource, DeployedMachine, DeployMember } from './deploy-member.js';
import { Deploys } from './deploys.js';
import { HandOvers } from './hand-overs.js';
import { JointVerdict } from './joint-verdict.js';
import { LeaderFitness } from './leader-fitness.js';
import { MachineRequests } from './machine-requests.js';
import type { Examiner } from './release-check.js';
import type { Release } from './release.js';
import { renameCheck } from './renamed-machine.js';
import { RolloutExchange } from './rollout-exchange.js';
import { Rollout } from './rollout.js';
import { TypedCalls } from './typed-calls.js';

/** The pause between two rounds of upkeep (ms). */
const UPKEEP_MS = 1_000;

/** A running member, with the release of each of its typed machines and databases. */
export interface DeployedProgram {
  readonly node: ClusterNode;
  readonly runtime: Runtime;
  readonly groups: KvGroups;
  readonly machines: MachinesByName;
  readonly releases: ReadonlyMap<string, Release>;
}

/** The deploys of all machines of a running member. */
export class MemberDeploys {
  readonly member: DeployMember;
  readonly byMachine: ReadonlyMap<string, Deploys>;
  readonly typed: ReadonlyMap<string, TypedCalls>;
  readonly fitness: LeaderFitness;
  /** By machine. Each database adds its own before the check begins. */
  readonly examiners: Map<string, Examiner> = new Map();
  readonly #exchange: RolloutExchange;
  readonly #stopping = new AbortController();
  #nextRoundAt = 0;

  constructor({ node, runtime, groups, machines, releases }: DeployedProgram) {
    const [byMachine, typed] = [new Map<string, Deploys>(), new Map<string, TypedCalls>()];
    const rollout = new Rollout(node, (id) => [...byMachine.values()].flatMap((each) => each.releaseOf(id) ?? []));
    const exchange = (this.#exchange = new RolloutExchange({ node, groups }, rollout));
    this.member = {
      node,
      runtime,
      rollout,
      signal: this.#stopping.signal,
      requests: new MachineRequests(node),
      handOvers: new HandOvers({ node, runtime, rollout }),
      exchangeRollout: () => exchange.keepUp(),
    };
    for (const [name, release] of releases) {
      const definition = machines.get(name);
      const isTyped = definition !== undefined && !isDatabase(definition);
      const prefixes = RECORD_PREFIXES[isTyped ? 'typed' : 'database'];
      const machine: DeployedMachine = {
        ...this.member,
        machine: name,
        definition: definition ?? { commands: {} },
        recordKeys: { deploys: prefixes.deploys + name, calls: prefixes.calls + name },
        suitsOthers: (id) => [...byMachine].every(([other, deploys]) => other === name || deploys.isServedBy(id)),
      };
      const deploys = new Deploys(machine, release);
      byMachine.set(name, deploys);
      if (!isTyped) continue;
      typed.set(name, new TypedCalls(deploys, definition));
      this.examiners.set(name, renameCheck(machine));
    }
    [this.byMachine, this.typed] = [byMachine, typed];
    this.fitness = new LeaderFitness(this.member, groups, [...byMachine.values()]);
    rollout.onChange(() => {
      if (rollout.record.version === 0) return;
      void exchange.keepUp();
      this.fitness.check();
    });
  }

  /** Resolves once all its machines have passed their checks. Rejects as `Deploys.start` does. */
  async check(client: ClientSource | undefined): Promise<void> {
    const joint = new JointVerdict(this.byMachine.keys());
    // The databases start in the same turn as this member, and then add their examiners.
    await Promise.resolve();
    const examinerOf = (name: string): Examiner => this.examiners.get(name) as Examiner;
    await Promise.all([...this.byMachine].map(([name, deploys]) => deploys.start(client, examinerOf(name), joint)));
  }

  /** Resolves once its release is neither held nor withdrawn. Rejects with the reason of the signal. */
  async whenStable(signal?: AbortSignal): Promise<void> {
    const { rollout, signal: stopped } = this.member;
    const ended = signal === undefined ? stopped : AbortSignal.any([signal, stopped]);
    while (rollout.standingOf() !== 'stable') {
      ended.throwIfAborted();
      const { promise, resolve } = Promise.withResolvers<void>();
      const ends = [rollout.onChange(resolve), onAbort(ended, resolve)];
      await promise;
      for (const end of ends) end();
    }
  }

  /** Call it several times a second. */
  tick(): void {
    const now = this.member.runtime.now();
    if (now < this.#nextRoundAt) return;
    this.#nextRoundAt = now + UPKEEP_MS;
    void this.#exchange.keepUp();
    for (const deploys of this.byMachine.values()) void deploys.refresh();
    this.fitness.check();
  }

  stop(): void {
    this.#stopping.abort();
  }
}
