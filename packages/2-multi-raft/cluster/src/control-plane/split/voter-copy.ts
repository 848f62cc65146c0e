import { FlotillaError, notReady, toFlotillaError } from '@flotilla/errors/internal';
import { FILL } from '@flotilla/routing/internal';
import { delay, turn } from '@flotilla/runtime';
import { atMost } from '../../host/async/waits.js';
import type { GroupSpec } from '../../host/group-set/group-set.js';
import type { Group } from '../../host/group/group.js';
import type { DiskMachine } from '../../host/group/machine-checks.js';
import type { StepEnd } from '../../host/snapshot/background-pace.js';
import type { FirstSnapshot } from '../../host/snapshot/first-snapshots.js';
import type { SplittingMachine } from '../../host/split/group-splits.js';
import type { StateMachine } from '../../host/state-machine.js';
import type { PendingSplit } from '../metadata/metadata-state.js';
import { repairOf } from '../metadata/repair-changes.js';
import { type ChildCopy, type CopyTarget, type DiskForks, NO_STATE, type SplitContext } from './disk-forks.js';

/** The pause between two passes of a copy that has caught up (ms). */
const FOLLOW_MS = 20;
/** A copy has caught up once a pass takes less than this (ms). */
const SHORT_PASS_MS = 100;

/** Holds a folder until the child's own machine opens it. */
const NO_MACHINE = {
  apply: () => [],
  open: () => Promise.resolve(undefined),
  close: () => Promise.resolve(),
} as Partial<DiskMachine> as DiskMachine;

/**
 * This node's copy for one child, from its first byte until the child is open. It lies in the child's own folder, which
 * is marked as leaving. So a start removes it, unless the catalog lists the child by then.
 */
export class VoterCopy implements CopyTarget {
  readonly split: PendingSplit;
  /** When it was last asked for. */
  askedAtMs: number;
  /** Whether it has caught up once. */
  isReady = false;
  /** Whether the fork has come. */
  isFounding = false;
  /** Why it has ended without a child. */
  failure: FlotillaError | undefined;
  /** The disk space that it needs; 0 until that is known. */
  totalBytes = 0;
  readonly #context: SplitContext;
  readonly #parent: Group;
  readonly #copy: ChildCopy;
  readonly #following: Promise<void>;
  readonly #forked = new AbortController();
  #endStep: StepEnd | undefined;
  #isFirstPass = true;
  /** Whether it has begun to open the folder, whose path is known only afterwards. */
  #hasFolder = false;
  #folder: string | undefined;
  #isListed = false;

  /** @param earlier Resolves when an earlier copy has left the folder */
  constructor(context: SplitContext, parent: Group, forks: DiskForks, split: PendingSplit, earlier: Promise<unknown>) {
    this.split = split;
    this.askedAtMs = context.runtime.now();
    this.#context = context;
    this.#parent = parent;
    this.#checkHeld();
    this.#copy = forks.copy(split, this);
    this.#following = earlier
      .then(() => this.#follow(forks))
      .catch((error: unknown) => void (this.failure ??= toFlotillaError(error)));
  }

  get copiedBytes(): number {
    return this.#copy.copiedBytes;
  }

  async #follow(forks: DiskForks): Promise<void> {
    await this.#checkSpace(forks.bytesToCopy(this.split));
    const { runtime } = this.#context;
    let lastMs = Infinity;
    do {
      const begunAtMs = runtime.now();
      await this.#copy.catchUp();
      // Calls will wait for one more pass. Under a load that the copy cannot outrun, passes get no shorter.
      const passMs = runtime.now() - begunAtMs;
      this.isReady ||= passMs < SHORT_PASS_MS || passMs > lastMs;
      [lastMs, this.#isFirstPass] = [passMs, false];
      await Promise.allSettled([delay(runtime, FOLLOW_MS, this.#forked.signal)]);
      this.#check();
    } while (!this.isFounding);
  }

  async #checkSpace(knownBytes: number | undefined): Promise<void> {
    const { firstSnapshots, groups } = this.#context;
    // A disk that cannot be measured says so when it is full.
    const usage = await firstSnapshots.disk
      .requireFolders()
      .usage?.()
      .catch(() => undefined);
    this.totalBytes = knownBytes ?? usage?.groupBytes.get(this.#parent.id) ?? 0;
    // After the fork, calls wait for the copy, so it may use any space.
    if (usage === undefined || this.isFounding || this.totalBytes <= FILL.required * usage.freeBytes) return;
    const message =
      `group ${this.#parent.id} cannot be split: node ${groups.nodeId} needs ${this.totalBytes} bytes for a copy, and its ` +
      `disk has ${usage.freeBytes} free beside its reserve. Add servers or disk space`;
    throw new FlotillaError('StorageFull', { message, details: {} });
  }

  /** Completes the copy, and opens the child. */
  async found(spec: GroupSpec, first: FirstSnapshot): Promise<void> {
    const { replicas, firstSnapshots } = this.#context;
    this.isFounding = true;
    this.#forked.abort();
    await this.#following;
    this.#check();
    await this.#copy.finish(first.state.read());
    await replicas.found(spec, first, {
      write: async () => {
        this.#check();
        await firstSnapshots.disk.checkpointAt(spec.group, first.mark);
        return undefined;
      },
      open: () => {
        this.#isListed = true;
        return firstSnapshots.open(spec, undefined);
      },
      fill: () => Promise.resolve(),
    });
  }

  /** Ends the copy, and removes its folder unless that has become a replica's. Never rejects. */
  async end(): Promise<void> {
    this.failure ??= notReady('the copy for the split was given up');
    this.#forked.abort();
    // A call of an engine may hang, and later copies wait for this end.
    await atMost(this.#context.runtime, () => this.#following);
    // The next start removes a folder that stays.
    if (this.#hasFolder && !this.#isListed && !this.#isTaken)
      await Promise.allSettled([this.#context.firstSnapshots.disk.remove(this.split.child)]);
    this.#copy[Symbol.dispose]();
  }

  /** Whether something else uses the folder. Another split may have got the id that this one had expected. */
  get #isTaken(): boolean {
    const [{ groups, replicas, view }, { child }] = [this.#context, this.split];
    const isHeld = groups.hasGroup(child) || replicas.held().some(({ group }) => group === child);
    return isHeld || repairOf(view.state, child)?.node === groups.nodeId;
  }

  #check(): void {
    const { groups, stopping } = this.#context;
    stopping.throwIfAborted();
    if (this.failure !== undefined) throw this.failure;
    if (this.#isTaken) throw notReady(`group ${this.split.child} has a replica on this node`);
    if (groups.set.get(this.#parent.id) !== this.#parent || this.#parent.state !== 'running')
      throw notReady(`the replica of group ${this.#parent.id} has stopped during its split`);
  }

  /** After the release, a snapshot from a peer may have brought a state without the leaving data. */
  #checkHeld(): void {
    const [{ splits, heldFork }, { child }] = [this.#parent.machine as SplittingMachine, this.split];
    if (splits.hasChild(child) && heldFork?.child !== child)
      throw notReady(`group ${this.#parent.id} no longer holds the data of group ${child}`);
  }

  async emptyFolder(): Promise<string> {
    return await this.#openIn({ ...NO_MACHINE });
  }

  async open(): Promise<StateMachine> {
    this.#check();
    const machine = this.#context.groups.newStateMachine(this.split.child);
    await this.#openIn(machine as DiskMachine);
    return machine;
  }

  async #openIn(machine: DiskMachine): Promise<string> {
    const [{ disk }, { child }, known] = [this.#context.firstSnapshots, this.split, this.#folder];
    this.#check();
    this.#hasFolder = true;
    const { folder } = await (known === undefined
      ? disk.openEmpty(child, machine, true)
      : disk.open(child, machine, known));
    this.#folder = folder;
    this.#check();
    return folder;
  }

  async checkpoint(): Promise<void> {
    this.#check();
    await this.#context.firstSnapshots.disk.checkpointAt(this.split.child, NO_STATE);
  }

  async afterCheckpointOfParent(use: () => Promise<void>): Promise<void> {
    this.#check();
    const checkedUse = async (): Promise<void> => {
      this.#checkHeld();
      await use();
    };
    await this.#context.firstSnapshots.disk.checkpoint(this.#parent, checkedUse);
  }

  /** Only the first pass leaves most of the time to calls. The later ones must keep up with them. */
  async pause(): Promise<void> {
    const { runtime, firstSnapshots } = this.#context;
    await (this.#endStep?.() ?? turn(runtime));
    this.#endStep = this.#isFirstPass && !this.isFounding ? firstSnapshots.pace.begin() : undefined;
    this.#check();
  }
}
