import type { Runtime } from '@flotilla/runtime';
import type { VirtualRuntime } from '@flotilla/runtime/virtual';
import type { ClientOptions, FlotillaClient } from '../src/index.js';
import { RealCluster } from './real-cluster.js';

/** A cluster that grants leases. */
export async function start(seed: number): Promise<RealCluster> {
  const cluster = await RealCluster.start({ seed });
  return cluster;
}

export interface ClientProcess {
  readonly client: FlotillaClient;
  readonly runtime: VirtualRuntime;
  /** The client's timers that have neither fired nor been cancelled. */
  readonly timers: ReadonlySet<unknown>;
}

/** A client that can be paused, or cut off by its name in the network. */
export async function clientProcess(
  cluster: RealCluster,
  name: string,
  options: Partial<ClientOptions> = {},
): Promise<ClientProcess> {
  const runtime = cluster.virtual.createRuntime();
  const timers = new Set<unknown>();
  const counting: Runtime = {
    now: () => runtime.now(),
    wallClock: () => runtime.wallClock(),
    nextTurn: (callback) => runtime.nextTurn(callback),
    random: () => runtime.random(),
    randomBytes: (length) => runtime.randomBytes(length),
    setTimer: (ms, callback) => {
      const timer = runtime.setTimer(ms, () => (timers.delete(timer), callback()));
      timers.add(timer);
      return { cancel: () => (timers.delete(timer), timer.cancel()) };
    },
  };
  const transports = [cluster.network.transport(name, { runtime })];
  return { client: await cluster.connect({ runtime: counting, transports, ...options }), runtime, timers };
}

/** The current state of a promise. */
export interface Outcome<T> {
  state: 'pending' | 'resolved' | 'rejected';
  value?: T;
  error?: unknown;
}

export function outcomeOf<T>(promise: Promise<T>): Outcome<T> {
  const outcome: Outcome<T> = { state: 'pending' };
  promise.then(
    (value) => Object.assign(outcome, { state: 'resolved', value }),
    (error: unknown) => Object.assign(outcome, { state: 'rejected', error }),
  );
  return outcome;
}

/** Runs a loop in the background, and keeps what `view` makes of each item. */
export function loopOver<T, V>(items: AsyncIterable<T>, view: (item: T) => V): { seen: V[]; end: Outcome<void> } {
  const seen: V[] = [];
  const loop = async (): Promise<void> => {
    for await (const item of items) seen.push(view(item));
  };
  return { seen, end: outcomeOf(loop()) };
}

/** Resolves to the message of the signal's reason. Does not read `aborted`, which would end a lock early. */
export function reasonOf(signal: AbortSignal): Promise<string> {
  return new Promise((resolve) => signal.addEventListener('abort', () => resolve(String(signal.reason))));
}

/** All items of a loop that ends. */
export async function allOf<T>(items: AsyncIterable<T>): Promise<T[]> {
  const all: T[] = [];
  for await (const item of items) all.push(item);
  return all;
}
