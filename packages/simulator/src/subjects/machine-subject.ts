import { FlotillaClient } from '@flotilla/client';
import { isFlotillaError } from '@flotilla/errors';
import type { KvGroups } from '@flotilla/kv';
import { FeatureLevel } from '@flotilla/kv/internal/protocol';
import type { AnyMachine, Instances } from '@flotilla/machine';
import { instancesOf, machinesByName, storesOfMachines } from '@flotilla/machine/internal';
import { delay } from '@flotilla/runtime';
import type { Prng } from '@flotilla/runtime/virtual';
import { violated } from '../invariants/invariant.js';
import { callText, type DrawnCall, isSame, type Key, returned, thrown } from '../machines/call-outcome.js';
import { MachineModel, type MachineTest } from '../machines/machine-model.js';
import { valueText } from '../machines/value-text.js';
import type { Run, RunMark, WatchedMachine } from '../machines/watched-machine.js';
import type { Observation } from '../observation/observation.js';
import { kvApplicationWith } from '../world/application.js';
import { type BrokenDeploys, isFromBrokenDeploy } from './broken-deploys.js';
import { kvSubject } from './kv-subject.js';
import { MachineOracle } from './machine-oracle.js';
import type { Subject, Workload, WorkloadContext } from './subject.js';

/** Keys whose groups the faults split and move. */
export const BUSY_INSTANCES: readonly string[] = ['key 0', 'key 1', 'key 2'];

/** How a client reaches the instances. Tests pass faulty ways, to show that the checks can fail. */
export type Access = (machine: AnyMachine, client: FlotillaClient) => Instances<AnyMachine>;

interface SubjectOptions {
  readonly access?: Access | undefined;
  readonly deploys?: BrokenDeploys;
}

/** The key-value server with a typed machine, and clients that call its instances. */
export function machineSubject(watched: WatchedMachine, test: MachineTest, options: SubjectOptions = {}): Subject {
  const { editions } = watched;
  const editionAt = (chance: number): AnyMachine => editions[Math.floor(chance * editions.length)] as AnyMachine;
  // The oracle checks the timers that throw, and the simulator itself fails effects.
  const groupsOf = (machine: AnyMachine): KvGroups =>
    storesOfMachines(machinesByName({ machine }), { onTimerFailed: () => undefined, printsFailures: false }).groups;
  return {
    ...kvSubject,
    raisesLevelAtOnce: true,
    application: {
      open: (context) =>
        kvApplicationWith(() =>
          groupsOf(options.deploys?.editionFor(context.node) ?? editionAt(context.runtime.random())),
        ).open(context),
    },
    workload: (context) => new MachineWorkload(context, watched, test, options),
  };
}

const TIMEOUTS_MS = [300, 2_000, 10_000];
/** Probes must eventually succeed, so their timeout is long. */
const PROBE_TIMEOUT_MS = 60_000;
/** It outlasts the longest pause of an effect (virtual ms). */
const OUTBOX_TIMEOUT_MS = 90_000;
/** Pause before a probe is repeated (virtual ms). */
const RETRY_MS = 100;
/** Errors that no fault explains: a value of the machine cannot be stored, or is too large. */
const REFUSALS = new Set(['InvalidArgument', 'LimitExceeded']);
/** How far `this.now` may be ahead of the clocks (ms). */
const AHEAD_MS_MAX = 30_000;
/** Calls that one client has in flight. */
const LOOPS = 3;

type Methods = Readonly<Record<string, (...args: unknown[]) => Promise<unknown>>>;

/** Clients with sessions and short attempts, so that they often send a command again. */
class MachineWorkload implements Workload {
  operations = 0;
  readonly undecided = 0;
  readonly #context: WorkloadContext;
  readonly #model: MachineModel;
  readonly #oracle: MachineOracle;
  readonly #keys: MachineTest['keys'];
  readonly #watched: WatchedMachine;
  readonly #access: Access | undefined;
  readonly #deploys: BrokenDeploys | undefined;
  readonly #clients: FlotillaClient[] = [];
  readonly #loops: Promise<void>[] = [];
  #prober: Instances<AnyMachine> | undefined;
  #isStopped = false;
  #isProbing = false;
  #failure: Error | undefined;

  constructor(
    context: WorkloadContext,
    watched: WatchedMachine,
    test: MachineTest,
    { access, deploys }: SubjectOptions,
  ) {
    this.#context = context;
    watched.reset();
    this.#model = new MachineModel(watched, test);
    this.#oracle = new MachineOracle(this.#model, watched, () => this.#clocks());
    this.#keys = test.keys;
    this.#watched = watched;
    this.#access = access;
    this.#deploys = deploys;
  }

  #clocks(): number[] {
    return [...this.#context.cluster.nodes.values()].flatMap(({ runtime }) => runtime?.wallClock() ?? []);
  }

  observe(observation: Observation): void {
    if (this.#failure !== undefined) throw this.#failure;
    this.#oracle.observe(observation);
  }

  async start(): Promise<void> {
    const { plan, prng } = this.#context;
    this.#prober = await this.#connect('prober', 2_000);
    for (let number = 1; number <= plan.clients; number++) {
      const own = prng.fork(`client ${number}`);
      const instances = await this.#connect(`client${number}`, own.pick([200, 1_000]));
      for (let loop = 1; loop <= LOOPS; loop++) {
        const running = this.#loop(instances, own.fork(loop));
        this.#loops.push(running.catch((error: unknown) => void (this.#failure ??= error as Error)));
      }
    }
  }

  async #connect(name: string, attemptTimeoutMs: number): Promise<Instances<AnyMachine>> {
    const { world, network, endpoints } = this.#context.cluster;
    const runtime = world.createRuntime();
    const transports = [network.transport(name, { runtime })];
    const connectTimeoutMs = PROBE_TIMEOUT_MS;
    const client = await FlotillaClient.connect({ endpoints, transports, runtime, connectTimeoutMs, attemptTimeoutMs });
    this.#clients.push(client);
    // Every other client calls without the machine's code.
    if (this.#access === undefined && this.#clients.length % 2 === 0) return client.machine();
    return (this.#access ?? instancesOf)(this.#watched.editions[0] as AnyMachine, client);
  }

  async #loop(instances: Instances<AnyMachine>, prng: Prng): Promise<void> {
    const { cluster, plan } = this.#context;
    while (!this.#isStopped) {
      await delay(cluster.director, prng.integer(1, 2 * LOOPS * plan.pauseMs));
      if (!this.#logsChanges) continue;
      if (this.operations === 0) this.#deploys?.begin(cluster, prng);
      await this.#call(instances, this.#model.draw(prng, prng.pick(this.#keys)), prng.pick(TIMEOUTS_MS));
    }
  }

  /** Below that level each replica runs the calls, and edited code would make them differ. */
  get #logsChanges(): boolean {
    return this.#context.cluster.readyNode()?.mayUse(FeatureLevel.machineChanges) === true;
  }

  /** Resolves to whether the call was answered. */
  async #call(instances: Instances<AnyMachine>, call: DrawnCall, timeoutMs: number): Promise<boolean> {
    this.operations++;
    this.#oracle.begin(call);
    let answer: unknown;
    let outcomeOf = returned;
    try {
      const instance = instances.of(call.key, { timeoutMs }) as Methods;
      answer = await instance[call.name]?.(call);
    } catch (error) {
      if (this.#deploys !== undefined && isFromBrokenDeploy(error)) {
        this.#oracle.failed(call, {
          code: 'InvalidArgument',
          outcome: isFlotillaError(error) ? error.outcome : 'definite',
        });
        return false;
      }
      if (isFlotillaError(error)) {
        if (REFUSALS.has(error.code)) violated('storable', `${callText(call)} is refused: ${error.message}`);
        if (error.code === 'Internal') throw error;
        this.#oracle.failed(call, error);
        return false;
      }
      [answer, outcomeOf] = [error, thrown];
    }
    if (call.isCommand) this.#oracle.commandAnswered(call, answer as RunMark);
    else this.#oracle.queryAnswered(call, outcomeOf(answer));
    if (call.isCommand && this.#isProbing) this.#checkTime(call, answer as RunMark);
    return true;
  }

  /** Once the clocks are right again, no instance may keep the time of a wrong one. */
  #checkTime(call: DrawnCall, { run }: RunMark): void {
    const aheadMs = (this.#watched.runs.get(run) as Run).now - Math.max(...this.#clocks());
    if (aheadMs > AHEAD_MS_MAX)
      violated('timers', `in ${callText(call)}, this.now was ${aheadMs} ms ahead of all clocks`);
  }

  async stop(): Promise<void> {
    this.#isStopped = this.#watched.isEnding = true;
    await Promise.all(this.#loops);
    this.#deploys?.end();
  }

  /** Each instance must answer a call. */
  async probe(): Promise<void> {
    const { cluster, prng } = this.#context;
    if (this.#prober === undefined || !this.#logsChanges) return;
    await this.#deploys?.takeBack(cluster);
    this.#isProbing = true;
    for (const key of this.#keys) {
      while (!(await this.#call(this.#prober, this.#model.draw(prng, key), PROBE_TIMEOUT_MS)))
        await delay(cluster.director, RETRY_MS);
    }
  }

  async check(): Promise<void> {
    if (this.#failure !== undefined) throw this.#failure;
    await this.#awaitOutboxes();
    for (const key of this.#keys) {
      await this.#awaitDueTimers(key);
      await this.#checkStored(key);
    }
  }

  /** All effects and messages must end, and leave no key behind. The commands that hear of them are due timers. */
  async #awaitOutboxes(): Promise<void> {
    const hasDueTimer = (key: Key): boolean =>
      (this.#model.timersOf(key).waiting[0]?.atMs ?? Infinity) <= Math.max(...this.#clocks());
    for (let waitedMs = 0; this.#oracle.outbox.keys > 0 || this.#model.keys.some(hasDueTimer); waitedMs += RETRY_MS) {
      if (waitedMs >= OUTBOX_TIMEOUT_MS) {
        if (this.#oracle.outbox.keys === 0) return;
        violated('outbox', `${this.#oracle.outbox.keys} effects, messages or receipts never end`);
      }
      await delay(this.#context.cluster.director, RETRY_MS);
    }
    if (!this.#watched.wasCut) this.#model.checkAtRest();
  }

  /** The timers that are due by all clocks must run. */
  async #awaitDueTimers(key: Key): Promise<void> {
    const nowMs = Math.min(...this.#clocks());
    for (let waitedMs = 0; ; waitedMs += RETRY_MS) {
      const [first] = this.#model.timersOf(key).waiting;
      if (first === undefined || first.atMs > nowMs) return;
      if (waitedMs >= PROBE_TIMEOUT_MS) violated('timers', `${callText(first.call)} is due, and never runs`);
      await delay(this.#context.cluster.director, RETRY_MS);
    }
  }

  /** The stored state must be the model's. It would differ if the replicas had applied a retry. */
  async #checkStored(key: Key): Promise<void> {
    const [first] = this.#model.timersOf(key).waiting;
    for await (const state of this.#prober?.follow(key) ?? []) {
      const expected = this.#model.state(key);
      if (isSame(returned(state), returned(expected))) return;
      // A timer has run meanwhile.
      if (first !== this.#model.timersOf(key).waiting[0]) return await this.#checkStored(key);
      const found = `the key ${valueText(key)} ends with the state ${valueText(state)}`;
      violated('exactly-once', `${found}, but its commands, each applied once, give ${valueText(expected)}`);
    }
  }

  async close(): Promise<void> {
    this.#deploys?.end();
    await Promise.all(this.#clients.map((client) => client.close()));
  }
}
