import { utf8Decode, utf8Encode } from '@flotilla/bytes/internal';
import {
  type CommandCallOptions,
  diskForksOf,
  SessionStateMachine,
  type StateMachine,
} from '@flotilla/cluster/internal';
import { invariant, isFlotillaError, timedOut } from '@flotilla/errors/internal';
import { vshardOfKey } from '@flotilla/routing';
import { delay, withDeadline } from '@flotilla/runtime';
import type { Prng, VirtualRuntime } from '@flotilla/runtime/virtual';
import { violated } from '../invariants/invariant.js';
import { ExactlyOnce } from '../invariants/session-rules.js';
import { withDelays } from './delayed-ledger.js';
import { DiskLedger } from './disk-ledger.js';
import { withFrequentSplits } from './frequent-splits.js';
import { MemoryLedger } from './memory-ledger.js';
import { ShardedLedger } from './sharded-ledger.js';
import type { Subject, Workload, WorkloadContext } from './subject.js';

/** A call to a node that dies never ends, so its client gives up after this time (virtual ms). */
const ANSWER_MS = 12_000;
const RETRY_MS = 100;
/** The longest pause before a call with an idempotency key is repeated (virtual ms). */
const REPEAT_MS_MAX = 2_000;
/** Enough to reach every group. */
const KEYS = 32;

type NumberedLine = readonly [line: string, number: number];

/** A machine over bytes that keeps its state on the simulated disk, with clients that call it exactly once. */
export function diskSubject(): Subject {
  return {
    application: {
      isOnDisk: true,
      open: ({ files }) => {
        invariant(files !== undefined, 'a machine on disk gets the files of its node');
        return { stateMachine: () => new SessionStateMachine(new DiskLedger(files)) };
      },
    },
    raisesLevelAtOnce: true,
    invariants: () => [new ExactlyOnce()],
    workload: (context) => new LedgerWorkload(context),
  };
}

/** The same clients, for a ledger in memory that can be split. */
export function memoryLedgerSubject(): Subject {
  const stateMachine = (): StateMachine => new SessionStateMachine(new MemoryLedger());
  return { ...diskSubject(), application: { open: () => ({ stateMachine }) } };
}

/** The same clients, for a ledger whose `apply` is asynchronous. They repeat some calls, with idempotency keys. */
export function asynchronousSubject(state: 'disk' | 'memory'): Subject {
  return {
    ...diskSubject(),
    application: {
      isOnDisk: state === 'disk',
      open: ({ files, runtime }) => {
        const ledger = (): StateMachine => (state === 'disk' && files ? new DiskLedger(files) : new MemoryLedger());
        return { stateMachine: () => new SessionStateMachine(withDelays(ledger(), runtime)) };
      },
    },
    workload: (context) => new LedgerWorkload(context, true),
  };
}

/** The same again, for a ledger on disk that can be split. */
export function shardedLedgerSubject(): Subject {
  return {
    ...asynchronousSubject('disk'),
    application: {
      isOnDisk: true,
      open: ({ files, runtime }) => {
        invariant(files !== undefined, 'a machine on disk gets the files of its node');
        return { stateMachine: () => new SessionStateMachine(withDelays(new ShardedLedger(files), runtime)) };
      },
    },
  };
}

/** That ledger, and an operator who keeps splitting its groups. */
export function engineSplitSubject(): Subject {
  const vshards = Array.from({ length: KEYS }, (_, key) => vshardOfKey(utf8Encode(`key ${key}`)));
  return withFrequentSplits(shardedLedgerSubject(), vshards);
}

/** Each call appends a line of its own. At rest, no line may be there twice, and each must be where its answer said. */
class LedgerWorkload implements Workload {
  readonly undecided = 0;
  operations = 0;
  readonly #context: WorkloadContext;
  readonly #runtime: VirtualRuntime;
  readonly #clients: Promise<void>[] = [];
  /** The number of each line; undefined if its call has definitely failed. */
  readonly #answers = new Map<string, number | undefined>();
  #isStopped = false;

  readonly #usesKeys: boolean;

  constructor(context: WorkloadContext, usesKeys: boolean = false) {
    this.#usesKeys = usesKeys;
    this.#context = context;
    this.#runtime = context.cluster.world.createRuntime();
  }

  async start(): Promise<void> {
    const { plan, prng, cluster } = this.#context;
    for (let number = 1; number <= plan.clients; number++) this.#clients.push(this.#client(prng.fork(number)));
    for (const client of this.#clients) cluster.background('client', client);
  }

  async #client(prng: Prng): Promise<void> {
    while (!this.#isStopped) {
      await delay(this.#runtime, prng.integer(1, 2 * this.#context.plan.pauseMs));
      await this.#append(prng.integer(0, KEYS), prng);
    }
  }

  /** Resolves to whether a node has answered. */
  async #append(key: number, prng: Prng): Promise<boolean> {
    const line = `${++this.operations} key ${key}`;
    if (!this.#usesKeys || prng.chance(0.5)) return await this.#call(key, line, prng, {});
    const options = { idempotencyKey: line };
    await this.#call(key, line, prng, options);
    await delay(this.#runtime, prng.integer(0, REPEAT_MS_MAX));
    return await this.#call(key, line, prng, options);
  }

  /** Calls any node that runs. */
  async #call(key: number, line: string, prng: Prng, options: CommandCallOptions): Promise<boolean> {
    const nodes = [...this.#context.cluster.nodes.values()].flatMap(({ running }) => running ?? []);
    if (nodes.length === 0) return false;
    const deadline = { ms: ANSWER_MS, expired: (): Error => timedOut('call', ANSWER_MS) };
    try {
      const call = (): Promise<Uint8Array> => prng.pick(nodes).call(`key ${key}`, utf8Encode(line), options);
      const answer = Number(utf8Decode(await withDeadline(this.#runtime, deadline, call)));
      const first = this.#answers.get(line) ?? answer;
      if (answer !== first) violated('exactly-once', `call ${line} was answered with the lines ${first} and ${answer}`);
      this.#answers.set(line, answer);
      return true;
    } catch (error) {
      if (!isFlotillaError(error) || error.code === 'Internal') throw error;
      // The refusal of one call with a key says nothing about the other.
      if (error.outcome === 'definite' && options.idempotencyKey === undefined) this.#answers.set(line, undefined);
      return false;
    }
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await Promise.all(this.#clients);
  }

  /** Undefined during a split, which may begin at any time: the lines that leave are then in no ledger. */
  #linesAtRest(): NumberedLine[] | undefined {
    const { cluster } = this.#context;
    const lines: NumberedLine[] = [];
    for (const group of cluster.groups.slice(1)) {
      const leader = cluster.leader(group)?.running;
      if (leader === undefined || leader.pendingSplits().length > 0) return undefined;
      const [{ appliedIndex, lastIndex }, machine] = [leader.groupStatus(group), leader.stateMachine(group)];
      if (appliedIndex < lastIndex) return undefined;
      invariant(machine instanceof SessionStateMachine, `the ledger of group ${group} has sessions`);
      if (diskForksOf(machine)?.hasLeftovers === true) return undefined;
      const ledger = machine.inner as DiskLedger | MemoryLedger;
      lines.push(
        ...(ledger instanceof ShardedLedger
          ? ledger.numbered()
          : ledger.lines.map((line, at) => [line, at + 1] as const)),
      );
    }
    return lines;
  }

  async probe(): Promise<void> {
    const prng = this.#context.prng.fork('probe');
    const untilAnswered = async (key: number): Promise<void> => {
      while (!(await this.#append(key, prng))) await delay(this.#runtime, RETRY_MS);
    };
    await Promise.all(Array.from({ length: KEYS }, (_, key) => untilAnswered(key)));
  }

  async check(): Promise<void> {
    let lines: NumberedLine[] | undefined;
    while ((lines = this.#linesAtRest()) === undefined) await delay(this.#runtime, RETRY_MS);
    const numbers = new Map<string, number>();
    for (const [line, number] of lines) {
      if (line === '') continue;
      if (numbers.has(line)) violated('exactly-once', `call ${line} was applied twice`);
      numbers.set(line, number);
    }
    for (const [line, answer] of this.#answers) {
      if (numbers.get(line) === answer) continue;
      const told = answer === undefined ? 'was refused' : `was answered with line ${answer}`;
      violated('exactly-once', `call ${line} ${told}, and its line in the ledger is ${numbers.get(line) ?? 'missing'}`);
    }
  }

  close(): Promise<void> {
    return Promise.resolve();
  }
}
