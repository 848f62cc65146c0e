import { ByteReader } from '@flotilla/bytes';
import { encode, varint } from '@flotilla/bytes/internal';
import { notReady } from '@flotilla/errors/internal';
import { type Command, encodeCommand } from '@flotilla/protocol';
import { keyspacePrefix, toOneByteString, upkeepKeyspace } from '@flotilla/protocol/internal';
import { delay } from '@flotilla/runtime';
import { encodeSessionEnvelope, type ExpiredSession } from '@flotilla/wire';
import type { RoutedGroup } from '../backup/moment-requests.js';
import type { EndpointContext } from '../endpoint/endpoint-context.js';
import { groupNotFound } from '../endpoint/refusals.js';
import type { KvStore } from '../store/kv-store.js';
import { ownRevisions } from '../store/own-revisions.js';
import type { Version } from '../store/version.js';

const DAY_MS = 86_400_000;
/** The history keeps a version for at most about this long, however little is written (ms). */
const HISTORY_MS = 7 * DAY_MS;
/** A client gets this long to fetch a result that was lost on its way, before its session ends (ms). */
const RESULTS_MS = 2_000;
const ENDED_AT_ONCE_MAX = 10_000;
/** Each of its values is the time of its revision. It is deleted at once, so only the history has them. */
const TIME_KEY = Uint8Array.of(1);

/** Removes deleted and overwritten data from the state of the groups that this node leads. */
export class HistoryErasure {
  readonly #context: EndpointContext;
  /** When each store last had its instances rewritten, in ms since 1970. */
  readonly #rewrittenAt = new WeakMap<KvStore, number>();

  constructor(context: EndpointContext) {
    this.#context = context;
  }

  /** Resolves to an index at which the state has nothing that was deleted before the call. */
  async erase({ group, splits }: RoutedGroup, signal: AbortSignal): Promise<number> {
    const { calls } = this.#context;
    // That also proves that this node leads, and has all earlier entries.
    await this.#log(group, ownRevisions(group));
    await Promise.all([calls?.dropOverwritten?.(group, signal), this.#endSessions(group, signal)]);
    await this.#log(group, ownRevisions(group));
    const index = await this.#log(group, [compaction(this.#storeOf(group).revision)]);
    // A child has a copy of the history from before.
    if (this.#storeOf(group).splits.splits.length !== splits) throw notReady(`group ${group} is being split`);
    return index;
  }

  /** Compacts what is older than `HISTORY_MS`. Call it about once an hour. */
  async expire(group: number, signal: AbortSignal): Promise<void> {
    const { calls, runtime } = this.#context;
    const [store, nowMs] = [this.#storeOf(group), Math.floor(runtime.wallClock())];
    if (Math.abs(nowMs - (this.#rewrittenAt.get(store) ?? 0)) >= DAY_MS) {
      await calls?.dropOverwritten?.(group, signal);
      this.#rewrittenAt.set(store, nowMs);
    }
    const times = timesIn(store, group);
    const old = times.find(({ atMs }) => atMs <= nowMs - HISTORY_MS);
    // The revision after it is its own delete.
    if (old !== undefined && old.revision >= store.compactRevision)
      await this.#log(group, [compaction(old.revision + 1)]);
    const [newest] = times;
    const hasWrites = store.revision > Math.max(1, store.compactRevision, (newest?.revision ?? 0) + 1);
    if (hasWrites && Math.abs(nowMs - (newest?.atMs ?? 0)) >= DAY_MS)
      await this.#log(group, ownRevisions(group, TIME_KEY, encode(varint, nowMs)));
  }

  /**
   * A result may have deleted data. A session that has gone on meanwhile has dropped its earlier ones. Those of
   * idempotency keys, which have a stamp, must last as promised.
   */
  async #endSessions(group: number, signal: AbortSignal): Promise<void> {
    const { groups, runtime } = this.#context;
    const [, table] = [...groups.sessionTables()].find(([each]) => each === group) ?? [];
    const ended = [...(table?.all() ?? [])].flatMap(({ clientId, vshard, highest, bytes, stamp }): ExpiredSession[] =>
      bytes > 0 && stamp === 0 ? [{ clientId, vshard, sequence: highest }] : [],
    );
    if (ended.length > 0) await delay(runtime, RESULTS_MS, signal);
    while (ended.length > 0)
      await this.#submit(
        group,
        encodeSessionEnvelope({ kind: 'expire', sessions: ended.splice(0, ENDED_AT_ONCE_MAX) }),
      );
  }

  #storeOf(group: number): KvStore {
    const store = this.#context.groups.machine(group)?.store;
    if (store === undefined) throw groupNotFound(group);
    return store;
  }

  /** Resolves to the index of the last. A compaction fails only if another has gone further. */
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

function compaction(revision: number): Command {
  return { keyspace: 0, operation: { kind: 'compact', revision } };
}

/** The revisions whose time is known, the newest first. */
function timesIn(store: KvStore, group: number): { readonly revision: number; readonly atMs: number }[] {
  const wanted = keyspacePrefix(upkeepKeyspace(group)) + toOneByteString(TIME_KEY);
  const times = [];
  for (const [key, { newest }] of store.ascending(wanted, 'all')) {
    for (let version: Version | undefined = newest; key === wanted && version !== undefined; version = version.prev)
      if (!version.deleted && version.mod >= store.compactRevision)
        times.push({ revision: version.mod, atMs: new ByteReader(version.value).varint() });
    break;
  }
  return times;
}
