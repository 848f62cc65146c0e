import { FlotillaClient } from '@flotilla/client';
import { linkKey } from '@flotilla/console/run/cluster-state';
import type { ClientCall, RunEvent } from '@flotilla/console/run/run-event';
import type { Action } from '@flotilla/console/run/run-plan';
import { RunRecord } from '@flotilla/console/run/run-record';
import { delay } from '@flotilla/runtime';
import { systemRuntime as runtime } from '@flotilla/runtime/system';
import { type HubLink, hubRendezvous, messagePortTransport, PortHub } from '@flotilla/transport-message-port';
import { callClient } from '../run/call-client.js';
import { RunRecorder } from '../simulated/run-recorder.js';
import type { NodeRequest, NodeReport } from './node-messages.js';

interface NodeWorker {
  readonly worker: Worker;
  readonly link: HubLink;
}

const NAMES = ['n1', 'n2', 'n3'] as const;
const NUM_GROUPS = 3;
const RETRY_MS = 300;
/** Messages between workers take a fraction of a ms, and are shown for so long (ms). */
const FLIGHT_MS = 450;
/** Older events are dropped (ms). */
const MEMORY_MS = 120_000;

/** A pair that is stored. */
export interface StoredPair {
  readonly key: string;
  readonly value: string;
}

/**
 * Three nodes in three workers, each with a database in this browser, a client in the page, and what can be done to
 * them.
 */
export class LiveCluster {
  readonly record: RunRecord = new RunRecord({ flightMs: FLIGHT_MS });
  /** Why a node could not start, by its name. */
  readonly failures: Map<string, string> = new Map();
  readonly #place: number;
  readonly #hub = new PortHub({ runtime });
  readonly #workers = new Map<string, NodeWorker>();
  readonly #cuts = new Set<string>();
  /** Names by node id, as the cluster knows them. */
  readonly #names = new Map<number, string>();
  readonly #recorder: RunRecorder;
  readonly #beganMs = performance.now();
  #client: Promise<FlotillaClient> | undefined;
  #calls = 0;

  /** @param place Which of the clusters in this browser: see `takePlace` */
  constructor(place: number) {
    this.#place = place;
    this.#recorder = new RunRecorder({
      now: () => this.now(),
      emit: (event) => this.#take(event),
      nameInTopology: (nodeId) => this.#names.get(nodeId),
      stallMs: 10_000,
    });
    this.#recorder.begin();
    for (const name of NAMES) this.#process(name, 'down');
  }

  /** Ms since the page began to look. */
  now(): number {
    return performance.now() - this.#beganMs;
  }

  /** Starts all nodes over what their databases hold. */
  start(): void {
    for (const name of NAMES) this.#start(name);
  }

  /**
   * Computers whose disk was emptied and whose former node still has a vote. Two of three: the data is lost. Kept over
   * a reload.
   */
  get lost(): readonly string[] {
    return (localStorage.getItem(this.#lostKey) ?? '').split(' ').filter((name) => name !== '');
  }

  #setLost(names: readonly string[]): void {
    localStorage.setItem(this.#lostKey, names.join(' '));
  }

  get #lostKey(): string {
    return `flotilla-playground-${this.#place}-lost`;
  }

  /** Does what a visitor asks for. */
  do(action: Action): void {
    switch (action.kind) {
      case 'kill':
        return this.#kill(action.node);
      case 'start':
        return this.#start(action.node);
      case 'wipe':
        void this.#wipe(action.node);
        return;
      case 'link':
        return this.#link(action.a, action.b, action.state === 'cut');
      case 'put':
      case 'get':
      case 'delete':
        void this.#call({
          id: ++this.#calls,
          operation: action.kind,
          key: action.key,
          value: 'value' in action ? action.value : '',
        });
        return;
      default:
        throw new Error(`a live cluster cannot ${action.kind}`);
    }
  }

  /** Deletes everything, and founds a new cluster. */
  async startOver(): Promise<void> {
    for (const name of NAMES) this.#kill(name);
    this.#disconnect();
    this.#setLost([]);
    for (const name of NAMES) await this.#emptyDisk(name);
    this.start();
  }

  /** Up to `max` stored pairs, in key order. */
  async stored(max: number): Promise<readonly StoredPair[]> {
    const pairs: StoredPair[] = [];
    for await (const pair of (await this.#connected()).scan({ prefix: '' })) {
      pairs.push({ key: pair.keyText(), value: pair.text() });
      if (pairs.length === max) break;
    }
    return pairs;
  }

  /** Ends all nodes; what they stored stays. */
  close(): void {
    for (const name of NAMES) this.#kill(name);
    this.#disconnect();
  }

  /** A client belongs to the cluster that it first met. */
  #disconnect(): void {
    void this.#client?.then((client) => client.close());
    this.#client = undefined;
  }

  #take(event: RunEvent): void {
    this.record.append([event], this.now());
    this.record.forget(this.now() - MEMORY_MS);
  }

  #process(node: string, state: 'up' | 'down'): void {
    this.#take({ atMs: this.now(), kind: 'process', node, nodeId: 0, state });
  }

  /** The worker is terminated, as a process is killed: its node is not asked. */
  #kill(name: string): void {
    const running = this.#workers.get(name);
    if (running === undefined) return;
    this.#workers.delete(name);
    running.worker.terminate();
    running.link.close();
    this.#recorder.observe({ kind: 'node-ended', node: name, life: 1, how: 'killed' });
  }

  #start(name: string): void {
    if (this.#workers.has(name)) return;
    this.failures.delete(name);
    const worker = new Worker(new URL('./node-worker.ts', import.meta.url), { type: 'module', name });
    const link = this.#hub.link(name);
    this.#workers.set(name, { worker, link });
    const isCurrent = (): boolean => this.#workers.get(name)?.worker === worker;
    worker.onmessage = ({ data }: MessageEvent<NodeReport>) => {
      if (isCurrent()) this.#receive(name, data);
    };
    worker.onerror = (event) => {
      if (isCurrent()) this.#failed(name, event.message);
    };
    const request: NodeRequest = {
      kind: 'start',
      name,
      database: this.#databaseOf(name),
      seeds: NAMES,
      existingCluster: this.lost.includes(name),
      numGroups: NUM_GROUPS,
      port: link.port,
    };
    worker.postMessage(request, [link.port]);
    this.#recorder.observe({ kind: 'node-started', node: name, life: 1 });
    this.#sendCuts(name);
  }

  #databaseOf(name: string): string {
    return this.#place === 0 ? `playground-${name}` : `playground-${this.#place}-${name}`;
  }

  /** The computer gets an empty disk, and joins as a new node, which takes the place of the old one. */
  async #wipe(name: string): Promise<void> {
    this.#kill(name);
    this.#setLost([...new Set([...this.lost, name])]);
    await this.#emptyDisk(name);
    this.#start(name);
  }

  async #emptyDisk(name: string): Promise<void> {
    await deleteDatabase(this.#databaseOf(name));
    this.#recorder.observe({ kind: 'node-ended', node: name, life: 1, how: 'wiped' });
  }

  #link(a: string, b: string, isCut: boolean): void {
    if (isCut) this.#cuts.add(linkKey(a, b));
    else this.#cuts.delete(linkKey(a, b));
    this.#recorder.link(a, b, isCut ? 'cut' : 'whole');
    for (const name of [a, b]) this.#sendCuts(name);
  }

  #sendCuts(name: string): void {
    const peers = NAMES.filter((other) => this.#cuts.has(linkKey(name, other)));
    const request: NodeRequest = { kind: 'cut', peers };
    this.#workers.get(name)?.worker.postMessage(request);
  }

  #receive(name: string, report: NodeReport): void {
    switch (report.kind) {
      case 'observed':
        return this.#recorder.observe(report.observation);
      case 'metadata':
        for (const [id, known] of report.names) this.#names.set(id, known);
        if (report.groups.some((group) => group > 0)) {
          this.#take({ atMs: this.now(), kind: 'routing', groups: report.groups });
        }
        return;
      case 'ready':
        if (this.lost.includes(name)) void this.#replaceFormer(name, report.nodeId);
        return;
      case 'failed':
        return this.#failed(name, report.error);
    }
  }

  #failed(name: string, error: string): void {
    this.failures.set(name, error);
    this.#kill(name);
  }

  /**
   * The operator's part: the node that a computer was before it lost its disk gives its place to the one that it is
   * now.
   */
  async #replaceFormer(name: string, nodeId: number): Promise<void> {
    const isCurrent = (): boolean => this.#workers.has(name) && this.lost.includes(name);
    while (isCurrent()) {
      try {
        const { members } = (await this.#connected()).admin;
        const former = (await members.list()).find(
          (member) => member.name === name && member.id < nodeId && member.state !== 'decommissioned',
        );
        if (former !== undefined) await members.replace(former.id, nodeId);
        return this.#setLost(this.lost.filter((each) => each !== name));
      } catch {
        // A replacement needs a majority, which may still return.
        await delay(runtime, RETRY_MS);
      }
    }
  }

  async #call(call: ClientCall): Promise<void> {
    this.#take({ atMs: this.now(), kind: 'called', call });
    const outcome = await callClient(await this.#connected(), call, undefined);
    this.#take({ atMs: this.now(), kind: 'returned', call: call.id, outcome });
  }

  #connected(): Promise<FlotillaClient> {
    this.#client ??= this.#connect();
    return this.#client;
  }

  async #connect(): Promise<FlotillaClient> {
    const transport = messagePortTransport({
      runtime,
      rendezvous: hubRendezvous(this.#hub.link('page').port),
      keepAlive: { intervalMs: 500, missedMax: 4 },
    });
    const endpoints = NAMES.map((name) => `port://${name}`);
    for (;;) {
      try {
        return await FlotillaClient.connect({ endpoints, transports: [transport], runtime });
      } catch {
        // Nodes that are still starting do not answer yet.
        await delay(runtime, RETRY_MS);
      }
    }
  }
}

function deleteDatabase(name: string): Promise<void> {
  return new Promise((resolve, reject) => {
    const request = indexedDB.deleteDatabase(name);
    request.addEventListener('success', () => resolve());
    request.addEventListener('error', () => reject(request.error ?? new Error(`cannot delete the database ${name}`)));
  });
}
