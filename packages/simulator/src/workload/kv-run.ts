import type { KeyValuePair, WriteResult } from '@flotilla/client';
import { utf8Decode, utf8Encode } from '@flotilla/bytes';
import { prefixRange, type KeyValue } from '@flotilla/kv/protocol';
import { violated } from '../invariants/invariant.js';
import type { SimulatedCluster } from '../world/simulated-cluster.js';
import type { WorkloadPlan } from '../plan/simulation-plan.js';
import { AppliedCommands } from './applied-commands.js';
import { ClientHistory, type ClientOperation } from './client-history.js';
import { isSamePair } from './reference-store.js';

/** Prefix of the contended keys. */
export const KEY_PREFIX = 'key ';
/** Two keys of one hash tag that are always written together. */
export const PAIR_PREFIX = '{pair}';
export const PAIR: readonly [string, string] = [`${PAIR_PREFIX}a`, `${PAIR_PREFIX}b`];

/** For each group, the highest revision that any client has seen. */
export type Floors = ReadonlyMap<number, number>;

/** What all clients of one run share: what they did, what became of it, and what they may rely on. */
export class KvRun {
  readonly cluster: SimulatedCluster;
  readonly plan: WorkloadPlan;
  readonly keys: readonly string[];
  readonly history: ClientHistory = new ClientHistory();
  readonly applied: AppliedCommands = new AppliedCommands(() => this.history.now());
  readonly #floors = new Map<number, number>();
  readonly #groups = new Map<string, number>();
  /** The first rule that was broken by what a client saw. */
  #violation: Error | undefined;
  isOver = false;

  constructor(cluster: SimulatedCluster, plan: WorkloadPlan) {
    this.cluster = cluster;
    this.plan = plan;
    this.keys = Array.from({ length: plan.keys }, (_, at) => `${KEY_PREFIX}${at}`);
  }

  /** What later linearizable operations must not fall behind. */
  floors(): Floors {
    return new Map(this.#floors);
  }

  /** The group of a key, once a write of it was acknowledged. */
  groupOf(key: string): number | undefined {
    const group = this.#groups.get(key);
    return group === undefined ? undefined : (this.#heirs(group, key).at(-1) ?? group);
  }

  /** The groups that have had a key since `group` gave it away, in order. */
  #heirs(group: number, key: string): number[] {
    const child = this.applied.store(group).departureOf(key)?.child;
    return child === undefined ? [] : [child, ...this.#heirs(child, key)];
  }

  /** Records a violation that a client found. It ends the run at the next check. */
  found(error: unknown): void {
    const violation = error instanceof Error ? error : new Error(String(error));
    this.#violation ??= violation;
    this.cluster.story.note(`clients: ${violation.message}`);
  }

  /** @throws what was found */
  endIfBroken(): void {
    if (this.#violation !== undefined) throw this.#violation;
  }

  /**
   * Checks that an acknowledged write is in the log with the same answer, after all writes acknowledged before it
   * began.
   *
   * @throws {InvariantViolation}
   */
  acknowledged(operation: ClientOperation, key: string, { group, revision }: WriteResult, floors: Floors): void {
    this.#groups.set(key, group);
    this.#rise(group, revision);
    if (operation.kind !== 'write') return;
    const applied = this.applied.find(operation.number);
    const what = `operation ${operation.number} of ${operation.process}, revision ${revision} of group ${group},`;
    if (applied === undefined) violated('acknowledged-write', `${what} was acknowledged, and no replica applied it`);
    // A child answers a retry of what its parent applied.
    if (![applied.group, ...this.#heirs(applied.group, key)].includes(group) || applied.revision !== revision) {
      violated('acknowledged-write', `${what} was applied at revision ${applied.revision} of group ${applied.group}`);
    }
    const floor = floors.get(group) ?? 0;
    // A command that changes nothing keeps the current revision.
    if (revision < floor) violated('revision-order', `${what} began when revision ${floor} was acknowledged`);
    const { index, term, command } = applied;
    this.cluster.observer.observe({ kind: 'acknowledged', group: applied.group, index, term, command });
  }

  /** Checks that a pair that was read was really written. @throws {InvariantViolation} */
  seen(pair: KeyValuePair | undefined): void {
    if (pair === undefined || this.applied.stores.some((store) => store.wrote(pair))) return;
    violated(
      'read-of-written',
      `key ${pair.keyText()} was read at revision ${pair.modRevision}, which nobody wrote so`,
    );
  }

  /**
   * Checks a range against the groups' contents at its revisions. A linearizable read must also include all earlier
   * acknowledged writes.
   *
   * @throws {InvariantViolation}
   */
  ranged(
    prefix: string,
    pairs: readonly KeyValue[],
    revisions: readonly WriteResult[],
    floors: Floors | 'stale',
  ): void {
    const expected: KeyValue[] = [];
    for (const { group, revision } of revisions) {
      const store = this.applied.store(group);
      const what = `a read of ${prefix} at revision ${revision} of group ${group}`;
      if (revision > store.revision)
        violated('read-of-applied', `${what}, where nobody has applied more than ${store.revision}`);
      if (floors !== 'stale') {
        const floor = floors.get(group) ?? 0;
        if (revision < floor) violated('stale-read', `${what} began when revision ${floor} was acknowledged`);
        this.#rise(group, revision);
      }
      const isReadElsewhere = ({ key }: KeyValue): boolean =>
        this.#heirs(group, utf8Decode(key)).some((heir) => revisions.some((read) => read.group === heir));
      expected.push(...store.range(prefixRange(utf8Encode(prefix)), revision).filter((pair) => !isReadElsewhere(pair)));
    }
    const sorted = pairs.length === expected.length ? expected.sort(byKey) : [];
    const isSame = pairs.length === expected.length && pairs.every((pair, at) => isSamePair(pair, sorted[at] ?? pair));
    if (isSame) return;
    const text = (list: readonly KeyValue[]) =>
      list.map(({ key, modRevision }) => `${utf8Decode(key)}@${modRevision}`).join(' ');
    const at = revisions.map(({ group, revision }) => `${group}:${revision}`).join(' ');
    violated('read-of-revision', `a read of ${prefix} at ${at} gave ${text(pairs)}, where there is ${text(expected)}`);
  }

  #rise(group: number, revision: number): void {
    if (revision > (this.#floors.get(group) ?? 0)) this.#floors.set(group, revision);
  }
}

function byKey(left: KeyValue, right: KeyValue): number {
  const [a, b] = [utf8Decode(left.key), utf8Decode(right.key)];
  return a < b ? -1 : a > b ? 1 : 0;
}
