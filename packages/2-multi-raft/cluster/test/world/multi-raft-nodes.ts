import type { FlotillaError } from '@flotilla/errors';
import { MemoryFiles } from '@flotilla/storage/memory';
import { MultiRaft, type MultiRaftOptions } from '../../src/index.js';
import { membersOf, StaticCluster } from './raft-nodes.js';
import { RecordingMachine } from './recording-machine.js';

/** `MultiRaft` nodes that record the commands that they apply. Their folders have names, as those of `RaftNodes` do. */
export class MultiRaftNodes extends StaticCluster<MultiRaft> {
  readonly folders = new Map<string, MemoryFiles>();
  /** The errors passed to `onFailed`, by member. */
  readonly failures = new Map<number, FlotillaError>();
  readonly #stateMachines = new Map<string, RecordingMachine>();

  start(
    id: number,
    members: readonly number[],
    { folder = `${id}`, ...options }: Partial<MultiRaftOptions> & { folder?: string } = {},
  ): Promise<MultiRaft> {
    const files = this.folders.get(folder) ?? new MemoryFiles();
    this.folders.set(folder, files);
    this.node(id).files = files;
    const stateMachine = (group: number): RecordingMachine => {
      const machine = new RecordingMachine();
      this.#stateMachines.set(`${id}/${group}`, machine);
      return machine;
    };
    return this.run(
      id,
      ({ runtime, storage, transport }) =>
        new MultiRaft({
          id,
          members: membersOf(...members),
          storage,
          transports: [transport],
          stateMachine,
          runtime,
          onFailed: (error) => this.failures.set(id, error),
          ...options,
        }),
    );
  }

  texts(id: number, group: number): readonly string[] {
    return this.#stateMachines.get(`${id}/${group}`)?.texts ?? [];
  }
}
