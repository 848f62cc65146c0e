import { equals, utf8Decode } from '@flotilla/bytes/internal';
import {
  type Command,
  type CommandAnswer,
  decodeAnswer,
  decodeCommand,
  errorOfAnswer,
  type KeyValue,
  type OperationAnswer,
} from '@flotilla/protocol/internal';
import { violated } from '../invariants/invariant.js';
import type { Observation } from '../observation/observation.js';
import {
  envelopeOf,
  FirstApplied,
  isRefusedAsMoved,
  sessionCommandKey,
  splitOf,
} from '../observation/session-entry.js';
import { operationOf } from '../workload/operation-mark.js';
import { type ExpiredKey, isSamePair, ReferenceStore } from './reference-store.js';

/** A client's operation as it was applied from the log. */
export interface AppliedOperation {
  readonly group: number;
  readonly index: number;
  readonly term: number;
  readonly command: Uint8Array;
  /** The group's revision after it. */
  readonly revision: number;
  /** The answer of the state machine. */
  readonly answer: OperationAnswer;
  /** The instant of the history at which a replica first applied it. It took effect no later than that. */
  readonly at: number;
}

/**
 * Replays each applied command on a reference store and compares the answers. This yields the true outcome of every
 * operation and the contents of every revision.
 */
export class AppliedCommands {
  /** Called for each key that a checkpoint deletes. */
  onExpired: ((expired: ExpiredKey) => void) | undefined;
  /** Called for each command that was applied without an error. */
  onApplied: ((command: Command) => void) | undefined;
  readonly #now: () => number;
  readonly #stores = new Map<number, ReferenceStore>();
  readonly #firstApplied = new FirstApplied();
  readonly #operations = new Map<number, AppliedOperation>();
  /** Commands of sessions that were applied: client, vShard, sequence. */
  readonly #sessionCommands = new Set<string>();

  /** @param now Returns the current instant of the history. */
  constructor(now: () => number) {
    this.#now = now;
  }

  /** The reference store of a group. */
  store(group: number): ReferenceStore {
    let store = this.#stores.get(group);
    if (store === undefined) this.#stores.set(group, (store = new ReferenceStore(group)));
    return store;
  }

  /** The stores of all groups that have applied a command, by ascending id. */
  get stores(): readonly ReferenceStore[] {
    return [...this.#stores.values()].sort((left, right) => left.group - right.group);
  }

  /** The outcome of an operation, or undefined if it was not applied. */
  find(operation: number): AppliedOperation | undefined {
    return this.#operations.get(operation);
  }

  /** Replays the commands that replicas apply. @throws {InvariantViolation} */
  observe(observation: Observation): void {
    for (const { group, index, term, data, answer } of this.#firstApplied.of(observation)) {
      const split = splitOf(data);
      if (split !== undefined && !this.#stores.has(split.child)) {
        this.#stores.set(split.child, this.store(group).fork(split));
      }
      if (answer === undefined || isRefusedAsMoved(answer)) continue;
      const command = this.#executedCommand(data);
      if (command === undefined || answer.length === 0 || errorOfAnswer(answer) !== undefined) continue;
      this.#execute(command, { group, index, term, command: data, ...decodeAnswer(answer), at: this.#now() });
    }
  }

  /** The command that an entry executes. Undefined for session management and duplicates. */
  #executedCommand(data: Uint8Array): Command | undefined {
    const envelope = envelopeOf(data);
    if (envelope?.kind === 'bare') return decodeCommand(envelope.command);
    if (envelope?.kind !== 'command') return undefined;
    const key = sessionCommandKey(envelope);
    if (this.#sessionCommands.has(key)) return undefined;
    this.#sessionCommands.add(key);
    return decodeCommand(envelope.command);
  }

  #execute(command: Command, applied: Applied): void {
    const { group, index, answer, revision } = applied;
    const store = this.store(group);
    const bytesBefore = store.dataBytes;
    const expected = expectedAnswer(store, command, this.onExpired);
    if (command.fullQuota !== undefined && store.dataBytes > bytesBefore) {
      violated('quota-holds', `command ${index} of group ${group} has added data at a full quota`);
    }
    this.onApplied?.(command);
    if (expected === undefined) return;
    if (revision !== store.revision || !isSameAnswer(answer, expected)) {
      const got = `revision ${revision}, ${describe(answer)}`;
      violated(
        'reference-store',
        `command ${index} of group ${group} answered ${got}; it computes revision ${store.revision}, ${describe(expected)}`,
      );
    }
    const operation = operationOf(command);
    if (operation === undefined) return;
    const before = this.#operations.get(operation);
    if (before !== undefined) {
      violated(
        'applied-once',
        `operation ${operation} was applied as command ${before.index} of group ${before.group}, and again as ${index} of ${group}`,
      );
    }
    if (isOperationAnswer(answer)) this.#operations.set(operation, { ...applied, answer });
  }
}

type Answer = CommandAnswer['answer'];

/** The expected answer of a command. Undefined for commands that change no key and have no answer. */
function expectedAnswer(
  store: ReferenceStore,
  { keyspace, operation, time }: Command,
  onExpired: AppliedCommands['onExpired'],
): Answer | undefined {
  switch (operation.kind) {
    case 'call':
    case 'query':
    case 'compact':
    case 'leaseKeepAlive':
    case 'leaseList':
      return undefined;
    case 'keyspaceCreate':
      return { kind: 'keyspaceCreate', created: store.createKeyspace(keyspace) };
    case 'keyspaceDrop':
      return { kind: 'keyspaceDrop', deleted: store.dropKeyspace(keyspace), more: false };
    case 'keyCheckpoint':
    case 'leaseCheckpoint': {
      const expired =
        operation.kind === 'keyCheckpoint' ? store.expireKeys(time, operation.keys) : store.expireKeys(operation);
      for (const key of expired) onExpired?.(key);
      return { kind: 'leaseExpire', deleted: expired.length };
    }
    case 'leaseRevoke':
      return { kind: 'leaseRevoke', deleted: store.endLeases([operation.lease]) };
    case 'leaseExpire':
      return { kind: 'leaseExpire', deleted: store.endLeases(operation.leases.map(({ lease }) => lease)) };
    default:
      if (!store.isUsable(keyspace))
        violated('dropped-keyspace', `a command was applied in dropped keyspace ${keyspace}`);
      return store.execute(operation, time, keyspace);
  }
}

function isOperationAnswer(answer: Answer): answer is OperationAnswer {
  return ['txn', 'put', 'number', 'range', 'deleteRange'].includes(answer.kind);
}

type Applied = Omit<AppliedOperation, 'answer'> & CommandAnswer;

function isSameAnswer(left: Answer, right: Answer): boolean {
  switch (left.kind) {
    case 'leaseRevoke':
    case 'leaseExpire':
      return right.kind === left.kind && left.deleted === right.deleted;
    case 'call':
    case 'query':
    case 'keyspaceCreate':
    case 'keyspaceDrop':
    case 'compact':
    case 'leaseGrant':
    case 'leaseKeepAlive':
    case 'leaseList':
      return right.kind === left.kind;
    case 'number':
      return right.kind === 'number' && equals(left.value, right.value);
    case 'put':
      return right.kind === 'put' && isSameOrBothAbsent(left.prevKv, right.prevKv);
    case 'deleteRange':
      return right.kind === 'deleteRange' && left.deleted === right.deleted && areSame(left.prevKvs, right.prevKvs);
    case 'range':
      return right.kind === 'range' && left.count === right.count && areSame(left.kvs, right.kvs);
    case 'txn':
      return (
        right.kind === 'txn' &&
        left.succeeded === right.succeeded &&
        left.answers.length === right.answers.length &&
        left.answers.every((answer, at) => isSameAnswer(answer, right.answers[at] as OperationAnswer))
      );
  }
}

function isSameOrBothAbsent(left: KeyValue | undefined, right: KeyValue | undefined): boolean {
  return left === undefined || right === undefined ? left === right : isSamePair(left, right);
}

function areSame(left: readonly KeyValue[], right: readonly KeyValue[]): boolean {
  return left.length === right.length && left.every((pair, at) => isSameOrBothAbsent(pair, right[at]));
}

function describe(answer: Answer): string {
  switch (answer.kind) {
    case 'leaseRevoke':
    case 'leaseExpire':
      return `${answer.deleted} keys ended`;
    case 'call':
    case 'query':
    case 'keyspaceCreate':
    case 'keyspaceDrop':
    case 'compact':
    case 'leaseGrant':
    case 'leaseKeepAlive':
    case 'leaseList':
      return answer.kind;
    case 'number':
      return `number ${utf8Decode(answer.value)}`;
    case 'put':
      return `put after ${answer.prevKv?.modRevision ?? 'nothing'}`;
    case 'deleteRange':
      return `${answer.deleted} deleted`;
    case 'range':
      return `${answer.count} pairs of ${answer.kvs.map(({ modRevision }) => modRevision).join(' ')}`;
    case 'txn':
      return `${answer.succeeded ? 'succeeded' : 'failed'} [${answer.answers.map(describe).join('; ')}]`;
  }
}
