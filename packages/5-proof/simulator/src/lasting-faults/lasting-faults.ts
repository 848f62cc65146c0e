import { utf8Encode } from '@flotilla/bytes/internal';
import { METADATA_GROUP } from '@flotilla/routing';
import { delay } from '@flotilla/runtime';
import { Prng } from '@flotilla/runtime/virtual';
import { encodeSessionEnvelope } from '@flotilla/wire';
import type { SimulatedCluster } from '../world/simulated-cluster.js';
import type { SimulatedNode } from '../world/simulated-node.js';
import type { BrokenMachines } from './broken-machines.js';
import type { LastingFault } from './lasting-fault-plan.js';

/** A group in memory is split above this size. */
export const SPLIT_BYTES = 250_000;
/** The share of a disk that is used once it is tight. */
const TIGHT_SHARE = 0.85;
/** How long a server that flaps is away, and how long it stays, in virtual ms. */
const FLAP = { awayMs: 5_000, hereMs: 9_000 };
/** The holder of all troubles of disks. */
const HOLDER = 0;

/** Injects the faults of a plan, and remembers where they are. */
export class LastingFaults {
  readonly slow: Set<string> = new Set();
  readonly flapping: Set<string> = new Set();
  /** The computers that can store no snapshot. */
  readonly cramped: Set<string> = new Set();
  /** The computers whose disks are full. */
  readonly full: Set<string> = new Set();
  readonly #cluster: SimulatedCluster;
  readonly #machines: BrokenMachines;
  readonly #prng: Prng;
  #lines = 0;

  constructor(cluster: SimulatedCluster, machines: BrokenMachines, seed: number) {
    this.#cluster = cluster;
    this.#machines = machines;
    this.#prng = new Prng(`${seed}/targets`);
  }

  inject({ kind, computer, isLed = false }: LastingFault): void {
    const cluster = this.#cluster;
    const node = cluster.node(computer);
    const held = (node.running?.groupStatuses() ?? [])
      .filter(({ group, role }) => group !== METADATA_GROUP && (!isLed || role === 'leader'))
      .map(({ group }) => group);
    const group = this.#prng.pick(held.length > 0 ? held : [1]);
    switch (kind) {
      case 'dead-server':
        return node.kill();
      case 'slow-server':
        return void this.slow.add(computer);
      case 'removed-server':
        return this.#ask('removal', cluster.readyNode()?.members.remove(node.nodeId ?? 0));
      case 'broken-server':
        return this.#machines.break(computer, '*', 'always');
      case 'flapping-server':
        return cluster.background('flapping', this.#flap(computer));
      case 'cramped-server':
        return this.#cramp(node);
      case 'cramped-newcomer':
        return this.#addCramped();
      case 'tight-disks':
        return this.#tightenDisks();
      case 'full-metadata-leader':
        return this.#fill(cluster.leader(METADATA_GROUP) ?? node);
      case 'damaged-snapshots':
        return damageSnapshots(node);
      case 'broken-replica':
        return this.#machines.break(computer, group, 'always');
      case 'damaged-replica':
        return this.#machines.break(computer, group, 'until-restored');
      case 'flaky-replica':
        return this.#machines.break(computer, group, 'once');
      case 'stopped-group':
        return this.#machines.break('*', group, 'always');
      case 'stopped-large-group':
        return this.#ask('a large command', this.#growAndStop(group));
      case 'stopped-in-split':
        return this.#ask('split', this.#stopInSplit(group));
    }
  }

  /** Ends all faults, except that dead servers stay dead. */
  mend(): void {
    this.#machines.mendAll();
    for (const set of [this.slow, this.flapping, this.cramped, this.full]) set.clear();
    for (const { disk } of this.#cluster.nodes.values()) disk.relieve(HOLDER);
  }

  /** Appends a line of at least this size to a group's ledger, if the group has a leader. */
  async append(group: number, bytes: number): Promise<void> {
    const command = encodeSessionEnvelope({
      kind: 'bare',
      command: utf8Encode(`touch ${++this.#lines}`.padEnd(bytes)),
    });
    await this.#cluster.leader(group)?.running?.proposeToGroup(group, command);
  }

  /** The request may be refused, or may never end, because of a group without a majority. */
  #ask(what: string, request: Promise<unknown> | undefined): void {
    if (request !== undefined) this.#cluster.background(what, request);
  }

  async #flap(computer: string): Promise<void> {
    const { network, director } = this.#cluster;
    this.flapping.add(computer);
    while (this.flapping.has(computer)) {
      network.isolate(computer);
      await delay(director, FLAP.awayMs);
      network.rejoin(computer);
      await delay(director, FLAP.hereMs);
    }
  }

  /** Its free space does not show it, as with a quota on one folder. */
  #cramp({ name, disk }: SimulatedNode): void {
    this.cramped.add(name);
    disk.trouble({
      holder: HOLDER,
      fault: ({ operation, path }) =>
        operation === 'writeAt' && isDataSnapshot(path) ? { kind: 'fail', code: 'StorageFull' } : undefined,
    });
  }

  /** The small segments of a simulated log would be used up at once. Those of a real log last for a long time. */
  #fill({ name, disk }: SimulatedNode): void {
    this.full.add(name);
    disk.trouble({
      holder: HOLDER,
      fault: ({ operation, path }) =>
        operation === 'writeAt' && /(snapshots|catalog)/.test(path) ? { kind: 'fail', code: 'StorageFull' } : undefined,
    });
    // The server notices at the next change of the cluster, which it cannot save.
    this.#ask('a reserved id', this.#cluster.readyNode()?.members.add());
  }

  #addCramped(): void {
    const node = this.#cluster.addComputer();
    this.#cramp(node);
    this.#cluster.background('start', node.start());
  }

  #tightenDisks(): void {
    const disks = [...this.#cluster.nodes.values()].map(({ disk }) => disk);
    const capacityBytes = Math.ceil(Math.max(...disks.map(({ files }) => files.usedBytes)) / TIGHT_SHARE);
    for (const disk of disks) disk.trouble({ holder: HOLDER, capacityBytes });
  }

  async #growAndStop(group: number): Promise<void> {
    await this.append(group, SPLIT_BYTES);
    // The followers apply it a moment later.
    await delay(this.#cluster.director, 200);
    this.#machines.break('*', group, 'always');
    await this.append(group, 0);
  }

  /** Unless a command comes first, the group runs when the split begins, and stops at its fork. */
  async #stopInSplit(group: number): Promise<void> {
    const splitting = this.#cluster.readyNode()?.split(group);
    this.#machines.break('*', group, 'always');
    await splitting;
  }
}

function isDataSnapshot(path: string): boolean {
  return /snapshots\/[1-9]/.test(path);
}

function damageSnapshots({ disk: { files } }: SimulatedNode): void {
  for (const path of files.paths().filter(isDataSnapshot)) {
    const bytes = files.peek(path) ?? [];
    if (bytes.length > 0) files.tamper(path, bytes.length - 1, Uint8Array.of((bytes.at(-1) ?? 0) ^ 1));
  }
}
