import { gateRefusal } from '@flotilla/cluster/internal';
import type { ReadSink } from '@flotilla/cluster';
import { aborted, type FlotillaError, notReady, toFlotillaError } from '@flotilla/errors/internal';
import type { Command, CommandAnswer, LeaseReadOperation, RangeOperation } from '@flotilla/protocol';
import {
  checkCommand,
  decodeCommand,
  invalidCommand,
  type QueryOperation,
  RANGE_PAGE_BYTES,
  SHARDED_KEYSPACE,
  spansMachines,
  vshardOfCommand,
  vshardOfLease,
} from '@flotilla/protocol/internal';
import type { GatedRead } from '../access/connection-gate.js';
import { checkOwnership } from '../split/ownership.js';
import { noMachine } from '../state-machine/call-handler.js';
import { compositeRange } from '../store/key-index.js';
import type { KvStore } from '../store/kv-store.js';
import { keyspaceRefusal } from '../store/named-keyspaces.js';
import { ListingScan } from '../store/listing-scan.js';
import { RangeScan, type Scan } from '../store/range-scan.js';
import { type EndpointContext } from './endpoint-context.js';
import type { ExpiryKeeper } from './expiry-keeper.js';
import type { LeaseKeeper } from './lease-keeper.js';
import { LongScans } from './long-scans.js';
import { checkOwner, diskStuck, withCause, storeFor, groupStopped, quorumLost } from './refusals.js';
import { type Metered, meteredOperation } from './request-meter.js';
import { type Requester, SlotTable } from './pending-requests.js';

interface Read extends Metered {
  readonly requester: Requester;
  readonly id: number;
  readonly group: number;
  readonly command: Command;
  readonly bytes: number;
  readonly isStale: boolean;
  readonly query: RangeOperation | QueryOperation | LeaseReadOperation;
  /** The term in which this node led the group when it accepted a read of leases. */
  readonly term: number;
}

type Proceed = (error?: FlotillaError) => void;

/** A replica that has no leader this long after its start serves stale reads anyway, in ms. The quorum may be lost. */
const LEADERLESS_MS = 3_000;

/**
 * Serves range reads from the local store. Linearizable reads of one turn share a read index. Long reads run in steps,
 * so that they do not block other work.
 */
export class Reads implements ReadSink {
  readonly #context: EndpointContext;
  readonly #leases: LeaseKeeper;
  readonly #expiry: ExpiryKeeper;
  readonly #waiting = new SlotTable<Read>();
  /** Groups whose log is known to be replayed on this node. */
  readonly #replayed = new Set<number>();
  readonly #startedAt: number;
  /** Queries that the machine has not answered, and that are still wanted. */
  readonly #queries = new WeakMap<Requester, Set<Read>>();
  readonly long: LongScans;

  constructor(context: EndpointContext, leases: LeaseKeeper, expiry: ExpiryKeeper) {
    this.#context = context;
    this.#leases = leases;
    this.#expiry = expiry;
    this.long = new LongScans(context);
    this.#startedAt = context.runtime.now();
  }

  /** Reads that wait for their read index. */
  get pending(): number {
    return this.#waiting.size;
  }

  /** Long scans in progress. */
  get scans(): number {
    return this.long.size;
  }

  /** Checks and serves a read; the answer or the error goes to the requester. */
  read(requester: Requester, message: GatedRead): void {
    const { id, group, consistency } = message;
    const { node, leaders, meter } = this.#context;
    const begun = meter.now();
    try {
      const read = this.#checked(requester, message, begun);
      const isLeaseRead = read.query.kind === 'leaseKeepAlive' || read.query.kind === 'leaseList';
      if (consistency === 'stale' && !isLeaseRead) {
        this.checkReplayed(group);
        return this.#serveAfterExpiry(read);
      }
      if ((consistency === 'linearizable' || isLeaseRead) && !leaders.leads(group)) throw leaders.refusal(group);
      if (node.isDiskStuck) throw diskStuck();
      node.submitRead(group, this, this.#waiting.put(read));
    } catch (error) {
      meter.failed({ begun, operation: 'range' }, error);
      requester.fail(id, error);
    }
  }

  /** Calls `proceed` once a range can be read from the store of the message's group, or with the reason why not. */
  whenCurrent({ group, consistency, command: bytes }: GatedRead, command: Command, proceed: Proceed): void {
    const { node, leaders } = this.#context;
    const isStale = consistency === 'stale';
    try {
      if (isStale) this.checkReplayed(group);
      else if (consistency === 'linearizable' && !leaders.leads(group)) throw leaders.refusal(group);
      else if (node.isDiskStuck) throw diskStuck();
    } catch (error) {
      return proceed(toFlotillaError(error));
    }
    const ready = (): void => this.#afterExpiry({ group, command, bytes: bytes.length, isStale }, proceed);
    if (isStale || this.#readsPast(group, command)) ready();
    else node.submitRead(group, { ready, failed: (_slot, error) => proceed(error) }, 0);
  }

  /** What a replica has applied never changes, so a later page needs no read index. Listings also read the present. */
  #readsPast(group: number, { operation }: Command): boolean {
    if (operation.kind !== 'range' || operation.revision === 0 || operation.listing !== undefined) return false;
    return operation.revision <= (this.#context.groups.machine(group)?.store.revision ?? 0);
  }

  #checked(requester: Requester, { id, group, command: bytes, decoded, consistency }: GatedRead, begun: number): Read {
    const command = decoded ?? decodeCommand(bytes);
    checkCommand(command, bytes.length);
    const { keyspace, operation: query } = command;
    if (
      query.kind !== 'range' &&
      query.kind !== 'query' &&
      query.kind !== 'leaseKeepAlive' &&
      query.kind !== 'leaseList'
    ) {
      throw invalidCommand('operation', 'only ranges, queries and leases can be read; propose what writes');
    }
    const vshard = vshardOfCommand(command);
    checkOwner(this.#context.node, group, keyspace, vshard);
    this.#context.countRequest(group, keyspace, vshard);
    this.#checkLeaseOwners(group, command);
    const term = this.#leases.termOf(group);
    return {
      requester,
      id,
      group,
      command,
      bytes: bytes.length,
      isStale: consistency === 'stale',
      query,
      term,
      begun,
      operation: meteredOperation(query.kind),
    };
  }

  /** Refuses a keep-alive of a lease whose vShard lives elsewhere: here it would seem to have ended. */
  #checkLeaseOwners(group: number, { keyspace, operation }: Command): void {
    if (operation.kind !== 'leaseKeepAlive' || keyspace !== SHARDED_KEYSPACE) return;
    for (const lease of operation.leases) checkOwner(this.#context.node, group, keyspace, vshardOfLease(lease));
  }

  /**
   * Stale reads wait until the log is replayed, or they would go far back in time after a restart. The leader supplies
   * the commit index. Without a leader, the replica uses its stored one.
   *
   * @throws {FlotillaError} NotReady until then, and until the cluster serves; GroupNotFound
   */
  checkReplayed(group: number): void {
    if (this.#replayed.has(group)) return;
    const { node, leaders, runtime } = this.#context;
    const refusal = gateRefusal(node);
    if (refusal !== undefined) throw refusal;
    const { commitIndex, appliedIndex } = node.groupStatus(group);
    const isLeaderless = runtime.now() - this.#startedAt >= LEADERLESS_MS && quorumLost(node, group) !== undefined;
    const knowsCommitIndex = leaders.hasSeenLeader(group) || isLeaderless;
    if (appliedIndex < commitIndex || !knowsCommitIndex) throw replaying(group, appliedIndex);
    if (!isLeaderless) this.#replayed.add(group);
  }

  /** The group left this node. */
  forget(group: number): void {
    this.#replayed.delete(group);
  }

  ready(slot: number): void {
    const read = this.#waiting.take(slot);
    if (read !== undefined && !read.requester.closed) this.#serveAfterExpiry(read);
  }

  #serveAfterExpiry(read: Read): void {
    if (read.query.kind !== 'range') return this.#serveOrFail(read);
    this.#afterExpiry(read, (error) =>
      error === undefined ? this.#serveOrFail(read) : this.#fail(read, withCause(this.#context.node, error)),
    );
  }

  #afterExpiry(
    { group, command, bytes, isStale }: Pick<Read, 'group' | 'command' | 'bytes' | 'isStale'>,
    proceed: Proceed,
  ): void {
    const store = this.#context.groups.machine(group)?.store;
    if (store === undefined || store.expiring.size === 0) proceed();
    else if (isStale) this.#expiry.beforeStaleRead(group, store, { command, bytes, proceed });
    else this.#expiry.beforeRead(group, { command, bytes, proceed });
  }

  #serveOrFail(read: Read): void {
    try {
      this.#serve(read);
    } catch (error) {
      this.#fail(read, error);
    }
  }

  failed(slot: number, error: FlotillaError): void {
    const read = this.#waiting.take(slot);
    if (read !== undefined) this.#fail(read, withCause(this.#context.node, error));
  }

  #fail(read: Read, error: unknown): void {
    this.#context.meter.failed(read, error);
    read.requester.fail(read.id, error);
  }

  #answer(read: Read, answer: CommandAnswer): void {
    const { groups, readers } = this.#context;
    if (isFirstOfPages(read.query, answer) && groups.quota.state === 'room') readers.read(read.group, answer.revision);
    this.#context.meter.ended(read, 'ok');
    read.requester.readAnswer(read.id, answer);
  }

  #serve(read: Read): void {
    const { group, term, command, query } = read;
    const store = storeFor(this.#context.groups, group, command);
    const refusal = keyspaceRefusal(store, command.keyspace);
    if (refusal !== undefined) throw refusal;
    const { revision } = store;
    switch (query.kind) {
      case 'range':
        return this.#serveRange(read, store, query);
      case 'query':
        return this.#query(read, query, revision);
      case 'leaseKeepAlive':
        return this.#leases.keepAlive(group, term, command, query.leases, (ttlMs, error) => {
          if (error === undefined) this.#confirmKeepAlive(read, store, ttlMs);
          else this.#fail(read, withCause(this.#context.node, error));
        });
      case 'leaseList':
        return this.#answer(read, { revision, answer: this.#leases.list(group, term, command, query.lease) });
    }
  }

  #query(read: Read, operation: QueryOperation, revision: number): void {
    const { requester, id, group, command } = read;
    const { groups, node, meter } = this.#context;
    const { calls } = groups;
    if (calls === undefined) throw noMachine();
    // A local query asks no other replica, and this one may have stopped because its state differs.
    const { stopped } = node.groupStatus(group);
    if (stopped !== undefined) throw groupStopped(group, new Error(stopped));
    const wanted = this.#queries.get(requester) ?? new Set();
    this.#queries.set(requester, wanted.add(read));
    let isMetered = false;
    const store = (): KvStore => {
      if (requester.closed || !wanted.has(read)) throw aborted('the read was cancelled');
      return storeFor(groups, group, command);
    };
    const countAsServed = (): void => {
      if (!isMetered) meter.ended(read, 'ok');
      isMetered = true;
    };
    const answer = (result: Uint8Array): void => {
      wanted.delete(read);
      countAsServed();
      requester.readAnswer(id, { revision, answer: { kind: 'query', result } });
    };
    const fail = (error: unknown): void => {
      wanted.delete(read);
      if (!isMetered) meter.failed(read, error);
      requester.fail(id, error);
    };
    try {
      calls.query({ group, operation, isStale: read.isStale, store, answer, fail, defer: countAsServed });
    } catch (error) {
      fail(error);
    }
  }

  /** A checkpoint that follows a split does not reach the leases that have left. */
  #confirmKeepAlive(read: Read, store: KvStore, ttlMs: readonly number[]): void {
    try {
      checkOwnership(store.splits, read.command);
      this.#answer(read, { revision: store.revision, answer: { kind: 'leaseKeepAlive', ttlMs } });
    } catch (error) {
      this.#fail(read, error);
    }
  }

  #serveRange(read: Read, store: KvStore, range: RangeOperation): void {
    const { limits, readers } = this.#context;
    const revision = store.readableRevision(range.revision);
    if (range.revision !== 0 && range.end !== undefined) readers.read(read.group, revision);
    const scan = this.scanOf(read, store, range, revision, RANGE_PAGE_BYTES);
    const present = store.revision;
    const advance = (): boolean => {
      const isDone = scan.advance(limits.scanStepKeys);
      if (isDone) this.#answer(read, { revision: present, answer: scan.answer(this.timeOf(read.group, store)) });
      return isDone;
    };
    if (advance()) return;
    const pin = store.pin(revision);
    this.long.add({
      requester: read.requester,
      id: read.id,
      // A relay names the subject in the command.
      owner: read.requester.owner ?? read.command.owner,
      step: () => {
        checkOwnership(store.splits, read.command);
        return advance();
      },
      fail: (error) => this.#fail(read, error),
      release: () => store.unpin(pin),
    });
  }

  /** A scan that leaves out what the reader must not see. */
  scanOf(
    { group, command, isStale }: Pick<Read, 'group' | 'command' | 'isStale'>,
    store: KvStore,
    range: RangeOperation,
    revision: number,
    bytesMax: number,
  ): Scan {
    if (range.listing !== undefined) return new ListingScan(store, range, range.listing, revision, bytesMax);
    const scan = new RangeScan(store, compositeRange(command.keyspace, range), range, revision, bytesMax);
    // A later page may lie within the keys of machines, which the whole range does not name.
    const whole = command.operation.kind === 'range' ? command.operation : range;
    if (command.owner !== undefined && spansMachines(command.keyspace, whole)) scan.hideMachines();
    if (isStale && range.revision === 0 && store.expiring.time !== undefined)
      scan.hideDueKeys(this.timeOf(group, store));
    scan.countWithoutWalk();
    return scan;
  }

  /** The time of a group, for times to live. */
  timeOf(group: number, store: KvStore): number {
    return this.#expiry.timeOf(group, store);
  }

  /** Cancels a long scan, or a query that waits for its turn. Short reads run to completion. */
  cancel(requester: Requester, id: number): void {
    this.long.cancel(requester, id);
    const wanted = this.#queries.get(requester);
    for (const read of wanted ?? []) if (read.id === id) wanted?.delete(read);
  }
}

/** Whether the reader will probably ask for more at this revision. Deletes in steps, and peeks, read only keys. */
function isFirstOfPages(query: Read['query'], { answer }: CommandAnswer): boolean {
  if (query.kind !== 'range' || answer.kind !== 'range' || !answer.more) return false;
  return query.revision === 0 && query.sortTarget === 'key' && !query.keysOnly;
}

function replaying(group: number, appliedIndex: number): FlotillaError<'NotReady'> {
  const message = `group ${group} has had no known leader since this node started, or is catching up (${appliedIndex} is applied)`;
  return notReady('the replica is behind since its start', { message });
}
