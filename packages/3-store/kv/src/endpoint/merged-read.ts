import { isFlotillaError } from '@flotilla/errors';
import type { Command, RangeAnswer, RangeOperation } from '@flotilla/protocol';
import {
  checkCommand,
  decodeCommand,
  type GroupOutcome,
  type GroupRead,
  invalidCommand,
  mergePages,
  momentOf,
  pairOrder,
  SHARDED_KEYSPACE,
} from '@flotilla/protocol/internal';
import type { GatedRead } from '../access/connection-gate.js';
import { spreadRefusal } from '../split/ownership.js';
import type { KvStore } from '../store/kv-store.js';
import { MergedScan, pairsThatFit, type ScanSource } from '../store/merged-scan.js';
import type { Pin } from '../store/store-contents.js';
import type { EndpointContext } from './endpoint-context.js';
import type { Requester } from './pending-requests.js';
import type { Reads } from './reads.js';
import { groupNotFound } from './refusals.js';
import { belongsElsewhere, type ConnectionRelay } from './relay.js';
import type { Metered } from './request-meter.js';

/** A group of this server whose revision is pinned. */
interface LocalGroup extends ScanSource {
  readonly group: number;
  readonly command: Command;
  readonly store: KvStore;
  readonly pin: Pin;
  /** The present revision when it was pinned. */
  readonly revision: number;
}

/** The first step of a read may be as long as those of this many reads of single groups. */
const FIRST_STEP_GROUPS_MAX = 16;

/**
 * One read of a range for many groups. Each is read as it would be alone, and the answer is one page. A group that
 * cannot be read is named in the answer, and does not fail the others.
 */
export class MergedRead {
  readonly #context: EndpointContext & { readonly reads: Reads };
  readonly #requester: Requester;
  readonly #message: GatedRead;
  readonly #metered: Metered;
  readonly #outcomes = new Map<number, GroupOutcome>();
  readonly #local: LocalGroup[] = [];
  /** The pages of other servers, and at last that of this one. */
  readonly #pages: RangeAnswer[] = [];

  constructor(context: EndpointContext & { readonly reads: Reads }, requester: Requester, message: GatedRead) {
    this.#context = context;
    this.#requester = requester;
    this.#message = message;
    this.#metered = { begun: context.meter.now(), operation: 'range' };
  }

  /** The requester gets one answer or failure. @param openRelay Undefined if no group may be forwarded */
  async run(openRelay: (() => ConnectionRelay | undefined) | undefined): Promise<void> {
    const { id, consistency, groups = [], command: bytes, decoded } = this.#message;
    try {
      const command = checked(decoded ?? decodeCommand(bytes), bytes.length);
      const isElsewhere = ({ group }: GroupRead): boolean =>
        belongsElsewhere(this.#context, { ...this.#message, group });
      const relay = groups.some(isElsewhere) ? openRelay?.() : undefined;
      const { here = [], there = [] } = Object.groupBy(groups, (read) =>
        relay && isElsewhere(read) ? 'there' : 'here',
      );
      const owner = this.#requester.owner ?? command.owner;
      const relayed = relay?.readGroups(id, { ...command, ...(owner !== undefined && { owner }) }, consistency, there);
      const [parts = []] = await Promise.all([relayed, this.#openAll(here, command)]);
      for (const { page, outcomes } of parts) {
        this.#pages.push(page);
        for (const [group, outcome] of outcomes) this.#outcomes.set(group, outcome);
      }
      this.#scan(command.operation, owner);
    } catch (error) {
      this.#release();
      this.#fail(error);
    }
  }

  #openAll(reads: readonly GroupRead[], whole: RangeCommand): Promise<void> {
    const { promise, resolve } = Promise.withResolvers<void>();
    let left = reads.length;
    if (left === 0) resolve();
    for (const read of reads) {
      const command = { ...whole, splits: read.splits, operation: { ...whole.operation, ...momentOf(read) } };
      this.#context.reads.whenCurrent({ ...this.#message, group: read.group }, command, (error) => {
        try {
          if (error !== undefined) throw error;
          this.#local.push(this.#open(read.group, command));
        } catch (refusal) {
          const leader = isFlotillaError(refusal, 'NotLeader') ? refusal.details.leader : undefined;
          this.#outcomes.set(read.group, { state: 'refused', value: leader ?? 0 });
        }
        if (--left === 0) resolve();
      });
    }
    return promise;
  }

  #open(group: number, command: RangeCommand): LocalGroup {
    const { groups, reads, readers } = this.#context;
    const { revision: wanted, maxCreateRevision } = command.operation;
    const store = groups.machine(group)?.store;
    if (store === undefined) throw groupNotFound(group);
    checkSplits({ store, command });
    const pin = store.pin(wanted);
    if (wanted !== 0) readers.read(group, wanted);
    const isStale = this.#message.consistency === 'stale';
    const scan: ScanSource['scan'] = (operation, bytesMax) => {
      const page = { ...operation, revision: wanted, maxCreateRevision };
      return reads.scanOf({ group, command, isStale }, store, page, pin.revision, bytesMax);
    };
    return { group, command, store, pin, scan, revision: store.revision, timeMs: reads.timeOf(group, store) };
  }

  #scan(operation: RangeOperation, owner: string | undefined): void {
    const { limits, reads } = this.#context;
    const scan = new MergedScan(operation);
    const steps = scan.steps(this.#local, limits.scanStepKeys, Math.min(this.#local.length, FIRST_STEP_GROUPS_MAX));
    const step = (): boolean => {
      const next = steps.next();
      if (next.done === true) this.#answer(operation, next.value, scan.found);
      return next.done === true;
    };
    const [fail, release] = [(error: unknown): void => this.#fail(error), (): void => this.#release()];
    if (step()) release();
    else reads.long.add({ requester: this.#requester, id: this.#message.id, owner, step, fail, release });
  }

  #answer(operation: RangeOperation, own: RangeAnswer, found: ReadonlySet<ScanSource>): void {
    const { groups, readers, meter } = this.#context;
    // A split hides the keys that leave, also from a scan that has begun.
    this.#local.forEach(checkSplits);
    const page = this.#pages.length === 0 ? own : onePageOf([...this.#pages, own], operation);
    const isFirstOfPages = page.more && operation.sortTarget === 'key' && !operation.keysOnly;
    for (const local of this.#local) {
      if (isFirstOfPages && groups.quota.state === 'room') readers.read(local.group, local.revision);
      this.#outcomes.set(local.group, { state: found.has(local) ? 'found' : 'empty', value: local.revision });
    }
    const outcomes = (this.#message.groups ?? []).map(({ group }) => this.#outcomes.get(group) ?? REFUSED);
    meter.ended(this.#metered, 'ok');
    this.#requester.readAnswer(this.#message.id, { revision: 0, answer: { ...page, outcomes } });
  }

  #fail(error: unknown): void {
    this.#context.meter.failed(this.#metered, error);
    this.#requester.fail(this.#message.id, error);
  }

  #release(): void {
    for (const { store, pin } of this.#local) store.unpin(pin);
  }
}

type RangeCommand = Command & { readonly operation: RangeOperation };

const REFUSED: GroupOutcome = { state: 'refused', value: 0 };

/** @throws {FlotillaError} InvalidArgument, LimitExceeded */
function checked(command: Command, bytes: number): RangeCommand {
  checkCommand(command, bytes);
  const { keyspace, operation } = command;
  if (keyspace === SHARDED_KEYSPACE && operation.kind === 'range') return { ...command, operation };
  throw invalidCommand('operation', 'only a range of keyspace 0 can be read from several groups');
}

/** Also for a page that lies within one hash tag: the reader counts on each group for all its vShards. */
function checkSplits({ store, command }: Pick<LocalGroup, 'store' | 'command'>): void {
  const refusal = spreadRefusal(store.splits, command.splits);
  if (refusal !== undefined) throw refusal;
}

function onePageOf(
  pages: readonly RangeAnswer[],
  { sortTarget, sortOrder, limit, count, countOnly }: RangeOperation,
): RangeAnswer {
  const merged = mergePages(pages, pairOrder(sortTarget, sortOrder), limit || Infinity);
  const kvs = merged.kvs.slice(0, pairsThatFit(merged.kvs));
  const more = merged.more || kvs.length < merged.kvs.length;
  return { kind: 'range', kvs, count: count === 'total' || countOnly ? merged.count : kvs.length, more };
}
