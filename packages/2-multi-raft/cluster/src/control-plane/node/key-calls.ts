import { crc32c, utf8Encode } from '@flotilla/bytes/internal';
import { badArgument, isBytes, notReady } from '@flotilla/errors/internal';
import { groupOfVshard, vshardOfKey } from '@flotilla/routing';
import { nodeStops } from '../../host/errors.js';
import { checkedCopy, checkedProposal, checkWait, TIMED } from '../../host/options/argument-checks.js';
import {
  CALL_OPTIONS,
  callWithKey,
  checkKeysLevel,
  type CommandCallOptions,
  KEYS_LEVEL,
} from '../../host/session/keyed-command.js';
import { type CallOptions, Retries } from '../../host/session/retries.js';
import { SessionCalls } from '../../host/session/session-calls.js';
import type { NodeLifecycle } from './node-lifecycle.js';
import { CALL_GROUP, QUERY_GROUP } from './vshard-requests.js';

/** The calls and queries by key of a node. They wait until it belongs to a cluster. */
export class KeyCalls {
  readonly #lifecycle: NodeLifecycle;
  readonly #retries: Retries;
  readonly #sessions: SessionCalls;

  constructor(lifecycle: NodeLifecycle) {
    this.#lifecycle = lifecycle;
    this.#retries = retriesIn(lifecycle);
    this.#sessions = new SessionCalls(
      this.#retries,
      async (vshard, envelope) => lifecycle.requireWriter().vshards.send(CALL_GROUP, vshard, envelope),
      (vshard) => lifecycle.member?.generations.of(groupOfVshard(lifecycle.view.state.routing, vshard) ?? 0) ?? 0,
    );
  }

  async call(key: string | Uint8Array, command: Uint8Array, options: CommandCallOptions): Promise<Uint8Array> {
    const bytes = bytesOf(key);
    const [vshard, own] = [vshardOfKey(bytes), checkedProposal(command, options, CALL_OPTIONS)];
    if (options.idempotencyKey === undefined) return this.#sessions.call(vshard, own, options);
    const keyed = { vshard, scope: crc32c(bytes), key: options.idempotencyKey, command: own };
    return callWithKey(this.#retries, keyed, options, (envelope) => {
      const { vshards } = this.#lifecycle.requireWriter();
      const { level, epoch } = this.#lifecycle.view.state;
      // Under its first leader, a cluster raises its level as soon as all seeds have joined.
      if (level < KEYS_LEVEL && epoch <= 1 && this.#lifecycle.config.maxClusterLevel >= KEYS_LEVEL)
        throw notReady('idempotencyKey needs all seeds to have joined, with release 0.12');
      checkKeysLevel(level);
      return vshards.send(CALL_GROUP, vshard, envelope);
    });
  }

  async query(key: string | Uint8Array, question: Uint8Array, options: CallOptions): Promise<Uint8Array> {
    const vshard = vshardOfKey(bytesOf(key));
    const own = checkedCopy('question', question);
    checkWait(options, TIMED);
    return this.#retries.run('query', options, async () =>
      this.#lifecycle.requireMember().vshards.send(QUERY_GROUP, vshard, own),
    );
  }
}

function bytesOf(key: string | Uint8Array): Uint8Array {
  if (typeof key === 'string') return utf8Encode(key);
  if (isBytes(key)) return key;
  throw badArgument('key', 'be a string or a Uint8Array', key);
}

/** The calls of a node end when it fails or stops. */
export function retriesIn(lifecycle: NodeLifecycle): Retries {
  return new Retries(lifecycle.runtime, () => (lifecycle.state.phase === 'stopping' ? nodeStops() : lifecycle.failure));
}
