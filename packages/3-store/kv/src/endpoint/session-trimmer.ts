import { DEFAULT_SESSION_LIMITS, type SessionLayer } from '@flotilla/cluster/internal';
import { toOneByteString } from '@flotilla/protocol/internal';
import { encodeSessionEnvelope, type ExpiredSession } from '@flotilla/wire';
import { OWNER_BYTES } from '../access/subject-sessions.js';
import type { EndpointContext } from './endpoint-context.js';

type Sessions = SessionLayer['sessions'];

/** Memory that a session with one result takes on the heap, in bytes; measured on Node 24. */
export const SESSION_BYTES = 900;
/** The part of a node's memory quota that the sessions of all its groups may take. */
const QUOTA_SHARE = 1 / 8;
/** A group is trimmed at this part of the limits of its table, which would evict the oldest session of anybody. */
const TABLE_SHARE = 0.9;
/** The part of a limit that trimming leaves in use, so that it is rare. */
const TRIMMED_SHARE = 0.9;
/** Sessions are measured whenever they may have grown by this many bytes. */
const CHECK_BYTES = 1_048_576;
const ENDED_AT_ONCE_MAX = 10_000;

/**
 * Bounds the sessions of the groups that this node leads, with the answers that they keep for retries. Whoever keeps
 * most loses its oldest sessions, so a subject can neither fill the memory nor evict the sessions of others.
 */
export class SessionTrimmer {
  readonly #context: EndpointContext;
  /** Groups with a proposal in flight. */
  readonly #busy = new Set<number>();
  #uncheckedBytes = 0;

  constructor(context: EndpointContext) {
    this.#context = context;
  }

  /** A proposal was applied, which may have opened a session or left this result in one. */
  applied(result: Uint8Array): void {
    this.#uncheckedBytes += SESSION_BYTES + result.length;
    if (this.#uncheckedBytes < CHECK_BYTES) return;
    this.#uncheckedBytes = 0;
    this.#context.runtime.nextTurn(() => this.check());
  }

  check(): void {
    const { groups, leaders } = this.#context;
    const { sessionsMax, bytesMax } = DEFAULT_SESSION_LIMITS;
    const tables = [...groups.sessionTables()];
    // The operator's quota counts only the stores.
    const limits = groups.quota.uses.filter(({ quota }) => quota !== 'data').map(({ limit }) => limit);
    const share = fairShare(
      tables.map(([, sessions]) => memoryOf(sessions)),
      Math.min(...limits) * QUOTA_SHARE,
    );
    for (const [group, sessions] of tables) {
      const tableUse = Math.max(sessions.size / sessionsMax, sessions.bytes / bytesMax) / TABLE_SHARE;
      const use = Math.max(tableUse, memoryOf(sessions) / share);
      if (use <= 1 || this.#busy.has(group) || !leaders.leads(group)) continue;
      this.#end(group, sessionsToEnd(sessions, (memoryOf(sessions) / use) * TRIMMED_SHARE));
    }
  }

  #end(group: number, sessions: readonly ExpiredSession[]): void {
    // After a failure, the next check tries again.
    const done = (): void => void this.#busy.delete(group);
    this.#busy.add(group);
    this.#context.node.submit(
      group,
      encodeSessionEnvelope({ kind: 'expire', sessions }),
      { applied: done, failed: done },
      group,
    );
  }
}

function memoryOf({ size, bytes }: Sessions): number {
  return size * SESSION_BYTES + bytes;
}

/** The least recently used sessions of the owners that keep more than their share of `allowedBytes`. */
function sessionsToEnd(sessions: Sessions, allowedBytes: number): ExpiredSession[] {
  const byOwner = new Map<string, number>();
  for (const { clientId, bytes } of sessions.all()) {
    const owner = toOneByteString(clientId, 0, OWNER_BYTES);
    byOwner.set(owner, (byOwner.get(owner) ?? 0) + SESSION_BYTES + bytes);
  }
  const share = fairShare([...byOwner.values()], allowedBytes);
  const ended: ExpiredSession[] = [];
  let excess = memoryOf(sessions) - allowedBytes;
  for (const { clientId, vshard, highest, bytes } of sessions.all()) {
    if (excess <= 0 || ended.length === ENDED_AT_ONCE_MAX) break;
    const owner = toOneByteString(clientId, 0, OWNER_BYTES);
    const kept = byOwner.get(owner) as number;
    if (kept <= share) continue;
    byOwner.set(owner, kept - SESSION_BYTES - bytes);
    excess -= SESSION_BYTES + bytes;
    ended.push({ clientId, vshard, sequence: highest });
  }
  return ended;
}

/** The highest cap on each of the sizes that keeps their sum within a total (max-min fairness). */
function fairShare(sizes: readonly number[], total: number): number {
  let left = total;
  for (const [at, size] of sizes.toSorted((a, b) => a - b).entries()) {
    const share = left / (sizes.length - at);
    if (size > share) return share;
    left -= size;
  }
  return Infinity;
}
