import { concat, equals } from '@flotilla/bytes/internal';
import type { PinnedSnapshot, StateMachine } from '@flotilla/cluster';
import { applyChecked, dropChecked, pinChecked, queryChecked, restoreChecked } from '@flotilla/cluster/internal';
import { isError, shown } from '@flotilla/errors/internal';
import { ContractViolation } from './violation.js';

/** Far more calls than the data of a test can need. */
const DROPS_MAX = 10_000;

/** The answer to a question, or the error with which the machine has refused it. */
export type Answer = Uint8Array | ContractViolation;

/** Calls one state machine as a node does. Each error of the machine becomes a violation that names the method. */
export class Replica {
  readonly machine: StateMachine;
  /** Empty for a machine in memory. */
  readonly folder: string;
  readonly #vshards: readonly number[];
  #isOpen = false;
  #checkpoints = 0;

  /** @param vshards That of the command at each position */
  constructor(machine: StateMachine, folder: string, vshards: readonly number[]) {
    this.#vshards = vshards;
    this.machine = machine;
    this.folder = folder;
  }

  /** @returns the record of the last checkpoint */
  open(): Promise<Uint8Array | undefined> {
    this.#isOpen = this.folder !== '';
    return calling('open', () => (this.#isOpen ? this.machine.open?.({ group: 1, folder: this.folder }) : undefined));
  }

  async close(): Promise<void> {
    if (!this.#isOpen) return;
    this.#isOpen = false;
    await calling('close', () => this.machine.close?.());
  }

  /** Does nothing for a machine in memory. @returns the record, which differs each time and is not valid text */
  async checkpoint(bytesMin: number = 256): Promise<Uint8Array> {
    const count = ++this.#checkpoints;
    const record = new Uint8Array(bytesMin + count).map((_, at) => at + (at >>> 8) + (at >>> 16) + count);
    if (this.#isOpen) await calling('checkpoint', () => this.machine.checkpoint?.(record.slice()));
    return record;
  }

  /** Applies one batch. `position` is the number of commands before it. */
  async apply(batch: readonly Uint8Array[], position: number): Promise<Uint8Array[]> {
    // As in a log, other bytes come before a command, and they differ between batches.
    const offset = 1 + batch.length;
    // Indexes have gaps, since a log also has entries that are not commands.
    const commands = batch.map((command, at) => {
      const data = concat([new Uint8Array(offset), command]).subarray(offset);
      return { index: 2 * (position + at) + 3, term: 1, data, vshard: this.#vshards[position + at] };
    });
    const results = await calling('apply', () => applyChecked(this.machine, commands));
    if (commands.some(({ data }, at) => !equals(data, batch[at] as Uint8Array)))
      throw new ContractViolation('apply has changed a command, although the machine sets leavesCommandsUnchanged');
    return results.map((result) => new Uint8Array(result));
  }

  /** Calls `dropVshard` until nothing is left, after a checkpoint. */
  async drop(vshards: Iterable<number>): Promise<void> {
    await this.checkpoint();
    for (const vshard of vshards) {
      for (let calls = 1; await calling('dropVshard', () => dropChecked(this.machine, vshard)); calls++)
        if (calls === DROPS_MAX)
          throw new ContractViolation(`dropVshard has returned true ${DROPS_MAX} times in a row`);
    }
  }

  ask(question: Uint8Array): Promise<Answer> {
    const { signal } = new AbortController();
    return calling('query', () => queryChecked(this.machine, new Uint8Array(question), { signal })).catch(
      (refusal: unknown) => refusal as ContractViolation,
    );
  }

  /** Pins the state while `use` runs. A machine on disk gets its checkpoint first. */
  async withSnapshot<T>(use: (pinned: PinnedSnapshot) => Promise<T>): Promise<T> {
    await this.checkpoint();
    const pinned = await calling('snapshot', () => pinChecked(this.machine, () => undefined));
    try {
      return await use(pinned);
    } finally {
      await calling('release', () => pinned.release());
    }
  }

  snapshot(): Promise<Uint8Array> {
    return this.withSnapshot(bytesOf);
  }

  restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    return calling('restore', () => restoreChecked(this.machine, chunks));
  }
}

/** Reads a snapshot to its end, and calls `afterChunk` between its chunks. */
export function bytesOf(pinned: PinnedSnapshot, afterChunk?: () => Promise<void>): Promise<Uint8Array> {
  return calling('read', async () => {
    const chunks: Uint8Array[] = [];
    for await (const chunk of pinned.read()) {
      chunks.push(new Uint8Array(chunk));
      await afterChunk?.();
    }
    return concat(chunks);
  });
}

/** Streams bytes in chunks of one size. By default, that is the largest size that a node passes to `restore`. */
export async function* chunksOf(bytes: Uint8Array, size: number = 262_144): AsyncIterable<Uint8Array> {
  for (let at = 0; at < bytes.length; at += size) yield bytes.slice(at, at + size);
}

/** Streams bytes, and calls `event` when the reader has taken half of them. */
export async function* chunksAround(bytes: Uint8Array, event: () => void): AsyncIterable<Uint8Array> {
  const half = Math.ceil(bytes.length / 2);
  yield* chunksOf(bytes.subarray(0, half));
  event();
  yield* chunksOf(bytes.subarray(half));
}

async function calling<T>(method: string, call: () => T | PromiseLike<T>): Promise<T> {
  try {
    return await call();
  } catch (cause) {
    if (cause instanceof ContractViolation) throw cause;
    throw new ContractViolation(`${method} failed: ${isError(cause) ? cause.message : shown(cause)}`, { cause });
  }
}
