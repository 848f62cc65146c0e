import type { ClusterNode, StateMachine } from '@flotilla/cluster';
import { isFlotillaError, timedOut } from '@flotilla/errors/internal';
import { HistoryRecorder, type Model } from '@flotilla/linearizability';
import { delay, withDeadline } from '@flotilla/runtime';
import type { Prng, VirtualRuntime } from '@flotilla/runtime/virtual';
import { checkLinearizable } from '../workload/linearizable.js';
import type { Subject, Workload, WorkloadContext } from './subject.js';

/** Your state machine and its specification. */
export interface StateMachineSubjectOptions<Machine extends StateMachine, State, Input, Output> {
  /** A fresh state machine for a data group. */
  readonly create: (group: number) => Machine;
  /** The sequential model that each group's answers are checked against. */
  readonly model: Model<State, Input, Output>;
  /** Draws a client's next input. */
  readonly draw: (prng: Prng) => Input;
  /** Encodes an input as a command. Returns undefined for a read, which `read` answers. */
  readonly encode: (input: Input) => Uint8Array | undefined;
  /** Decodes the result of a command. */
  readonly decode: (result: Uint8Array, input: Input) => Output;
  /** Answers an input without a command, from the state machine of any node that has caught up. */
  readonly read?: (machine: Machine, input: Input) => Output;
}

/**
 * Tests your own state machine. Clients propose and read on any node. Their history must be linearizable (Herlihy and
 * Wing), acknowledged commands must stay in the log, and all replicas must converge.
 */
export function stateMachineSubject<Machine extends StateMachine, State, Input, Output>(
  options: StateMachineSubjectOptions<Machine, State, Input, Output>,
): Subject {
  return {
    application: { open: () => ({ stateMachine: options.create }) },
    workload: (context) => new StateMachineWorkload(context, options),
  };
}

/** After this time without an answer, the outcome is unknown (virtual ms). */
const ANSWER_MS = 3_000;
/** How often a client tries another node after a refusal. */
const ATTEMPTS_MAX = 40;
/** Pause between two attempts (virtual ms). */
const RETRY_MS = 100;
/** The checker's budget is counted in steps, so that a run has the same result on every machine. */
const CHECK_STEPS = 5_000_000;

/** Clients of a custom state machine. Each proposes to any node of the group, and tries another after a refusal. */
class StateMachineWorkload<Machine extends StateMachine, State, Input, Output> implements Workload {
  undecided = 0;
  readonly #context: WorkloadContext;
  readonly #options: StateMachineSubjectOptions<Machine, State, Input, Output>;
  readonly #runtime: VirtualRuntime;
  readonly #recorder = new HistoryRecorder<Input, Output>();
  readonly #clients: Promise<void>[] = [];
  #isStopped = false;
  #processes = 0;
  #acknowledged = 0;

  constructor(context: WorkloadContext, options: StateMachineSubjectOptions<Machine, State, Input, Output>) {
    this.#context = context;
    this.#options = options;
    this.#runtime = context.cluster.world.createRuntime();
  }

  get operations(): number {
    return this.#recorder.count;
  }

  start(): Promise<void> {
    const { plan, prng } = this.#context;
    for (let number = 1; number <= plan.clients; number++) this.#clients.push(this.#client(prng.fork(number)));
    for (const client of this.#clients) this.#context.cluster.background('client', client);
    return Promise.resolve();
  }

  async #client(prng: Prng): Promise<void> {
    const { plan, cluster } = this.#context;
    let process = ++this.#processes;
    while (!this.#isStopped) {
      await delay(this.#runtime, prng.integer(1, 2 * plan.pauseMs));
      const group = prng.pick(cluster.groups.slice(1));
      const isKnown = await this.#operate(process, group, this.#options.draw(prng), prng);
      // After an unknown outcome, the client continues as a new process of the history.
      if (!isKnown) process = ++this.#processes;
    }
  }

  /** Resolves with whether the outcome is known. */
  async #operate(process: number, group: number, input: Input, prng: Prng): Promise<boolean> {
    const call = this.#recorder.invoke(process, input, `group ${group}`);
    const command = this.#options.encode(input);
    for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
      const node = this.#replica(group, prng);
      try {
        if (node !== undefined) {
          this.#recorder.ok(call, await this.#answer(node, group, input, command));
          return true;
        }
      } catch (error) {
        if (!isFlotillaError(error) || error.code === 'Internal') throw error;
        if (command !== undefined && error.outcome === 'unknown') {
          this.#recorder.info(call);
          return false;
        }
      }
      await delay(this.#runtime, RETRY_MS);
    }
    this.#recorder.fail(call);
    return true;
  }

  async #answer(node: ClusterNode, group: number, input: Input, command: Uint8Array | undefined): Promise<Output> {
    const { decode, read } = this.#options;
    if (command !== undefined) {
      const { result, index, term } = await this.#withTimeout((signal) =>
        node.proposeToGroup(group, command, { signal }),
      );
      this.#acknowledged += 1;
      this.#context.cluster.observer.observe({ kind: 'acknowledged', group, index, term, command });
      return decode(result, input);
    }
    if (read === undefined) throw new TypeError('an input without a command needs `read`');
    await this.#withTimeout((signal) => node.readIndex(group, { signal }));
    return read(node.stateMachine(group) as Machine, input);
  }

  #withTimeout<T>(work: (signal: AbortSignal) => Promise<T>): Promise<T> {
    const expired = (): Error => timedOut('request', ANSWER_MS);
    return withDeadline(this.#runtime, { ms: ANSWER_MS, expired }, work);
  }

  /** Picks a node that holds the group, if any. Half of the time it picks the leader. */
  #replica(group: number, prng: Prng): ClusterNode | undefined {
    const { cluster } = this.#context;
    const leader = cluster.leader(group)?.running;
    if (leader !== undefined && prng.chance(0.5)) return leader;
    const holders = [...cluster.nodes.values()].flatMap(({ running }) =>
      running?.groupStatuses().some((status) => status.group === group) === true ? [running] : [],
    );
    return holders.length === 0 ? undefined : prng.pick(holders);
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await Promise.all(this.#clients);
  }

  async probe(): Promise<void> {
    const prng = this.#context.prng.fork('probe');
    for (const group of this.#context.cluster.groups.slice(1)) {
      let input = this.#options.draw(prng);
      while (this.#options.encode(input) === undefined) input = this.#options.draw(prng);
      while (!(await this.#isDone(group, input, prng))) await delay(this.#runtime, RETRY_MS);
    }
  }

  /** Whether the operation succeeded. A retry counts as a new operation. */
  async #isDone(group: number, input: Input, prng: Prng): Promise<boolean> {
    const before = this.#acknowledged;
    await this.#operate(++this.#processes, group, input, prng);
    return this.#acknowledged > before;
  }

  check(): void {
    const { model } = this.#options;
    const budget = { steps: CHECK_STEPS };
    const { undecided, violation } = checkLinearizable(model, this.#recorder.history(), { budget });
    if (violation !== undefined) throw violation;
    this.undecided = undecided.length;
  }

  close(): Promise<void> {
    return Promise.resolve();
  }
}
