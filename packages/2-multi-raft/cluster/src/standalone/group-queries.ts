import { blob, struct, varint } from '@flotilla/bytes/internal';
import { isFlotillaError, notReady, timedOut } from '@flotilla/errors/internal';
import { delay, withDeadline } from '@flotilla/runtime';
import { untilAborted } from '../host/async/waits.js';
import { isOnDisk } from '../host/group/machine-checks.js';
import { isThenable } from '../host/group/machine-turns.js';
import { checkedCopy, checkWait, TIMED } from '../host/options/argument-checks.js';
import { RequestId, type RequestKind } from '../host/peers/peer-requests.js';
import type { CallOptions } from '../host/session/retries.js';
import type { NodeParts } from './node-parts.js';

const DEFAULT_TIMEOUT_MS = 10_000;
/** A query that has waited this long for its own replica looks whether that is held up (ms). */
const LOOK_MS = 100;

interface Query {
  readonly group: number;
  readonly question: Uint8Array;
}

const QUERY_LEADER: RequestKind<Query, Uint8Array> = /* @__PURE__ */ (() => ({
  id: RequestId.QueryLeader,
  name: 'query the leader',
  question: struct<Query>({ group: varint, question: blob() }),
  answer: blob(),
}))();

/**
 * The queries of a RaftNode or a MultiRaft. Its own replica answers them. A follower applies nothing during a
 * checkpoint, nor while its machine is busy, so it then asks the leader too.
 */
export class GroupQueries {
  readonly #parts: NodeParts;

  constructor(parts: NodeParts) {
    this.#parts = parts;
    parts.requests.handle(QUERY_LEADER, async ({ group, question }, _from, signal) => {
      await parts.groups.readIndex(group, { signal });
      return parts.groups.query(group, question, signal);
    });
  }

  async query(group: number, given: Uint8Array, options: CallOptions): Promise<Uint8Array> {
    const question = checkedCopy('question', given);
    checkWait(options, TIMED);
    const { runtime, groups, leader } = this.#parts;
    const { timeoutMs = DEFAULT_TIMEOUT_MS, signal } = options;
    const endMs = runtime.now() + timeoutMs;
    const read = leader.read(group, options);
    const fromLeader = await (this.#mayBeHeldUp(group)
      ? this.#askLeaderUntil(read, { group, question })
      : read.then(() => undefined));
    const end = new AbortController();
    const answer = fromLeader ?? groups.query(group, question, end.signal);
    if (!isThenable(answer)) return answer;
    const expired = (): Error => timedOut('query', timeoutMs, { outcome: 'definite' });
    const deadline = { ms: Math.max(0, endMs - runtime.now()), signal, expired };
    return untilAborted<Uint8Array>('a query', signal, (resolve, reject) => {
      withDeadline(runtime, deadline, () => answer).then(resolve, reject);
    }).catch((error: unknown) => {
      answer.catch(() => undefined);
      end.abort(error);
      throw error;
    });
  }

  #mayBeHeldUp(id: number): boolean {
    const group = this.#parts.groups.set.get(id);
    return (
      group !== undefined && (group.delivery.busyTicks !== undefined || (!group.isLeader && isOnDisk(group.machine)))
    );
  }

  /** Resolves to the leader's answer, or to undefined if `read` comes first. */
  async #askLeaderUntil(read: Promise<unknown>, query: Query): Promise<Uint8Array | undefined> {
    const { runtime, groups, leader } = this.#parts;
    const end = new AbortController();
    const ask = async (): Promise<Uint8Array | undefined> => {
      for (;;) {
        await delay(runtime, LOOK_MS, end.signal);
        const delivery = groups.set.get(query.group)?.delivery;
        if (delivery?.isPaused !== true && delivery?.busyTicks === undefined) continue;
        try {
          const here = (): Promise<never> => Promise.reject(notReady('this member leads'));
          return await leader.askLeader(query.group, QUERY_LEADER, query, here, end.signal);
        } catch (error) {
          // The own replica gives the same answer later, and the same refusal.
          if (!isFlotillaError(error)) throw error;
        }
      }
    };
    try {
      return await Promise.race([read.then(() => undefined), ask()]);
    } finally {
      end.abort(end);
    }
  }
}
