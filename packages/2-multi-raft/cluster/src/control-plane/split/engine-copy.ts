import { notReady, overloaded } from '@flotilla/errors/internal';
import { type Split, VSHARD_COUNT } from '@flotilla/routing';
import { applyChecked, dropChecked } from '../../host/group/machine-checks.js';
import { innerOf, turnsOf } from '../../host/group/machine-turns.js';
import { restoreMachine } from '../../host/snapshot/restore-machine.js';
import type { Command, StateMachine } from '../../host/state-machine.js';
import type { ChildCopy, CopyTarget, Deletion } from './disk-forks.js';

/** The commands that may wait for a copy, in bytes. Each counts as a little more than its data. */
const WAITING_BYTES_MAX = 256 * 1_048_576;
const COMMAND_BYTES = 128;
/** The commands of one step. */
const STEP_COMMANDS = 256;
/** An engine may keep in memory what it has done since its last checkpoint. So it gets one after this much. */
const CHECKPOINT_AFTER = { drops: 256, bytes: 1_048_576 } as const;

/** The child's wrapper, as its first state is made. */
export interface FoundedEngine extends StateMachine {
  /** Takes the sessions of the held fork, and keeps the data that the engine has. */
  adoptFork(held: AsyncIterable<Uint8Array>): Promise<void>;
}

/**
 * Restores the parent's snapshot in a second engine, and drops the vShards that stay. That engine then gets each
 * command that the parent applies to a leaving vShard. The log would not do, since it has repeats.
 */
export class EngineCopy implements ChildCopy {
  copiedBytes = 0;
  readonly #parent: StateMachine;
  readonly #leaving: ReadonlySet<number>;
  readonly #target: CopyTarget;
  readonly #ended: () => void;
  #child: FoundedEngine | undefined;
  /** Undefined until the snapshot is pinned. */
  #waiting: Command[] | undefined;
  #waitingBytes = 0;
  #unsavedBytes = 0;
  #failure: Error | undefined;

  /** @param parent The parent's engine */
  constructor(parent: StateMachine, { vshards }: Split, target: CopyTarget, ended: () => void) {
    this.#parent = parent;
    this.#leaving = new Set(vshards);
    this.#target = target;
    this.#ended = ended;
  }

  /** Hears of the commands that the parent's engine gets. */
  follow(commands: readonly Command[]): void {
    if (this.#waiting === undefined || this.#failure !== undefined) return;
    for (const command of commands) {
      // Only a leader whose engine lacks `dropVshard` lets it into the log.
      if (command.vshard === undefined) return this.fail(notReady('a command has named no vShard'));
      if (!this.#leaving.has(command.vshard)) continue;
      this.#waiting.push(command);
      this.#waitingBytes += COMMAND_BYTES + command.data.length;
    }
    if (this.#waitingBytes > WAITING_BYTES_MAX)
      this.fail(overloaded('bytes of commands that wait for the copy of a split', WAITING_BYTES_MAX));
  }

  fail(error: Error): void {
    this.#failure ??= error;
    this.#waiting &&= [];
  }

  async catchUp(): Promise<void> {
    await this.#applyWaiting();
    if (this.#unsavedBytes < CHECKPOINT_AFTER.bytes) return;
    this.#unsavedBytes = 0;
    await this.#target.checkpoint();
  }

  async finish(held: AsyncIterable<Uint8Array>): Promise<void> {
    const child = await this.#applyWaiting();
    await child.adoptFork(held);
  }

  async #applyWaiting(): Promise<FoundedEngine> {
    const child = (this.#child ??= await this.#copyAll());
    const [engine, waiting] = [innerOf(child), this.#waiting?.splice(0) ?? []];
    const bytes = this.#waitingBytes;
    for (let at = 0; at < waiting.length; at += STEP_COMMANDS) {
      await this.#pause();
      await turnsOf(engine).alone(() => applyChecked(engine, waiting.slice(at, at + STEP_COMMANDS)));
    }
    this.#waitingBytes -= bytes;
    this.#unsavedBytes += bytes;
    if (this.#failure !== undefined) throw this.#failure;
    return child;
  }

  async #copyAll(): Promise<FoundedEngine> {
    const child = await this.#target.open();
    const engine = innerOf(child);
    await this.#target.afterCheckpointOfParent(async () => {
      const pinned = this.#parent.snapshot();
      this.#waiting = [];
      try {
        await restoreMachine(engine, this.#paced(pinned.read()));
      } finally {
        pinned.release();
      }
    });
    await this.#target.checkpoint();
    const staying = [...Array(VSHARD_COUNT).keys()].filter((vshard) => !this.#leaving.has(vshard));
    const step = async <T>(work: () => T | Promise<T>): Promise<T> => {
      await this.#pause();
      return await turnsOf(engine).alone(work);
    };
    await dropVshards(engine, staying, { step, checkpoint: () => this.#target.checkpoint() });
    return child as FoundedEngine;
  }

  async *#paced(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array, void, undefined> {
    for await (const chunk of chunks) {
      yield chunk;
      this.copiedBytes += chunk.length;
      await this.#pause();
    }
  }

  async #pause(): Promise<void> {
    await this.#target.pause();
    if (this.#failure !== undefined) throw this.#failure;
  }

  [Symbol.dispose](): void {
    this.#ended();
  }
}

/** Has an engine delete all data of some vShards, and store that. */
export async function dropVshards(
  engine: StateMachine,
  vshards: readonly number[],
  { step, checkpoint }: Pick<Deletion, 'step' | 'checkpoint'>,
): Promise<void> {
  let drops = 0;
  for (const vshard of vshards) {
    for (let isLeft = true; isLeft;) {
      isLeft = await step(() => dropChecked(engine, vshard));
      if (++drops % CHECKPOINT_AFTER.drops === 0) await checkpoint();
    }
  }
  await checkpoint();
}
