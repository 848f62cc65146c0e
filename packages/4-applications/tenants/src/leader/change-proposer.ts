import { decodeSessionResult, encodeJointEnvelope, type UncopiedSink } from '@flotilla/cluster/internal';
import { isFlotillaError, notReady, toFlotillaError, withOutcome } from '@flotilla/errors/internal';
import type { Steps } from '@flotilla/machine-format/internal';
import { delay } from '@flotilla/runtime';
import type { SessionCommand } from '@flotilla/wire';
import type { Chunk, FileShape } from '../format/change-encoder.js';
import { PAGE_BYTES } from '../format/page-sums.js';
import { type Change, encodeEntry, type TenantEntry } from '../format/tenant-entry.js';
import { checkOpen, type TenantReplica } from '../replica/tenant-replica.js';
import { reportTenantEvent, type TenantMember } from '../tenant-member.js';
import { GroupCommit } from './group-commit.js';
import type { FreeSpace } from './free-space.js';
import { SpaceReservation } from './space-reservation.js';
import type { Run } from './runner.js';

/** So many chunks of a large change are finished at a time. Other tenants wait behind them. */
const WINDOW = 2;
/** A follower may be this many chunks behind. For one that is further, the next chunk waits a while (ms). */
const LAG = { chunks: 8, waitMs: 500, pollMs: 20 };
/** The free space is measured again after this many chunks. */
const CHUNKS_PER_MEASURING = 8;
/** The pause after a group has refused an entry because it is busy (ms). */
const BUSY_PAUSE_MS = 50;

/** A change whose size and sum are known only with its last chunk. */
export interface PlannedChange {
  readonly group: number;
  readonly key: string;
  readonly version: number;
  readonly with: (after: FileShape) => Change;
}

/** What an entry carries beside the change of its file. */
export interface Payload {
  readonly requests?: readonly SessionCommand[];
  /** See `TenantEntry`. */
  readonly work?: Uint8Array | undefined;
  /** Its steps end right before each attempt to log the entry. */
  readonly beforeLog?: (() => Steps) | undefined;
}

/** Logs the entries of tenants. Its errors say whether the requests that an entry holds may be applied. */
export class ChangeProposer {
  readonly #member: TenantMember;
  readonly #space: FreeSpace;
  readonly #groupCommit: GroupCommit;

  constructor(member: TenantMember, space: FreeSpace) {
    this.#space = space;
    this.#member = member;
    this.#groupCommit = new GroupCommit(member.runtime);
  }

  /** Resolves to false if the entry was computed from another state, or if one of the requests was not new. */
  async propose(group: number, entry: TenantEntry, payload: Payload = {}): Promise<boolean> {
    const isApplied = (await this.#submit(group, entry, payload)) !== undefined;
    if (isApplied && entry.kind === 'remove') reportTenantEvent(this.#member.node, 'tenant.removed', entry.key);
    return isApplied;
  }

  /** Logs a change in as many entries as it needs. A large one leaves its tenant unfinished. */
  async commit(change: PlannedChange, first: Chunk, run: Run, payload: Payload): Promise<boolean> {
    this.#space.logged(first.changes.length);
    if (first.after !== undefined) {
      const entry: TenantEntry = { kind: 'change', ...change.with(first.after), changes: first.changes };
      return await this.#groupCommit.join(change.group, () => this.propose(change.group, entry, payload));
    }
    using space = new SpaceReservation(this.#space, change.group, run.writtenPages * PAGE_BYTES);
    const { chunks, after } = await this.#stage(change, first, run, space).catch((error: unknown) => {
      throw withOutcome(toFlotillaError(error), 'definite');
    });
    return await this.propose(change.group, { kind: 'commit', ...change.with(after), chunks }, payload);
  }

  /** Has all replicas write the rest of a committed large change into its tenant. */
  async finish(replica: TenantReplica, key: string): Promise<void> {
    for (let change = replica.large.of(key); change?.progress !== undefined; change = replica.large.of(key)) {
      checkOpen(replica);
      const length = Math.min(WINDOW, change.ends.length - change.progress.done);
      await Promise.all(Array.from({ length }, () => this.propose(replica.group, { kind: 'finish', key })));
    }
  }

  async #stage(
    { group, key, version }: PlannedChange,
    first: Chunk,
    run: Run,
    space: SpaceReservation,
  ): Promise<{ chunks: number; after: FileShape }> {
    await space.take(this.#member);
    const indexes: number[] = [];
    let stagedBytes = 0;
    for (let [chunk, next] = [0, first]; ; chunk++) {
      const { changes, after } = next;
      // The next chunk is computed while this one is on its way.
      const staging = this.#submit(group, { kind: 'stage', key, version, chunk, changes }, {});
      const computing = after === undefined ? run.nextChunk() : Promise.resolve(next);
      await Promise.allSettled([staging, computing]);
      const index = await staging;
      next = await computing;
      if (index === undefined) throw notReady('another leader has taken over a large change');
      stagedBytes += changes.length;
      if ((chunk + 1) % CHUNKS_PER_MEASURING === 0) await space.confirm(stagedBytes);
      if (after !== undefined) return { chunks: chunk + 1, after };
      if (indexes.push(index) > LAG.chunks) await this.#awaitFollowers(group, indexes.shift() as number);
    }
  }

  /** A follower that falls behind the log would need a snapshot of the whole group. */
  async #awaitFollowers(group: number, index: number): Promise<void> {
    const { node, runtime, signal } = this.#member;
    const isBehind = (): boolean =>
      [...(node.progress(group)?.values() ?? [])].some(
        ({ match, state, recentlyActive }) => recentlyActive && state === 'replicate' && match < index,
      );
    for (let waitedMs = 0; waitedMs < LAG.waitMs && isBehind(); waitedMs += LAG.pollMs)
      await delay(runtime, LAG.pollMs, signal);
  }

  /** Resolves to the index of the entry; to undefined if it has changed nothing. */
  async #submit(
    group: number,
    entry: TenantEntry,
    { requests = [], work, beforeLog }: Payload,
  ): Promise<number | undefined> {
    const { node, runtime, signal } = this.#member;
    const bytes = encodeJointEnvelope({
      requests,
      command: encodeEntry(work === undefined ? entry : ({ ...entry, work } as TenantEntry)),
    });
    for (;;) {
      for (const step of beforeLog?.() ?? []) await step;
      try {
        const [index, result] = await new Promise<[number, Uint8Array]>((resolve, reject) => {
          const sink: UncopiedSink = {
            leavesBytesUnchanged: true,
            applied: (_slot, _group, at, _term, given) => resolve([at, given]),
            failed: (_slot, error) => reject(error),
          };
          node.submit(group, bytes, sink, 0);
        });
        return decodeSessionResult(result).length === 0 ? index : undefined;
      } catch (error) {
        // Running the calls again would cost more than waiting.
        if (!isFlotillaError(error, 'Overloaded') && !isFlotillaError(error, 'ProposalDropped')) throw error;
        await delay(runtime, BUSY_PAUSE_MS, signal);
      }
    }
  }
}
