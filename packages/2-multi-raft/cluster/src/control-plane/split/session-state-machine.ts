import { type FlotillaError, invalidArgument, notReady } from '@flotilla/errors/internal';
import { encodeSessionEnvelope } from '@flotilla/wire/internal';
import { KeyedSessionLayer } from '../../host/session/keyed-session-layer.js';
import { joined } from '../../host/session/session-checkpoint.js';
import type { SessionLimits } from '../../host/session/session-table.js';
import { stateOf } from '../../host/split/group-splits.js';
import type { Command, StateMachine } from '../../host/state-machine.js';
import { EngineForks } from './engine-forks.js';

/** The first byte of a command that has neither a session nor a vShard. */
const BARE = /* @__PURE__ */ (() => encodeSessionEnvelope({ kind: 'bare', command: new Uint8Array(0) })[0])();

/**
 * Wraps a state machine so that each `call` is applied exactly once, however often it appears in the log: by sessions
 * (thesis, section 6.3), or by its idempotency key. Both are part of snapshots and checkpoints, and move in a split.
 */
export class SessionStateMachine<Inner extends StateMachine = StateMachine> extends KeyedSessionLayer<Inner> {
  /** @internal Undefined unless the machine has `dropVshard`. */
  readonly diskForks: EngineForks | undefined;
  #keepsData = false;

  /** @throws {FlotillaError} InvalidArgument if the methods of the machine do not fit together */
  constructor(inner: Inner, limits: Partial<SessionLimits> = {}) {
    super(inner, limits);
    this.diskForks = inner.dropVshard === undefined ? undefined : new EngineForks(this);
  }

  override refusal(command: Uint8Array): FlotillaError | undefined {
    if (this.diskForks === undefined || command[0] !== BARE) return super.refusal(command);
    return invalidArgument('command', 'a machine with dropVshard takes only commands that name a vShard. Use call');
  }

  /** @internal */
  protected override applyInner(commands: readonly Command[]): readonly Uint8Array[] | Promise<readonly Uint8Array[]> {
    for (const copy of this.diskForks?.copies ?? []) copy.follow(commands);
    return super.applyInner(commands);
  }

  /** @internal See `FoundedEngine`. */
  async adoptFork(held: AsyncIterable<Uint8Array>): Promise<void> {
    this.#keepsData = true;
    await this.restore(held).finally(() => (this.#keepsData = false));
  }

  /** @internal */
  protected override async restoreInner(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    for (const copy of this.diskForks?.copies ?? []) copy.fail(notReady('a snapshot has replaced the state'));
    if (!this.#keepsData) return await super.restoreInner(chunks);
    // A parent that was in memory at its fork has put the data there.
    const forked = await joined(chunks);
    if (forked.length > 0) await super.restoreInner(stateOf([forked]).read());
  }
}
