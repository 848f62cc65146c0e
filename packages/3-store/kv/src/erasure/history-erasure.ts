import { ByteReader, encode, varint } from '@flotilla/bytes/internal';
import { encodeResultErasure, type MemberServices } from '@flotilla/cluster/internal';
import { notReady } from '@flotilla/errors/internal';
import { type Command, encodeCommand, keyspacePrefix, RESERVED_PREFIX } from '@flotilla/protocol/internal';
import { delay } from '@flotilla/runtime';
import { encodeSessionEnvelope, type ExpiredSession } from '@flotilla/wire/internal';
import type { RoutedGroup } from '../backup/moment-requests.js';
import type { EndpointContext } from '../endpoint/endpoint-context.js';
import { hasCompactedVersions } from '../endpoint/history-compactor.js';
import { groupNotFound } from '../endpoint/refusals.js';
import { noteOfDeletes, notesAfter } from '../store/compacted-deletes.js';
import type { KvStore } from '../store/kv-store.js';
import { lastOwnVersion, ownRevisions } from '../store/own-revisions.js';
import type { ErasedHistory } from './erasure-requests.js';
import { RewriteBudgets } from './rewrite-budgets.js';

const DAY_MS = 86_400_000;
/** The history keeps a version for at most about this long, however little is written (ms). */
const HISTORY_MS = 7 * DAY_MS;
/** How much later than its interval the progress of a watch may reach its reader, also over HTTP (ms). */
const PROGRESS_DELAY_MS = 2_000;
const WITHOUT_MACHINES =
  'the leader runs no machines, so what commands took out of states may remain; erase again while your application leads';
/** How long compacted versions are waited for, which a snapshot may hold, and how often they are looked at (ms). */
const DROPPING = { patienceMs: 10_000, pollMs: 5 };
const SESSIONS_AT_ONCE_MAX = 10_000;
/** Each of its values is the time of its revision. It is deleted at once, so only the history has them. */
const TIME_KEY = Uint8Array.of(1);

/** Removes deleted and overwritten data from the state of the groups that this node leads. */
export class HistoryErasure {
  readonly #context: EndpointContext;
  readonly #budgets: RewriteBudgets;
  /** When each store last had its instances rewritten, in ms since 1970. */
  readonly #rewrittenAt = new WeakMap<KvStore, number>();

  constructor(context: EndpointContext, services: MemberServices | undefined, stopped: AbortSignal) {
    this.#context = context;
    this.#budgets = new RewriteBudgets(context, services, stopped);
  }

  async erase({ group, splits }: RoutedGroup, signal: AbortSignal): Promise<ErasedHistory> {
    const { runtime, limits } = this.#context;
    const { calls, files } = this.#context.groups;
    // That also proves that this node leads, and has all earlier entries.
    await this.#log(group, ownRevisions(group));
    const sessions = this.#sessionsWithResults(group);
    const reasons = [await this.#dropOverwritten(group, signal), await files?.eraseOnRequest(group, signal)];
    const remains = reasons.filter((reason) => reason !== undefined).join('. Also, ') || undefined;
    await this.#log(group, ownRevisions(group));
    const { revision } = this.#storeOf(group);
    // Meanwhile clients fetch results that were lost on their way, and idle watches learn of this revision.
    await delay(runtime, limits.progressIntervalMs + PROGRESS_DELAY_MS, signal);
    await this.#eraseResults(group, sessions);
    const index = await this.#compact(group, revision);
    const store = this.#storeOf(group);
    // A child has a copy of the history from before.
    if (store.splits.splits.length !== splits) throw notReady(`group ${group} is being split`);
    return { index, remains: calls === undefined && hasInstances(store) ? WITHOUT_MACHINES : remains };
  }

  /** Compacts what is older than `HISTORY_MS`. Call it about once an hour. */
  async expire(group: number, signal: AbortSignal): Promise<void> {
    const { runtime } = this.#context;
    const [store, nowMs] = [this.#storeOf(group), Math.floor(runtime.wallClock())];
    if (Math.abs(nowMs - (this.#rewrittenAt.get(store) ?? 0)) >= DAY_MS) {
      // The next round tries again. The history must expire even if that keeps failing.
      const [{ status }] = await Promise.allSettled([this.#dropOverwritten(group, signal)]);
      if (status === 'fulfilled') this.#rewrittenAt.set(store, nowMs);
    }
    const times = timesIn(store, group);
    const old = times.find(({ atMs }) => atMs <= nowMs - HISTORY_MS);
    // The revision after it is its own delete.
    if (old !== undefined && old.revision >= store.compactRevision) await this.#compact(group, old.revision + 1);
    const [newest] = times;
    // Also if a client has compacted up to its last write, since a compaction keeps what its own revision has deleted.
    const noted = lastOwnVersion(store, group, TIME_KEY)?.mod ?? 1;
    const hasWrites = store.revision > noted + notesAfter(store, group, noted);
    if (hasWrites && Math.abs(nowMs - (newest?.atMs ?? 0)) >= DAY_MS)
      await this.#log(group, ownRevisions(group, TIME_KEY, encode(varint, nowMs)));
  }

  async #dropOverwritten(group: number, signal: AbortSignal): Promise<string | undefined> {
    const { runtime } = this.#context;
    const { calls } = this.#context.groups;
    const compact = async (): Promise<void> => {
      await this.#log(group, ownRevisions(group));
      await this.#compact(group, this.#storeOf(group).revision);
      const until = runtime.now() + DROPPING.patienceMs;
      while (hasCompactedVersions(this.#storeOf(group)) && runtime.now() < until)
        await delay(runtime, DROPPING.pollMs, signal);
    };
    return await calls?.dropOverwritten?.(group, this.#budgets.of(group, compact, signal), signal);
  }

  /** A result may have deleted data. Those of idempotency keys, which have a stamp, must last as promised. */
  #sessionsWithResults(group: number): ExpiredSession[] {
    const [, table] = [...this.#context.groups.sessionTables()].find(([each]) => each === group) ?? [];
    return [...(table?.all() ?? [])].flatMap(({ clientId, vshard, highest, bytes, stamp }) =>
      bytes > 0 && stamp === 0 ? [{ clientId, vshard, sequence: highest }] : [],
    );
  }

  async #eraseResults(group: number, all: readonly ExpiredSession[]): Promise<void> {
    for (let at = 0; at < all.length; at += SESSIONS_AT_ONCE_MAX) {
      const sessions = all.slice(at, at + SESSIONS_AT_ONCE_MAX);
      await this.#submit(group, encodeResultErasure(sessions));
    }
  }

  #storeOf(group: number): KvStore {
    const store = this.#context.groups.machine(group)?.store;
    if (store === undefined) throw groupNotFound(group);
    return store;
  }

  /** Resolves to its index. It fails only if another compaction has gone further. */
  #compact(group: number, revision: number): Promise<number> {
    const isFull = this.#context.groups.quota.exceeded(group) !== undefined;
    const note = isFull ? [] : noteOfDeletes(this.#storeOf(group), group, revision);
    return this.#log(group, [...note, { keyspace: 0, operation: { kind: 'compact', revision } }]);
  }

  /** Resolves to the index of the last. */
  async #log(group: number, commands: readonly Command[]): Promise<number> {
    let index = 0;
    for (const command of commands)
      index = await this.#submit(group, encodeSessionEnvelope({ kind: 'bare', command: encodeCommand(command) }));
    return index;
  }

  #submit(group: number, envelope: Uint8Array): Promise<number> {
    return new Promise((resolve, reject) => {
      this.#context.node.submit(
        group,
        envelope,
        { applied: (_slot, _group, index) => resolve(index), failed: (_slot, error) => reject(error) },
        group,
      );
    });
  }
}

function hasInstances(store: KvStore): boolean {
  const prefix = keyspacePrefix(0) + RESERVED_PREFIX.machine;
  for (const [key] of store.ascending(prefix, 'all')) return key.startsWith(prefix);
  return false;
}

/** The revisions whose time is known, the newest first. */
function timesIn(store: KvStore, group: number): { readonly revision: number; readonly atMs: number }[] {
  const times = [];
  for (let version = lastOwnVersion(store, group, TIME_KEY); version !== undefined; version = version.prev)
    if (!version.deleted && version.mod >= store.compactRevision)
      times.push({ revision: version.mod, atMs: new ByteReader(version.value).varint() });
  return times;
}
