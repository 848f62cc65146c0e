import { compare, equals, utf8Decode, utf8Encode } from '@flotilla/bytes/internal';
import type {
  Command,
  Compare,
  KeyRange,
  KeyValue,
  Operation,
  OperationAnswer,
  PutOperation,
  RangeOperation,
  TxnOperation,
} from '@flotilla/protocol';
import { DIRECTORY_KEYSPACE, isOpenEnd } from '@flotilla/protocol/internal';
import { type KeyspaceRange, type Split, vshardOfKey } from '@flotilla/routing';

/** One version of a key. */
export interface KeyVersion {
  readonly group: number;
  readonly key: string;
  readonly revision: number;
  /** Undefined for a deletion. */
  readonly pair: Pair | undefined;
}

/** A pair as the model keeps it. */
interface Pair extends KeyValue {
  /** When it expires in its group's time, and where that was logged. */
  readonly deadline: { readonly timeMs: number; readonly group: number; readonly term: number } | undefined;
}

/** A key that a checkpoint has deleted, and what has happened since it got its deadline. */
export interface ExpiredKey {
  readonly key: string;
  readonly afterLeaderChange: boolean;
  readonly afterSplit: boolean;
}

/** The group's time as a leader has logged it. */
type LoggedTime = NonNullable<Command['time']>;

/** A split moved a vShard to `child` at this revision. */
export interface Departure {
  readonly child: number;
  readonly revision: number;
}

/** The uncommitted changes of one command. Undefined stands for a deletion. */
type Changes = Map<string, Pair | undefined>;

/**
 * A minimal model of one group's store, which lists every version of every key. It shares no code with the real store.
 */
export class ReferenceStore {
  readonly group: number;
  readonly #versions = new Map<string, KeyVersion[]>();
  readonly #events: KeyVersion[] = [];
  #revision = 1;
  /** The time in the command that is being executed. */
  #time: LoggedTime | undefined;
  /** Whether keys have a clock of their own, so that the checkpoints of leases no longer end them. */
  #hasKeyTime = false;
  /** The keyspace of that command; 0 between commands. */
  #keyspace = 0;
  /** The named keyspaces that were created and not dropped. */
  readonly #usable = new Set<number>();
  #dataBytes = 0;
  /** The live keys with a deadline. */
  readonly #expiring = new Map<string, NonNullable<Pair['deadline']>>();
  /** Where each vShard went, and at which revision. Its versions up to then stay here too. */
  readonly #departures = new Map<number, Departure>();
  /** The same for ranges of keyspaces, oldest first. */
  readonly #keyspaceDepartures: (Departure & KeyspaceRange)[] = [];

  constructor(group: number) {
    this.group = group;
  }

  get revision(): number {
    return this.#revision;
  }

  /** Bytes of the keys and values that clients have stored, without locks. Splits do not lower it. */
  get dataBytes(): number {
    return this.#dataBytes;
  }

  /** All changes, in order. */
  get events(): readonly KeyVersion[] {
    return this.#events;
  }

  /** Moves vShards or keyspaces to a new store, with all their versions. */
  fork({ child, vshards, keyspaces }: Split): ReferenceStore {
    const store = new ReferenceStore(child);
    store.#revision = this.#revision;
    store.#hasKeyTime = this.#hasKeyTime;
    for (const vshard of vshards) this.#departures.set(vshard, { child, revision: this.#revision });
    if (keyspaces !== undefined) this.#keyspaceDepartures.push({ ...keyspaces, child, revision: this.#revision });
    for (const keyspace of this.#usable) {
      if (this.#departureOfKeyspace(keyspace) === undefined) continue;
      this.#usable.delete(keyspace);
      store.#usable.add(keyspace);
    }
    for (const event of this.#events) if (this.departureOf(event.key)?.child === child) store.#add(event);
    return store;
  }

  /** Undefined if the key has not left this group. */
  departureOf(key: string): Departure | undefined {
    if (keyspaceOf(key) !== 0) return this.#departureOfKeyspace(keyspaceOf(key));
    return this.#departures.size === 0 ? undefined : this.#departures.get(vshardOfKey(utf8Encode(key)));
  }

  #departureOfKeyspace(keyspace: number): Departure | undefined {
    return this.#keyspaceDepartures.find(({ from, to }) => keyspace >= from && keyspace < to);
  }

  /** All versions of a key, oldest first. */
  versionsOf(key: string): readonly KeyVersion[] {
    return this.#versions.get(key) ?? [];
  }

  /** Executes an operation atomically, and returns the expected answer. */
  execute(operation: Operation, time?: LoggedTime, keyspace: number = 0): OperationAnswer {
    this.#keyspace = keyspace;
    this.#time = time;
    const changes: Changes = new Map();
    const answer = this.#operation(operation, changes);
    if (changes.size > 0) this.#commit(changes);
    this.#keyspace = 0;
    return answer;
  }

  isUsable(keyspace: number): boolean {
    return keyspace <= DIRECTORY_KEYSPACE || this.#usable.has(keyspace);
  }

  /** Returns whether it is new. That takes a revision. */
  createKeyspace(keyspace: number): boolean {
    if (this.#usable.has(keyspace)) return false;
    this.#usable.add(keyspace);
    this.#commit(new Map());
    return true;
  }

  /** Returns the number of its keys. Workloads have so few that one step deletes them all. */
  dropKeyspace(keyspace: number): number {
    if (!this.#usable.delete(keyspace)) return 0;
    const keys = [...this.#versions.keys()].filter(
      (key) => keyspaceOf(key) === keyspace && this.at(key, this.#revision) !== undefined,
    );
    this.#commit(new Map(keys.map((key) => [key, undefined])));
    return keys.length;
  }

  /** Outside keyspace 0, the name of a key starts with its keyspace and a line break. */
  #nameOf(key: Uint8Array): string {
    return (this.#keyspace === 0 ? '' : `${this.#keyspace}\n`) + utf8Decode(key);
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

  /** Deletes the keys that are due at a checkpoint atomically, and returns them. @param only - Empty: all keys */
  expireKeys(time: LoggedTime | undefined, only: readonly Uint8Array[] = []): ExpiredKey[] {
    this.#hasKeyTime ||= time?.keyTimeMs !== undefined;
    const timeMs = (this.#hasKeyTime ? time?.keyTimeMs : time?.timeMs) ?? 0;
    const expired: ExpiredKey[] = [];
    for (const [key, deadline] of this.#expiring) {
      if (deadline.timeMs > timeMs || this.departureOf(key) !== undefined) continue;
      if (only.length > 0 && !only.some((named) => utf8Decode(named) === key)) continue;
      const afterSplit = deadline.group !== this.group;
      expired.push({ key, afterSplit, afterLeaderChange: !afterSplit && deadline.term !== time?.term });
    }
    if (expired.length > 0) this.#commit(new Map(expired.map(({ key }) => [key, undefined])));
    return expired;
  }

  /** The pair at a revision, or undefined if the key did not exist. */
  at(key: string, revision: number): Pair | undefined {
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
    if (isData(version.key)) this.#dataBytes += bytesOf(version.pair) - bytesOf(versions?.at(-1)?.pair);
    if (versions === undefined) this.#versions.set(version.key, [version]);
    else versions.push(version);
    this.#events.push(version);
    if (version.pair?.deadline === undefined) this.#expiring.delete(version.key);
    else this.#expiring.set(version.key, version.pair.deadline);
  }

  #write(write: Pick<PutOperation, 'key' | 'value' | 'lease' | 'ttlMs' | 'keepTtl'>, changes: Changes): void {
    const { key, value, lease, ttlMs, keepTtl } = write;
    const before = this.#current(this.#nameOf(key), changes);
    const keeps = keepTtl === true && before !== undefined && (before.lease !== 0 || before.deadline !== undefined);
    const { term = 0, timeMs = 0, keyTimeMs = timeMs } = this.#time ?? {};
    // The leader has rounded its time down.
    const deadline = ttlMs === undefined ? undefined : { timeMs: keyTimeMs + 1 + ttlMs, group: this.group, term };
    const modRevision = this.#revision + 1;
    changes.set(this.#nameOf(key), {
      key: key.slice(),
      value,
      createRevision: before?.createRevision ?? modRevision,
      modRevision,
      version: (before?.version ?? 0) + 1,
      lease: keeps ? before.lease : lease,
      deadline: keeps ? before.deadline : deadline,
    });
  }

  #operation(operation: Operation, changes: Changes): OperationAnswer {
    switch (operation.kind) {
      case 'put': {
        const before = this.#current(this.#nameOf(operation.key), changes);
        const value = operation.ignoreValue && before !== undefined ? before.value : operation.value.slice();
        this.#write({ ...operation, value }, changes);
        return { kind: 'put', prevKv: operation.prevKv ? before : undefined };
      }
      case 'number': {
        const { action, isBigInt } = operation;
        const before = this.#current(this.#nameOf(operation.key), changes);
        const operand = numberIn(operation.operand);
        const present = before === undefined ? undefined : numberIn(before.value);
        const result = action === 'add' ? (present ?? 0) + operand : Math[action](present ?? operand, operand);
        const value = utf8Encode(String(result));
        this.#write({ ...operation, value, lease: 0 }, changes);
        return { kind: 'number', value, isBigInt };
      }
      case 'deleteRange': {
        const found = this.#select(operation, (key) => this.#current(key, changes), changes);
        for (const { key } of found) changes.set(this.#nameOf(key), undefined);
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
    if (condition.isNumeric === true && typeof operand !== 'number') {
      const values = found.length === 0 ? [0] : found.map(({ value }) => numberIn(value));
      return values.every((value) => relates(condition, value - numberIn(operand)));
    }
    if (found.length === 0) return typeof operand === 'number' && relates(condition, -operand);
    return found.every((pair) => {
      if (typeof operand !== 'number') return relates(condition, compare(pair.value, operand));
      const numbers = { version: pair.version, create: pair.createRevision, mod: pair.modRevision, value: 0 };
      return relates(condition, numbers[target] - operand);
    });
  }

  #current(key: string, changes: Changes): Pair | undefined {
    if (this.departureOf(key) !== undefined) return undefined;
    return changes.has(key) ? changes.get(key) : this.at(key, this.#revision);
  }

  #select(
    { key, end }: KeyRange,
    lookup: (key: string) => KeyValue | undefined,
    changes: Changes = new Map(),
  ): KeyValue[] {
    const only = end === undefined ? lookup(this.#nameOf(key)) : undefined;
    if (end === undefined) return only === undefined ? [] : [only];
    const found: KeyValue[] = [];
    for (const name of new Set([...this.#versions.keys(), ...changes.keys()])) {
      if (keyspaceOf(name) !== this.#keyspace) continue;
      const bytes = utf8Encode(name.slice(name.indexOf('\n') + 1));
      if (compare(bytes, key) < 0 || (!isOpenEnd(end) && compare(bytes, end) >= 0)) continue;
      const pair = lookup(name);
      if (pair !== undefined) found.push(pair);
    }
    return found.sort((left, right) => compare(left.key, right.key));
  }
}

function keyspaceOf(name: string): number {
  const end = name.indexOf('\n');
  return end < 0 ? 0 : Number(name.slice(0, end));
}

function isData(name: string): boolean {
  return keyspaceOf(name) !== DIRECTORY_KEYSPACE && !name.includes('{lock/');
}

function bytesOf(pair: KeyValue | undefined): number {
  return pair === undefined ? 0 : pair.key.length + pair.value.length;
}

/** A pair as a range returns it. */
function asAnswered(pair: KeyValue, { keysOnly }: RangeOperation): KeyValue {
  return keysOnly ? { ...pair, value: new Uint8Array(0) } : pair;
}

/** Workloads use only small integers. */
function numberIn(bytes: Uint8Array): number {
  return Number(utf8Decode(bytes));
}

function relates({ relation }: Compare, difference: number): boolean {
  if (relation === 'equal') return difference === 0;
  if (relation === 'notEqual') return difference !== 0;
  if (relation === 'atLeast') return difference >= 0;
  if (relation === 'atMost') return difference <= 0;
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
