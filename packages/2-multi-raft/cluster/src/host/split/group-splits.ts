import { ByteReader, ByteWriter } from '@flotilla/bytes';
import { type FlotillaError, invalidArgument } from '@flotilla/errors/internal';
import { NO_SPLITS, type Split, SplitHistory } from '@flotilla/routing/internal';
import type { ForkedState, PinnedSnapshot, StateMachine } from '../state-machine.js';
import type { SplitCommand } from './split-command.js';

/**
 * The first state of a child group. It is part of the parent's replicated state, snapshots included, until a quorum of
 * the child has it on disk. So no crash, compaction or snapshot of the parent can lose it.
 */
export class HeldFork {
  readonly child: number;
  readonly #state: ForkedState;
  /** The parent, and each pin. */
  #holders = 1;

  constructor(child: number, state: ForkedState) {
    this.child = child;
    this.#state = state;
  }

  /** The state stays readable until the pin is released, even if the parent releases the fork first. */
  pin(): ForkedState {
    this.#holders++;
    return {
      read: () => this.#state.read(),
      handOver: (child) => this.#state.handOver?.(child) === true,
      release: () => this.release(),
    };
  }

  release(): void {
    if (--this.#holders === 0) this.#state.release();
  }
}

/** The splits of a group at one index. */
export interface SplitState {
  readonly history: SplitHistory;
  /** The first state of the newest child; undefined once the child has it. */
  readonly held: HeldFork | undefined;
}

export const NEVER_SPLIT: SplitState = { history: NO_SPLITS, held: undefined };

/** Adds a wrapper's own state for the vShards that leave to the state that the wrapped machine forked. */
export type WrapFork = (split: Split, forked: ForkedState) => ForkedState;

/** The parent's side of splits, as replicated state: which vShards have left, and the newest child's first state. */
export class GroupSplits implements SplitState {
  history: SplitHistory = NO_SPLITS;
  held: HeldFork | undefined;
  readonly #machine: StateMachine;
  readonly #wrap: WrapFork;

  /** @param machine The application's state machine */
  constructor(machine: StateMachine, wrap: WrapFork) {
    this.#machine = machine;
    this.#wrap = wrap;
  }

  /** The error that keeps an entry of a split out of the log. A machine that has lost `fork` still ends its split. */
  refusal({ kind }: SplitCommand): FlotillaError | undefined {
    return kind === 'fork' && !hasFork(this.#machine) ? cannotFork() : undefined;
  }

  /** See `StateMachine.prepareFork`. */
  prepare(split: Split): boolean {
    return !this.history.hasChild(split.child) && this.#machine.prepareFork?.(split) === true;
  }

  /** Applies an entry of a split. All earlier commands must have been applied. */
  apply(command: SplitCommand): void {
    if (command.kind === 'fork') {
      if (!this.history.hasChild(command.split.child)) this.#fork(command.split);
    } else if (this.held?.child === command.child) {
      this.#hold(undefined);
    }
  }

  #fork(split: Split): void {
    if (!hasFork(this.#machine)) throw cannotFork();
    this.history = this.history.with(split);
    // An engine on disk keeps the data where it is.
    this.#hold(new HeldFork(split.child, this.#wrap(split, this.#machine.fork?.(split) ?? stateOf([]))));
  }

  /** Replaces the state with that of a snapshot. */
  restore({ history, held }: SplitState): void {
    this.history = history;
    this.#hold(held);
  }

  #hold(fork: HeldFork | undefined): void {
    this.held?.release();
    this.held = fork;
  }
}

/** A state machine that applies the entries of a split, such as a `SessionStateMachine`. */
export interface SplittingMachine extends StateMachine {
  readonly inner: StateMachine;
  readonly splits: SplitHistory;
  readonly heldFork: Pick<HeldFork, 'child' | 'pin'> | undefined;
}

/**
 * Whether a state machine knows the splits of its group, which may be from an earlier machine that had `fork`. It
 * checks a member and not the class, because the machine may come from another copy of this package.
 */
export function knowsSplits(machine: StateMachine): machine is SplittingMachine {
  return 'heldFork' in machine;
}

/** Whether a group with this state machine can be split. */
export function canFork(machine: StateMachine): boolean {
  return knowsSplits(machine) && hasFork(machine.inner);
}

/** Whether an application's machine can apply a split. */
export function hasFork(machine: StateMachine): boolean {
  return (machine.fork ?? machine.dropVshard) !== undefined;
}

/** The refusal to split a group whose state machine cannot fork. */
export function cannotFork(): FlotillaError {
  return invalidArgument(
    'group',
    'the group cannot be split: that needs a machine with fork(), or on disk with dropVshard(), in a SessionStateMachine',
  );
}

/** Pins the splits for a snapshot. Each chunk is one record: the history, the held fork's chunks, and an empty one. */
export function pinSplits({ history, held }: SplitState, recordBytesMax: number): PinnedSnapshot {
  const fork = held?.pin();
  return {
    async *read() {
      const writer = new ByteWriter(256);
      history.write(writer);
      yield writer.take();
      for await (const chunk of fork?.read() ?? []) {
        for (let at = 0; at < chunk.length; at += recordBytesMax) yield chunk.subarray(at, at + recordBytesMax);
      }
      yield new Uint8Array(0);
    },
    release: () => fork?.release(),
  };
}

/** Reads the records that `pinSplits` wrote. @throws MalformedBytes */
export async function readSplits(nextRecord: () => Promise<Uint8Array>): Promise<SplitState> {
  const history = SplitHistory.read(new ByteReader(await nextRecord()));
  const chunks: Uint8Array[] = [];
  for (let chunk = await nextRecord(); chunk.length > 0; chunk = await nextRecord()) chunks.push(chunk);
  const last = history.splits.at(-1);
  if (last === undefined || chunks.length === 0) return { history, held: undefined };
  return { history, held: new HeldFork(last.child, stateOf(chunks)) };
}

/** A state that is in memory already. */
export function stateOf(chunks: readonly Uint8Array[]): PinnedSnapshot {
  return {
    async *read() {
      yield* chunks;
    },
    release: () => undefined,
  };
}
