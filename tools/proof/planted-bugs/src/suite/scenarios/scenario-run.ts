import type { SimulatedCluster, SimulatedNode } from '@flotilla/simulator';

/** The data group that scenarios are about. */
export const GROUP = 1;

/** Thrown when an expectation of the scenario itself does not hold. It ends the steps, but not the run. */
export class UnmetExpectation extends Error {
  override readonly name = 'UnmetExpectation';
}

/** @throws {UnmetExpectation} with this text, unless the condition holds */
export function expect(holds: boolean, otherwise: string): asserts holds {
  if (!holds) throw new UnmetExpectation(otherwise);
}

type GroupStatus = ReturnType<SimulatedNode['node']['groupStatus']>;
type DiskCall = Parameters<NonNullable<SimulatedNode['disk']['onCall']>>[0];

/** The computers of a group of three voters, in a cluster of four. */
interface Replacement {
  readonly leader: SimulatedNode;
  /** The follower that is to be replaced, and the other one. */
  readonly leaving: SimulatedNode;
  readonly staying: SimulatedNode;
  /** The computer without a replica. */
  readonly spare: SimulatedNode;
}

/** A cluster, and the steps that scenarios are made of. All times are virtual ms. */
export class ScenarioRun {
  readonly cluster: SimulatedCluster;
  readonly network: SimulatedCluster['network'];
  /** The host names of the workload's clients. */
  readonly clients: readonly string[];
  readonly #hungDisks: (() => void)[] = [];

  constructor(cluster: SimulatedCluster, clients: number) {
    this.cluster = cluster;
    this.network = cluster.network;
    this.clients = Array.from({ length: clients }, (_, at) => `client${at + 1}`);
  }

  get computers(): SimulatedNode[] {
    return [...this.cluster.nodes.values()];
  }

  except(...computers: readonly (SimulatedNode | undefined)[]): SimulatedNode[] {
    return this.computers.filter((computer) => !computers.includes(computer));
  }

  wait(ms: number): Promise<void> {
    return new Promise((resolve) => this.cluster.director.setTimer(ms, resolve));
  }

  /** Waits until a condition holds, checking it every ms. Resolves with whether it held in time. */
  async until(withinMs: number, holds: () => boolean): Promise<boolean> {
    for (let waited = 0; waited < withinMs; waited++) {
      if (holds()) return true;
      await this.wait(1);
    }
    return holds();
  }

  /** Like `until`, but the condition is an expectation of the scenario. */
  async expectWithin(withinMs: number, holds: () => boolean, otherwise: string): Promise<void> {
    expect(await this.until(withinMs, holds), otherwise);
  }

  /** Waits until one of these computers leads a group. */
  async leader(among: readonly SimulatedNode[] = this.computers, group: number = GROUP): Promise<SimulatedNode> {
    const find = (): SimulatedNode | undefined => among.find((computer) => computer === this.cluster.leader(group));
    await this.until(30_000, () => find() !== undefined);
    const leader = find();
    expect(leader !== undefined, `group ${group} has no leader`);
    return leader;
  }

  /** Waits for `afterMs` and then for a leader. Resolves with that leader and two other computers. */
  async roles(afterMs = 0): Promise<Record<'leader' | 'follower' | 'third', SimulatedNode>> {
    if (afterMs > 0) await this.wait(afterMs);
    const leader = await this.leader();
    const [follower, third] = this.except(leader);
    expect(follower !== undefined && third !== undefined, 'there are fewer than three computers');
    return { leader, follower, third };
  }

  /** Like `roles`, for a group of three voters in a cluster of four. */
  async replacement(afterMs = 0): Promise<Replacement> {
    const { leader } = await this.roles(afterMs);
    const members = statusOf(leader)?.members ?? [];
    const [leaving, staying] = this.except(leader).filter((computer) => members.includes(idOf(computer)));
    const [spare] = this.except(leader, leaving, staying);
    const isComplete = leaving !== undefined && staying !== undefined && spare !== undefined;
    expect(isComplete && members.length === 3, `group ${GROUP} does not have three voters and a spare computer`);
    return { leader, leaving, staying, spare };
  }

  /** Starts to replace one member by another. */
  replace(old: SimulatedNode, fresh: SimulatedNode): void {
    this.cluster.background('replacement', this.cluster.admin.members.replace(idOf(old), idOf(fresh)));
  }

  /** Starts to transfer the leadership of the group. */
  transfer(leader: SimulatedNode, to: SimulatedNode): void {
    this.cluster.background('transfer', leader.node.transfer(GROUP, idOf(to)));
  }

  /** Starts a linearizable read on a computer. */
  read({ node }: SimulatedNode): void {
    this.cluster.background('read', node.readIndex(GROUP));
  }

  /** Cuts both directions between each of these computers and all others. Clients can still reach them. */
  cutOff(...computers: readonly SimulatedNode[]): void {
    for (const one of computers) for (const { name } of this.except(one)) this.network.disconnect(one.name, name);
  }

  /** Heals the links that `cutOff` cut. */
  rejoin(...computers: readonly SimulatedNode[]): void {
    for (const one of computers) for (const { name } of this.except(one)) this.network.reconnect(one.name, name);
  }

  /** Cuts a computer off for a while. */
  async cutOffFor(ms: number, computer: SimulatedNode): Promise<void> {
    this.cutOff(computer);
    await this.wait(ms);
    this.rejoin(computer);
  }

  /** Drops all messages of its peers to a leader, until it steps down or the time is over. */
  async deafen(leader: SimulatedNode, withinMs: number): Promise<void> {
    for (const { name } of this.except(leader)) this.network.cut(name, leader.name);
    await this.until(withinMs, () => !leads(leader));
    for (const { name } of this.except(leader)) this.network.heal(name, leader.name);
  }

  /** Makes the matching calls of a disk hang until `releaseDisks`. The result tells whether one has hung. */
  hangDisk({ disk }: SimulatedNode, matches: (call: DiskCall) => boolean): () => boolean {
    const { promise: until, resolve } = Promise.withResolvers<void>();
    let hasHung = false;
    disk.onCall = (call) => {
      if (!matches(call)) return undefined;
      hasHung = true;
      return { kind: 'wait', until };
    };
    this.#hungDisks.push(resolve);
    return () => hasHung;
  }

  /** Ends all faults of disks, and completes the calls that hang. */
  releaseDisks(): void {
    for (const { disk } of this.computers) disk.onCall = undefined;
    for (const release of this.#hungDisks.splice(0)) release();
  }
}

export function isLogWrite({ operation, path }: DiskCall): boolean {
  return operation === 'writeAt' && path.includes('segment-');
}

/** The node id of a computer, or 0 if it has none. */
export function idOf({ nodeId }: SimulatedNode): number {
  return nodeId ?? 0;
}

/** The status of a group on a computer; `undefined` if the computer is down or has no replica. */
export function statusOf({ running }: SimulatedNode, group: number = GROUP): GroupStatus | undefined {
  return running?.groupStatuses().find((status) => status.group === group);
}

/** A number from the status of the group on a computer; 0 if it has no status. */
export function progressOf(
  computer: SimulatedNode,
  field: 'term' | 'firstIndex' | 'lastIndex' | 'commitIndex' | 'appliedIndex',
): number {
  return statusOf(computer)?.[field] ?? 0;
}

export function leads(computer: SimulatedNode): boolean {
  return statusOf(computer)?.role === 'leader';
}

export function hasLearner(leader: SimulatedNode, learner: SimulatedNode): boolean {
  return statusOf(leader)?.learners.includes(idOf(learner)) === true;
}

/** Whether a computer knows of committed entries that it has not applied. */
export function hasUnapplied(computer: SimulatedNode): boolean {
  return progressOf(computer, 'commitIndex') > progressOf(computer, 'appliedIndex');
}
