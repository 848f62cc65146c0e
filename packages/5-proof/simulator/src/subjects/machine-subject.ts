import { FlotillaClient } from '@flotilla/client';
import { isFlotillaError } from '@flotilla/errors';
import { type AnyMachine, type Instances, instancesOf, storesOfMachines } from '@flotilla/machine/internal';
import { delay } from '@flotilla/runtime';
import type { Prng } from '@flotilla/runtime/virtual';
import { violated } from '../invariants/invariant.js';
import { ApplicationModel, type ApplicationTest, type Target } from '../machines/application-model.js';
import { callText, type DrawnCall, isSame, returned, thrown } from '../machines/call-outcome.js';
import type { MachineModel } from '../machines/machine-model.js';
import { valueText } from '../machines/value-text.js';
import type { Run, RunMark, WatchedMachine } from '../machines/watched-machine.js';
import type { Observation } from '../observation/observation.js';
import { type ApplicationLife, kvApplicationWith } from '../world/application.js';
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
  /** Only for a test of one machine. */
  readonly deploys?: BrokenDeploys;
}

/** The key-value server with typed machines, and clients that call their instances. */
export function machineSubject(test: ApplicationTest, options: SubjectOptions = {}): Subject {
  const indexVersionOf = ({ variants }: WatchedMachine, { node, runtime }: ApplicationLife): AnyMachine =>
    options.deploys?.variantFor(node) ?? (variants[Math.floor(runtime.random() * variants.length)] as AnyMachine);
  // The oracle checks the timers that throw, and the simulator itself fails effects.
  const quiet = { onTimerFailed: () => undefined, printsFailures: false };
  return {
    ...kvSubject,
    raisesLevelAtOnce: true,
    application: {
      open(life) {
        const machines = new Map(test.machines.map(({ watched }) => [watched.name, indexVersionOf(watched, life)]));
        return kvApplicationWith((client) => storesOfMachines(machines, { ...quiet, client }).groups).open(life);
      },
    },
    workload: (context) => new MachineWorkload(context, test, options),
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

/** The instances of each machine, through one client. */
type Caller = ReadonlyMap<MachineModel, Instances<AnyMachine>>;

/** Clients with sessions and short attempts, so that they often send a command again. */
class MachineWorkload implements Workload {
  operations = 0;
  readonly undecided = 0;
  readonly #context: WorkloadContext;
  readonly #application: ApplicationModel;
  readonly #oracles: ReadonlyMap<MachineModel, MachineOracle>;
  readonly #access: Access | undefined;
  readonly #deploys: BrokenDeploys | undefined;
  readonly #clients: FlotillaClient[] = [];
  readonly #loops: Promise<void>[] = [];
  #prober: Caller | undefined;
  #isStopped = false;
  #isProbing = false;
  #failure: Error | undefined;

  constructor(context: WorkloadContext, test: ApplicationTest, { access, deploys }: SubjectOptions) {
    this.#context = context;
    for (const { watched } of test.machines) watched.reset();
    this.#application = new ApplicationModel(test);
    this.#oracles = new Map(
      this.#application.machines.map((model) => [model, new MachineOracle(model, () => this.#clocks())]),
    );
    for (const [{ watched }, oracle] of this.#oracles) watched.observer = oracle;
    this.#access = access;
    this.#deploys = deploys;
  }

  #clocks(): number[] {
    return [...this.#context.cluster.nodes.values()].flatMap(({ runtime }) => runtime?.wallClock() ?? []);
  }

  observe(observation: Observation): void {
    if (this.#failure !== undefined) throw this.#failure;
    for (const oracle of this.#oracles.values()) oracle.observe(observation);
  }

  async start(): Promise<void> {
    const { plan, prng } = this.#context;
    this.#prober = await this.#connect('prober', 2_000);
    for (let number = 1; number <= plan.clients; number++) {
      const own = prng.fork(`client ${number}`);
      const caller = await this.#connect(`client${number}`, own.pick([200, 1_000]));
      for (let loop = 1; loop <= LOOPS; loop++) {
        const running = this.#loop(caller, own.fork(loop));
        this.#loops.push(running.catch((error: unknown) => void (this.#failure ??= error as Error)));
      }
    }
  }

  async #connect(name: string, attemptTimeoutMs: number): Promise<Caller> {
    const { world, network, endpoints } = this.#context.cluster;
    const runtime = world.createRuntime();
    const transports = [network.transport(name, { runtime })];
    const connectTimeoutMs = PROBE_TIMEOUT_MS;
    const client = await FlotillaClient.connect({ endpoints, transports, runtime, connectTimeoutMs, attemptTimeoutMs });
    this.#clients.push(client);
    const instancesFor = ({ name: machine, variants }: WatchedMachine): Instances<AnyMachine> => {
      const code = variants[0] as AnyMachine;
      if (this.#access !== undefined) return this.#access(code, client);
      // Every other client calls without the machine's code.
      return this.#clients.length % 2 === 0 ? client.machine(machine) : instancesOf(code, client, undefined, machine);
    };
    return new Map(this.#application.machines.map((model) => [model, instancesFor(model.watched)]));
  }

  async #loop(caller: Caller, prng: Prng): Promise<void> {
    const { cluster, plan } = this.#context;
    while (!this.#isStopped) {
      await delay(cluster.director, prng.integer(1, 2 * LOOPS * plan.pauseMs));
      if (!this.#isReady) continue;
      if (this.operations === 0) this.#deploys?.begin(cluster, prng);
      const { model, key } = prng.pick(this.#application.targets);
      await this.#call(caller, model, model.draw(prng, key), prng.pick(TIMEOUTS_MS));
    }
  }

  get #isReady(): boolean {
    return this.#context.cluster.readyNode() !== undefined;
  }

  /** Resolves to whether the call was answered. */
  async #call(caller: Caller, model: MachineModel, call: DrawnCall, timeoutMs: number): Promise<boolean> {
    const oracle = this.#oracles.get(model) as MachineOracle;
    this.operations++;
    oracle.begin(call);
    let answer: unknown;
    let outcomeOf = returned;
    try {
      const instance = caller.get(model)?.of(call.key, { timeoutMs }) as Methods;
      answer = await instance[call.name]?.(call);
    } catch (error) {
      if (this.#deploys !== undefined && isFromBrokenDeploy(error)) {
        oracle.failed(call, {
          code: 'InvalidArgument',
          outcome: isFlotillaError(error) ? error.outcome : 'definite',
        });
        return false;
      }
      if (isFlotillaError(error)) {
        if (REFUSALS.has(error.code)) violated('storable', `${callText(call)} is refused: ${error.message}`);
        if (error.code === 'Internal') throw error;
        oracle.failed(call, error);
        return false;
      }
      [answer, outcomeOf] = [error, thrown];
    }
    if (call.isCommand) oracle.commandAnswered(call, answer as RunMark);
    else oracle.queryAnswered(call, outcomeOf(answer));
    if (call.isCommand && this.#isProbing) this.#checkTime(model, call, answer as RunMark);
    return true;
  }

  /** Once the clocks are right again, no instance may keep the time of a wrong one. */
  #checkTime({ watched }: MachineModel, call: DrawnCall, { run }: RunMark): void {
    const aheadMs = (watched.runs.get(run) as Run).now - Math.max(...this.#clocks());
    if (aheadMs > AHEAD_MS_MAX)
      violated('timers', `in ${callText(call)}, this.now was ${aheadMs} ms ahead of all clocks`);
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    for (const { watched } of this.#application.machines) watched.isEnding = true;
    await Promise.all(this.#loops);
    this.#deploys?.end();
  }

  /** Each instance must answer a call. */
  async probe(): Promise<void> {
    const { cluster, prng } = this.#context;
    if (this.#prober === undefined || !this.#isReady) return;
    await this.#deploys?.takeBack(cluster);
    this.#isProbing = true;
    for (const { model, key } of this.#application.targets) {
      while (!(await this.#call(this.#prober, model, model.draw(prng, key), PROBE_TIMEOUT_MS)))
        await delay(cluster.director, RETRY_MS);
    }
  }

  async check(): Promise<void> {
    if (this.#failure !== undefined) throw this.#failure;
    await this.#awaitOutboxes();
    for (const instance of this.#application.instances) {
      await this.#awaitDueTimers(instance);
      await this.#checkStored(instance);
    }
  }

  /** All effects and messages must end, and leave no key behind. The commands that hear of them are due timers. */
  async #awaitOutboxes(): Promise<void> {
    const hasDueTimer = ({ model, key }: Target): boolean =>
      (model.timersOf(key).waiting[0]?.atMs ?? Infinity) <= Math.max(...this.#clocks());
    const keysLeft = (): number => [...this.#oracles.values()].reduce((sum, { outbox }) => sum + outbox.keys, 0);
    for (let waitedMs = 0; keysLeft() > 0 || this.#application.instances.some(hasDueTimer); waitedMs += RETRY_MS) {
      if (waitedMs >= OUTBOX_TIMEOUT_MS) {
        if (keysLeft() === 0) return;
        violated('outbox', `${keysLeft()} effects, messages or receipts never end`);
      }
      await delay(this.#context.cluster.director, RETRY_MS);
    }
    if (!this.#application.machines.some(({ watched }) => watched.wasCut)) this.#application.checkAtRest();
  }

  /** The timers that are due by all clocks must run. */
  async #awaitDueTimers({ model, key }: Target): Promise<void> {
    const nowMs = Math.min(...this.#clocks());
    for (let waitedMs = 0; ; waitedMs += RETRY_MS) {
      const [first] = model.timersOf(key).waiting;
      if (first === undefined || first.atMs > nowMs) return;
      if (waitedMs >= PROBE_TIMEOUT_MS) violated('timers', `${callText(first.call)} is due, and never runs`);
      await delay(this.#context.cluster.director, RETRY_MS);
    }
  }

  /** The stored state must be the model's. It would differ if the replicas had applied a retry. */
  async #checkStored({ model, key }: Target): Promise<void> {
    const [first] = model.timersOf(key).waiting;
    for await (const state of this.#prober?.get(model)?.follow(key) ?? []) {
      const expected = model.state(key);
      if (isSame(returned(state), returned(expected))) return;
      // A timer has run meanwhile.
      if (first !== model.timersOf(key).waiting[0]) return await this.#checkStored({ model, key });
      const found = `the key ${valueText(key)} ends with the state ${valueText(state)}`;
      violated('exactly-once', `${found}, but its commands, each applied once, give ${valueText(expected)}`);
    }
  }

  async close(): Promise<void> {
    this.#deploys?.end();
    await Promise.all(this.#clients.map((client) => client.close()));
  }
}
