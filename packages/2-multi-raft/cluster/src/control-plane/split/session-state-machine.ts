import { equals } from '@flotilla/bytes';
import { type FlotillaError, invalidArgument, notReady } from '@flotilla/errors/internal';
import type { Split } from '@flotilla/routing';
import { encodeSessionEnvelope } from '@flotilla/wire/internal';
import { KeyedSessionLayer } from '../../host/session/keyed-session-layer.js';
import { joined } from '../../host/session/session-checkpoint.js';
import type { SessionLimits } from '../../host/session/session-table.js';
import { stateOf } from '../../host/split/group-splits.js';
import type { Command, ForkedState, StateMachine } from '../../host/state-machine.js';
import { EngineForks } from './engine-forks.js';

/** The first byte of a command that has neither a session nor a vShard. */
const BARE = /* @__PURE__ */ (() => encodeSessionEnvelope({ kind: 'bare', command: new Uint8Array(0) })[0])();
/**
 * Begins a held fork that lacks the data. No snapshot begins so. A member whose machine has no `dropVshard` therefore
 * fails to restore it, and gets the child from a peer. Otherwise it would found an empty one.
 */
const DATA_ON_DISK = /* @__PURE__ */ Uint8Array.of(0x66, 0x6c, 0x64, 1);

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

  /** @internal */
  protected override wrapFork(split: Split, inner: ForkedState): ForkedState {
    const sessions = super.wrapFork(split, inner);
    if (this.diskForks === undefined) return sessions;
    return {
      async *read() {
        yield DATA_ON_DISK.slice();
        yield* sessions.read();
      },
      release: () => sessions.release(),
    };
  }

  /** @internal See `FoundedEngine`. A parent that was in memory at its fork has put the data there too. */
  async adoptFork(held: AsyncIterable<Uint8Array>): Promise<void> {
    const bytes = await joined(held);
    this.#keepsData = equals(bytes.subarray(0, DATA_ON_DISK.length), DATA_ON_DISK);
    const state = stateOf([bytes.subarray(this.#keepsData ? DATA_ON_DISK.length : 0)]);
    await this.restore(state.read()).finally(() => (this.#keepsData = false));
  }

  /** @internal */
  protected override async restoreInner(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    for (const copy of this.diskForks?.copies ?? []) copy.fail(notReady('a snapshot has replaced the state'));
    if (!this.#keepsData) await super.restoreInner(chunks);
  }
}
