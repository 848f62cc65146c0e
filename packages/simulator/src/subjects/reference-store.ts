import { compare, equals, utf8Encode } from '@flotilla/bytes';
import { utf8Decode } from '@flotilla/bytes/internal';
import type {
  Compare,
  KeyRange,
  KeyValue,
  Operation,
  OperationAnswer,
  RangeOperation,
  TxnOperation,
} from '@flotilla/kv/protocol';
import { isOpenEnd } from '@flotilla/kv/internal/protocol';
import { type Split, vshardOfKey } from '@flotilla/routing';

/** One version of a key. */
export interface KeyVersion {
  readonly group: number;
  readonly key: string;
  readonly revision: number;
  /** Undefined for a deletion. */
  readonly pair: KeyValue | undefined;
}

/** A split moved a vShard to `child` at this revision. */
export interface Departure {
  readonly child: number;
  readonly revision: number;
}

/** The uncommitted changes of one command. Undefined stands for a deletion. */
type Changes = Map<string, KeyValue | undefined>;

/**
 * A minimal model of one group's store, which lists every version of every key. It shares no code with the real store.
 */
export class ReferenceStore {
  readonly group: number;
  readonly #versions = new Map<string, KeyVersion[]>();
  readonly #events: KeyVersion[] = [];
  #revision = 1;
  /** Where each vShard went, and at which revision. Its versions up to then stay here too. */
  readonly #departures = new Map<number, Departure>();

  constructor(group: number) {
    this.group = group;
  }

  get revision(): number {
    return this.#revision;
  }

  /** All changes, in order. */
  get events(): readonly KeyVersion[] {
    return this.#events;
  }

  /** Moves vShards to a new store, with all their versions. */
  fork({ child, vshards }: Split): ReferenceStore {
    const store = new ReferenceStore(child);
    store.#revision = this.#revision;
    for (const vshard of vshards) this.#departures.set(vshard, { child, revision: this.#revision });
    for (const event of this.#events) if (this.departureOf(event.key)?.child === child) store.#add(event);
    return store;
  }

  /** Undefined if the key has not left this group. */
  departureOf(key: string): Departure | undefined {
    return this.#departures.size === 0 ? undefined : this.#departures.get(vshardOfKey(utf8Encode(key)));
  }

  /** All versions of a key, oldest first. */
  versionsOf(key: string): readonly KeyVersion[] {
    return this.#versions.get(key) ?? [];
  }

  /** Executes an operation atomically, and returns the expected answer. */
  execute(operation: Operation): OperationAnswer {
    const changes: Changes = new Map();
    const answer = this.#operation(operation, changes);
    if (changes.size > 0) this.#commit(changes);
    return answer;
  }

  /** Deletes the keys of these leases atomically, and returns their number. */
  endLeases(leases: readonly number[]): number {
    const changes: Changes = new Map();
    for (const lease of leases) {
      const keys = [...this.#versions.keys()].filter((key) => this.#current(key, changes)?.lease === lease);
      for (const key of keys.sort((left, right) => compare(utf8Encode(left), utf8Encode(right))))
        changes.set(key, undefined);
    }
    if (changes.size > 0) this.#commit(changes);
    return changes.size;
  }

  /** The pair at a revision, or undefined if the key did not exist. */
  at(key: string, revision: number): KeyValue | undefined {
    return this.#versions.get(key)?.findLast((version) => version.revision <= revision)?.pair;
  }

  /** All pairs of a range as of a revision, ascending by key. */
  range(range: KeyRange, revision: number): readonly KeyValue[] {
    return this.#select(range, (key) => this.at(key, revision));
  }

  /** Whether exactly this pair was written here. */
  wrote(pair: KeyValue): boolean {
    const versions = this.#versions.get(utf8Decode(pair.key));
    const written = versions?.findLast(({ revision }) => revision === pair.modRevision)?.pair;
    return written !== undefined && isSamePair(written, pair);
  }

  #commit(changes: Changes): void {
    this.#revision++;
    for (const [key, pair] of changes) this.#add({ group: this.group, key, revision: this.#revision, pair });
  }

  #add(version: KeyVersion): void {
    const versions = this.#versions.get(version.key);
    if (versions === undefined) this.#versions.set(version.key, [version]);
    else versions.push(version);
    this.#events.push(version);
  }

  #operation(operation: Operation, changes: Changes): OperationAnswer {
    switch (operation.kind) {
      case 'put': {
        const key = utf8Decode(operation.key);
        const before = this.#current(key, changes);
        const modRevision = this.#revision + 1;
        changes.set(key, {
          key: operation.key.slice(),
          value: operation.value.slice(),
          createRevision: before?.createRevision ?? modRevision,
          modRevision,
          version: (before?.version ?? 0) + 1,
          lease: operation.lease,
        });
        return { kind: 'put', prevKv: operation.prevKv ? before : undefined };
      }
      case 'deleteRange': {
        const found = this.#select(operation, (key) => this.#current(key, changes), changes);
        for (const { key } of found) changes.set(utf8Decode(key), undefined);
        return { kind: 'deleteRange', deleted: found.length, prevKvs: operation.prevKv ? found : [] };
      }
      case 'range': {
        const found = this.#select(operation, (key) => this.#current(key, changes), changes);
        const { limit, sortTarget, sortOrder } = operation;
        // Only locks sort in a transaction, to find the key that was created last.
        if (sortTarget === 'create') found.sort((left, right) => left.createRevision - right.createRevision);
        if (sortOrder === 'descend') found.reverse();
        const kvs = limit === 0 ? found : found.slice(0, limit);
        return { kind: 'range', kvs: kvs.map((kv) => asAnswered(kv, operation)), count: found.length, more: false };
      }
      case 'txn':
        return this.#transaction(operation, changes);
      case 'number':
        throw new Error('the reference store has no numbers');
      case 'leaseGrant':
        return { kind: 'leaseGrant', ttlMs: operation.ttlMs };
    }
  }

  #transaction({ compares, success, failure }: TxnOperation, changes: Changes): OperationAnswer {
    const succeeded = compares.every((condition) => this.#holds(condition));
    const answers = (succeeded ? success : failure).map((operation) => this.#operation(operation, changes));
    return { kind: 'txn', succeeded, answers };
  }

  #holds(condition: Compare): boolean {
    const found = this.#select(condition, (key) => this.at(key, this.#revision));
    const { operand, target } = condition;
    if (found.length === 0) return typeof operand === 'number' && relates(condition, -operand);
    return found.every((pair) => {
      if (typeof operand !== 'number') return relates(condition, compare(pair.value, operand));
      const numbers = { version: pair.version, create: pair.createRevision, mod: pair.modRevision, value: 0 };
      return relates(condition, numbers[target] - operand);
    });
  }

  #current(key: string, changes: Changes): KeyValue | undefined {
    if (this.departureOf(key) !== undefined) return undefined;
    return changes.has(key) ? changes.get(key) : this.at(key, this.#revision);
  }

  #select(
    { key, end }: KeyRange,
    lookup: (key: string) => KeyValue | undefined,
    changes: Changes = new Map(),
  ): KeyValue[] {
    const only = end === undefined ? lookup(utf8Decode(key)) : undefined;
    if (end === undefined) return only === undefined ? [] : [only];
    const found: KeyValue[] = [];
    for (const name of new Set([...this.#versions.keys(), ...changes.keys()])) {
      const bytes = utf8Encode(name);
      if (compare(bytes, key) < 0 || (!isOpenEnd(end) && compare(bytes, end) >= 0)) continue;
      const pair = lookup(name);
      if (pair !== undefined) found.push(pair);
    }
    return found.sort((left, right) => compare(left.key, right.key));
  }
}

/** A pair as a range returns it. */
function asAnswered(pair: KeyValue, { keysOnly }: RangeOperation): KeyValue {
  return keysOnly ? { ...pair, value: new Uint8Array(0) } : pair;
}

function relates({ relation }: Compare, difference: number): boolean {
  if (relation === 'equal') return difference === 0;
  if (relation === 'notEqual') return difference !== 0;
  return relation === 'greater' ? difference > 0 : difference < 0;
}

/** Whether all fields of two pairs are equal. */
export function isSamePair(left: KeyValue, right: KeyValue): boolean {
  return (
    equals(left.key, right.key) &&
    equals(left.value, right.value) &&
    left.createRevision === right.createRevision &&
    left.modRevision === right.modRevision &&
    left.version === right.version &&
    left.lease === right.lease
  );
}
