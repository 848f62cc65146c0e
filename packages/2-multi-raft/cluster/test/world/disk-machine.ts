import { utf8Encode } from '@flotilla/bytes/internal';
import type { MachineFolders } from '@flotilla/storage';
import type { Command, PinnedSnapshot, StateMachine } from '../../src/index.js';
import { type Applied, RecordingMachine } from './recording-machine.js';

/** The durable content of a machine's folder. */
interface SavedState {
  readonly applied: readonly Applied[];
  readonly record: Uint8Array | undefined;
}

/** The folders of one computer's machines. They outlive its processes. */
export class MachineDisk implements MachineFolders {
  readonly folders = new Map<number, SavedState | undefined>();
  /** The contents of the folders that were set aside. */
  readonly kept: SavedState[] = [];
  readonly #leaving = new Set<number>();
  /** The latest machine that was opened for each group. */
  readonly machines = new Map<number, DiskMachine>();
  /** Runs before each slow step, and may delay or fail it. */
  before: (step: 'open' | 'checkpoint' | 'sync' | 'read' | 'restore', group: number) => unknown = () => undefined;
  /** Runs before commands are applied, and may throw. */
  applying: (commands: readonly Command[], group: number) => void = () => undefined;

  async open(group: number): Promise<string> {
    this.#leaving.delete(group);
    this.folders.set(group, this.folders.get(group));
    return `group-${group}`;
  }

  async remove(group: number): Promise<void> {
    this.folders.delete(group);
    this.#leaving.delete(group);
  }

  async markLeaving(group: number): Promise<void> {
    this.#leaving.add(group);
  }

  async setAside(group: number): Promise<string | undefined> {
    const saved = this.#leaving.delete(group) ? undefined : this.folders.get(group);
    this.folders.delete(group);
    return saved && `kept-${this.kept.push(saved)}`;
  }

  async list(): Promise<number[]> {
    return [...this.folders.keys()];
  }

  machine(group = 1): DiskMachine {
    const machine = this.machines.get(group);
    if (machine === undefined) throw new Error(`group ${group} was never opened`);
    return machine;
  }

  texts(group = 1): readonly string[] {
    return this.machines.get(group)?.state.texts ?? [];
  }
}

/** A `RecordingMachine` on disk. It throws if the host breaks the order of the calls. */
export class DiskMachine implements StateMachine {
  readonly state = new RecordingMachine();
  /** The commands that this object has applied itself. */
  commands = 0;
  snapshots = 0;
  phase: 'new' | 'changed' | 'saving' | 'saved' | 'closed' = 'new';
  readonly #disk: MachineDisk;
  #group = 0;
  #isPinned = false;

  constructor(disk: MachineDisk) {
    this.#disk = disk;
  }

  async open({ group }: { readonly group: number }): Promise<Uint8Array | undefined> {
    this.#enter('changed', ['new', 'closed']);
    await this.#disk.before('open', group);
    this.#group = group;
    this.#disk.machines.set(group, this);
    const saved = this.#disk.folders.get(group);
    this.state.applied = [...(saved?.applied ?? [])];
    return saved?.record;
  }

  apply(commands: readonly Command[]): readonly Uint8Array[] {
    this.#enter('changed');
    this.#disk.applying(commands, this.#group);
    this.commands += commands.length;
    return this.state.apply(commands);
  }

  query(): Uint8Array {
    return utf8Encode(this.state.texts.join());
  }

  async checkpoint(record: Uint8Array): Promise<void> {
    if (this.#isPinned) throw new Error('a checkpoint began before the snapshot was released');
    this.#enter('saving');
    try {
      await this.#disk.before('checkpoint', this.#group);
    } finally {
      this.phase = 'changed';
    }
    this.#save(record);
    await this.#disk.before('sync', this.#group);
    this.phase = 'saved';
  }

  snapshot(): PinnedSnapshot {
    this.#enter('saved', ['saved']);
    this.snapshots++;
    this.#isPinned = true;
    const pinned = this.state.snapshot();
    return { read: () => this.#read(pinned), release: () => void (this.#isPinned = false) };
  }

  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    this.#enter('changed');
    await this.#disk.before('restore', this.#group);
    await this.state.restore(chunks);
    this.#save(undefined);
  }

  async close(): Promise<void> {
    this.#enter('closed');
  }

  async *#read(pinned: PinnedSnapshot): AsyncGenerator<Uint8Array> {
    await this.#disk.before('read', this.#group);
    yield* pinned.read();
  }

  #save(record: Uint8Array | undefined): void {
    this.#disk.folders.set(this.#group, { applied: [...this.state.applied], record });
  }

  #enter(phase: DiskMachine['phase'], from: readonly DiskMachine['phase'][] = ['changed', 'saved']): void {
    if (!from.includes(this.phase)) throw new Error(`a machine that is ${this.phase} cannot become ${phase}`);
    this.phase = phase;
  }
}

/** Returns a function that gives each computer its own disk. */
export function machineDisks(): (computer: string | number) => MachineDisk {
  const disks: Record<string, MachineDisk> = {};
  return (computer) => (disks[computer] ??= new MachineDisk());
}
