import { toHex, utf8Encode } from '@flotilla/bytes/internal';
import { badArgument, checkSize, isBytes } from '@flotilla/errors/internal';
import { groupOfVshard, vshardOfKey } from '@flotilla/routing';
import { nodeStops } from '../../host/errors.js';
import { checkedCopy, checkedProposal, checkWait, TIMED } from '../../host/options/argument-checks.js';
import {
  CALL_OPTIONS,
  callWithKey,
  type CommandCallOptions,
  KEYS_LEVEL,
  SCOPE_BYTES_MAX,
} from '../../host/session/keyed-command.js';
import { type CallOptions, Retries } from '../../host/session/retries.js';
import { SessionCalls } from '../../host/session/session-calls.js';
import type { NodeLifecycle } from './node-lifecycle.js';
import { requireLevel } from './require-level.js';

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
      async (vshard, envelope) => lifecycle.requireWriter().vshards.call(vshard, envelope),
      (vshard) => lifecycle.member?.generations.of(groupOfVshard(lifecycle.view.state.routing, vshard) ?? 0) ?? 0,
    );
  }

  async call(key: string | Uint8Array, command: Uint8Array, options: CommandCallOptions): Promise<Uint8Array> {
    const bytes = bytesOf(key);
    const [vshard, own] = [vshardOfKey(bytes), checkedProposal(command, options, CALL_OPTIONS)];
    if (options.idempotencyKey === undefined) return this.#sessions.call(vshard, own, options);
    checkSize('the key of a call with an idempotencyKey', bytes.length, SCOPE_BYTES_MAX);
    const keyed = { vshard, scope: toHex(bytes), key: options.idempotencyKey, command: own };
    return callWithKey(this.#retries, keyed, options, (envelope) => {
      const { vshards } = this.#lifecycle.requireWriter();
      requireLevel(this.#lifecycle, 'idempotencyKey', KEYS_LEVEL);
      return vshards.call(vshard, envelope);
    });
  }

  async query(key: string | Uint8Array, question: Uint8Array, options: CallOptions): Promise<Uint8Array> {
    const vshard = vshardOfKey(bytesOf(key));
    const own = checkedCopy('question', question);
    checkWait(options, TIMED);
    return this.#retries.run(
      'query',
      options,
      async (_, signal) => this.#lifecycle.requireMember().vshards.query(vshard, own, signal),
      vshard,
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
  return new Retries(
    lifecycle.runtime,
    () => (lifecycle.state.phase === 'stopping' ? nodeStops() : lifecycle.failure),
    (vshard) => groupOfVshard(lifecycle.view.state.routing, vshard),
  );
}
