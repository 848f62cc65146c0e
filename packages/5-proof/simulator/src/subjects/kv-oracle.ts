import { utf8Decode, utf8Encode } from '@flotilla/bytes/internal';
import type { KeyValuePair, WriteResult } from '@flotilla/client';
import { type KeyValue, prefixRange } from '@flotilla/protocol/internal';
import { violated } from '../invariants/invariant.js';
import type { Observer } from '../observation/observation.js';
import {
  asReported,
  type ClientHistory,
  type ClientInput,
  type ClientOperation,
  type ClientOutput,
  type ResolveWrite,
} from '../workload/client-history.js';
import type { Floors, Oracle } from '../workload/client-loop.js';
import { AppliedCommands, type AppliedOperation } from './applied-commands.js';
import { isSamePair } from './reference-store.js';

/** Checks the answers that clients get against the commands that the replicas have applied. */
export class KvOracle implements Oracle {
  readonly applied: AppliedCommands;
  readonly #history: ClientHistory;
  readonly #observer: Observer;
  readonly #floors = new Map<number, number>();

  /** @param observer Is told of each acknowledged write. */
  constructor(history: ClientHistory, observer: Observer) {
    this.#history = history;
    this.#observer = observer;
    this.applied = new AppliedCommands(history.now);
  }

  floors(): Floors {
    return new Map(this.#floors);
  }

  currentRevision(key: string): WriteResult | undefined {
    const written = this.#history.groups.get(key);
    if (written === undefined) return undefined;
    const group = this.#laterOwners(written, key).at(-1) ?? written;
    return { group, revision: this.applied.store(group).revision };
  }

  /** An acknowledged write must be in the log with the same answer, after all writes acknowledged before it began. */
  checkWrite({ number, process, input }: ClientOperation, result: WriteResult, floors: Floors): void {
    const { group, revision } = result;
    this.#raiseFloor(group, revision);
    const applied = this.applied.find(number);
    const what = `operation ${number} of ${process}, revision ${revision} of group ${group},`;
    if (applied === undefined) violated('acknowledged-write', `${what} was acknowledged, but no replica applied it`);
    // A child answers a retry of a command that its parent applied.
    const owners = [applied.group, ...this.#laterOwners(applied.group, input.key)];
    if (!owners.includes(group) || applied.revision !== revision) {
      violated('acknowledged-write', `${what} was applied at revision ${applied.revision} of group ${applied.group}`);
    }
    if ('succeeded' in result && applied.answer.kind !== 'txn') {
      violated('acknowledged-write', `${what} was not applied as a transaction`);
    }
    const floor = floors.get(group) ?? 0;
    // A command that changes nothing keeps the current revision.
    if (revision < floor) violated('revision-order', `${what} began when revision ${floor} was acknowledged`);
    const { index, term, command } = applied;
    this.#observer.observe({ kind: 'acknowledged', group: applied.group, index, term, command });
  }

  /** A pair that was read must have been written. */
  checkPair(pair: KeyValuePair | undefined): void {
    if (pair === undefined || this.applied.stores.some((store) => store.wrote(pair))) return;
    violated(
      'read-of-written',
      `a read of ${pair.keyText()}@${pair.modRevision} returned a pair that was never written`,
    );
  }

  checkPastRead(key: string, { group, revision }: WriteResult, pair: KeyValuePair | undefined): void {
    const got = pair?.modRevision ?? 'none';
    const expected = this.applied.store(group).at(key, revision)?.modRevision ?? 'none';
    if (got !== expected) {
      const what = `a read of ${key} at revision ${revision} of group ${group}`;
      violated('read-of-revision', `${what} got the write of revision ${got}, expected ${expected}`);
    }
    this.checkPair(pair);
  }

  /**
   * A range must equal the groups' contents at its revisions. A linearizable one must also include all writes that were
   * acknowledged before it began.
   */
  checkRange(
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
        violated('read-of-applied', `${what}, but no replica has applied more than ${store.revision}`);
      if (floors !== 'stale') {
        const floor = floors.get(group) ?? 0;
        if (revision < floor) violated('stale-read', `${what} began when revision ${floor} was acknowledged`);
        this.#raiseFloor(group, revision);
      }
      const isReadElsewhere = ({ key }: KeyValue): boolean =>
        this.#laterOwners(group, utf8Decode(key)).some((owner) => revisions.some((read) => read.group === owner));
      expected.push(...store.range(prefixRange(utf8Encode(prefix)), revision).filter((pair) => !isReadElsewhere(pair)));
    }
    const sorted = pairs.length === expected.length ? expected.sort(byKey) : [];
    const isSame = pairs.length === expected.length && pairs.every((pair, at) => isSamePair(pair, sorted[at] ?? pair));
    if (isSame) return;
    const text = (list: readonly KeyValue[]) =>
      list.map(({ key, modRevision }) => `${utf8Decode(key)}@${modRevision}`).join(' ');
    const at = revisions.map(({ group, revision }) => `${group}:${revision}`).join(' ');
    violated('read-of-revision', `a read of ${prefix} at ${at} got ${text(pairs)}, expected ${text(expected)}`);
  }

  /**
   * Once the cluster has settled, the logs decide an unknown outcome: the write either took effect before it was first
   * seen applied, or never will. Throws InvariantViolation if a write with a definite failure was applied.
   */
  readonly resolve: ResolveWrite = (operation) => {
    const { number, process, input, kind, outcome } = operation;
    if (kind === 'unmarked') return asReported(operation);
    const applied = this.applied.find(number);
    if (applied === undefined) return 'not-applied';
    if (outcome.kind === 'definite') {
      const command = `command ${applied.index} of group ${applied.group}`;
      violated(
        'definite-failure',
        `operation ${number} of ${process} definitely failed, but was applied as ${command}`,
      );
    }
    return { output: outputOf(input, applied), returnAt: applied.at };
  };

  /** The groups that have owned a key since a split took it from `group`, in order. */
  #laterOwners(group: number, key: string): number[] {
    const child = this.applied.store(group).departureOf(key)?.child;
    return child === undefined ? [] : [child, ...this.#laterOwners(child, key)];
  }

  #raiseFloor(group: number, revision: number): void {
    if (revision > (this.#floors.get(group) ?? 0)) this.#floors.set(group, revision);
  }
}

/** The output that the client would have received. */
function outputOf(input: ClientInput, { answer }: AppliedOperation): ClientOutput {
  if (input.type === 'cas') return answer.kind === 'txn' && answer.succeeded;
  if (input.type !== 'delete') return null;
  const [first] = answer.kind === 'txn' ? answer.answers : [answer];
  return first?.kind === 'deleteRange' && first.deleted > 0;
}

function byKey(left: KeyValue, right: KeyValue): number {
  const [a, b] = [utf8Decode(left.key), utf8Decode(right.key)];
  return a < b ? -1 : a > b ? 1 : 0;
}
