import { equals } from '@flotilla/bytes';
import { FlotillaClient } from '@flotilla/client';
import { isFlotillaError } from '@flotilla/errors';
import { delay } from '@flotilla/runtime';
import { Prng, VirtualWorld } from '@flotilla/runtime/virtual';
import { readOrZeros } from '@flotilla/storage/internal';
import { addressOf } from '@flotilla/testing/internal';
import { MemoryNetwork } from '@flotilla/transport/memory';
import { violated } from '../invariants/invariant.js';
import { idsIn, type ModelWrite } from './model-runner.js';
import { TenantComputer } from './tenant-computer.js';
import { REMOVED_TENANT, type Stage, TENANT_SCENES } from './tenant-scenes.js';

/** A scene on three members, and what goes wrong in it. */
export interface TenantPlan {
  readonly scene: keyof typeof TENANT_SCENES;
  readonly seed: number;
  /** The steps before which the power is cut, counted over the computers that the scene is about. */
  readonly cuts: readonly number[];
  /** Whether it is cut for all, or only for the computer that takes the step. */
  readonly cutsAll: boolean;
}

interface ModelTypes {
  readonly migrations: unknown;
  readonly commands: { write(file: never, write: ModelWrite): number };
  readonly queries: { ids(file: never): number[] };
}

const GROUP = 1;
const NAMES = ['n1', 'n2', 'n3'];
const KEYS = ['a', 'b', 'big', 'z'];
/** In ms. */
const TIMES = { down: 30, staleReads: 3, settled: 1_500, call: 60_000, run: 600_000 };

/** Checks that all copies of a tenant end up equal, and hold each acknowledged command once. */
export class TenantRun {
  /** The steps that have counted. */
  steps: number = 0;
  readonly #plan: TenantPlan;
  readonly #world: VirtualWorld;
  readonly #runtime: ReturnType<VirtualWorld['createRuntime']>;
  readonly #network: MemoryNetwork;
  readonly #computers: readonly TenantComputer[];
  /** By tenant and id: its place among the tenant's commands, or what is known of a command that has failed. */
  readonly #commands = new Map<string, Map<number, number | 'definite' | 'unknown'>>(
    KEYS.map((key) => [key, new Map()]),
  );
  readonly #damage: string[] = [];
  #isCounting = false;
  #isolated: TenantComputer | undefined;
  #ids = 0;

  constructor(plan: TenantPlan) {
    this.#plan = plan;
    const world = (this.#world = new VirtualWorld({ seed: plan.seed }));
    const runtime = (this.#runtime = world.createRuntime());
    const network = (this.#network = new MemoryNetwork({ runtime }));
    network.setLatency(1);
    const config = {
      seeds: NAMES.map(addressOf),
      numGroups: 1,
      rebalanceIntervalMs: 0,
      compaction: { entries: TENANT_SCENES[plan.scene].checkpointEntries },
      tickMs: 20,
      heartbeatMs: 40,
      electionTimeoutMs: 200,
    };
    const prng = new Prng(`${plan.seed}/${plan.cuts.join()}`);
    const beforeStep = (computer: TenantComputer): void => this.#beforeStep(computer);
    const shared = {
      world,
      network,
      prng,
      config,
      beforeStep,
      sawDamage: (what: string) => void this.#damage.push(what),
    };
    this.#computers = NAMES.map((name) => new TenantComputer(name, shared));
  }

  /** Call once. @throws {InvariantViolation} */
  async run(): Promise<void> {
    await this.#world.settle(this.#play(), { deadlineMs: TIMES.run }).finally(() => this.#checkNoDamage());
    this.#checkFiles();
  }

  async #play(): Promise<void> {
    await Promise.all(this.#computers.map((computer) => computer.start()));
    await this.#until(() =>
      this.#computers.every(({ process }) => process?.server?.node.routing().groups.get(GROUP)?.voters.length === 3),
    );
    const [writers, reader] = [[await this.#connect('c1'), await this.#connect('c2')], await this.#connect('reader')];
    let isOver = false;
    const reading = (async () => {
      for (let turn = 0; !isOver; turn++) {
        const tenant = reader
          .machine<ModelTypes>()
          .of(KEYS[turn % KEYS.length], { consistency: 'stale', timeoutMs: 50 });
        // Only what the members do for it matters.
        await Promise.allSettled([this.#isCounting && tenant.ids(), delay(this.#runtime, TIMES.staleReads)]);
      }
    })();
    await TENANT_SCENES[this.#plan.scene].play(this.#stageFor(writers));
    await this.#until(() => this.#isAtRest());
    isOver = true;
    await reading;
    // The upkeep checks the files that a replica doubts.
    await delay(this.#runtime, TIMES.settled);
    await this.#until(() => this.#isAtRest());
  }

  #stageFor(writers: readonly FlotillaClient[]): Stage {
    const options = { timeoutMs: TIMES.call };
    const writer = (): FlotillaClient => writers[this.#ids % writers.length] as FlotillaClient;
    return {
      write: async (key, write) => {
        const id = ++this.#ids;
        const result = await writer()
          .machine<ModelTypes>()
          .of(key, options)
          .write({ ...write, id })
          .catch((error: unknown) => (isFlotillaError(error) ? error.outcome : 'unknown'));
        this.#commands.get(key)?.set(id, result as number);
      },
      remove: async (key) => {
        await writer().machine().remove(key, options);
      },
      isolateFollower: () => {
        const { name } = (this.#isolated = this.#computers.find(
          ({ process }) => process?.server?.node.groupStatus(GROUP).role === 'follower',
        ) as TenantComputer);
        this.#network.isolate(name);
        return () => this.#network.rejoin(name);
      },
      begin: () => (this.#isCounting = true),
    };
  }

  #beforeStep(computer: TenantComputer): void {
    const { scene, cuts, cutsAll } = this.#plan;
    const counts = (computer === this.#isolated) === (scene === 'snapshot');
    if (!this.#isCounting || !counts || !cuts.includes(this.steps++)) return;
    for (const each of cutsAll ? this.#computers : [computer]) {
      if (each.process === undefined) continue;
      each.cutPower();
      this.#runtime.setTimer(
        TIMES.down,
        () => void each.start().catch((error: unknown) => this.#damage.push(String(error))),
      );
    }
  }

  #connect(name: string): Promise<FlotillaClient> {
    const runtime = this.#world.createRuntime();
    return FlotillaClient.connect({
      endpoints: NAMES.map(addressOf),
      runtime,
      transports: [this.#network.transport(name, { runtime })],
    });
  }

  async #until(holds: () => boolean): Promise<void> {
    const isTrue = (): boolean => {
      try {
        return holds();
      } catch {
        // A member is not ready.
        return false;
      }
    };
    for (; !isTrue(); await delay(this.#runtime, 20)) this.#checkNoDamage();
  }

  #isAtRest(): boolean {
    const statuses = this.#computers.map(({ process }) => process?.server?.node.groupStatus(GROUP));
    const last = statuses.find((status) => status?.role === 'leader')?.lastIndex;
    return this.#computers.every(({ process }, at) => {
      const replica = process?.tenants.replicas.find(GROUP);
      return (
        statuses[at]?.appliedIndex === last && replica?.large.all.length === 0 && replica.files.doubted.length === 0
      );
    });
  }

  /** Mending would hide the fault, so it counts as one. */
  #checkNoDamage(): void {
    if (this.#damage.length > 0) violated('no-damage-by-a-crash', this.#damage[0] as string);
  }

  #checkFiles(): void {
    for (const key of [...KEYS, REMOVED_TENANT]) {
      const [copy, ...others] = this.#computers.map((computer) => filesOf(computer, key));
      const isEqual = (other: Uint8Array[]): boolean =>
        other.every((bytes, at) => equals(bytes, copy?.[at] as Uint8Array));
      if (!others.every(isEqual)) violated('equal-copies', `the copies of ${key} differ`);
      const ids = idsIn(copy?.[0] as Uint8Array);
      for (const [id, known] of this.#commands.get(key) ?? []) {
        const places = ids.flatMap((each, at) => (each === id ? [at + 1] : []));
        const isRight =
          known === 'unknown' ? places.length <= 1 : places.join() === (known === 'definite' ? '' : `${known}`);
        if (!isRight)
          violated(
            'exactly-once',
            `command ${id} of ${key} has the result ${known}, and the places [${places.join()}]`,
          );
      }
    }
  }
}

/** The file of a tenant and its second one. Those that are missing are empty. */
function filesOf({ process }: TenantComputer, key: string): Uint8Array[] {
  const { file, checksums } = process?.tenants.replicas.require(GROUP).files.pathsOf(key) ?? {};
  return [file, checksums].map((path = '') => {
    const open = process?.disk.open(path);
    return readOrZeros(open, 0, new Uint8Array(open?.size ?? 0));
  });
}
