import { notReady, overloaded } from '@flotilla/errors/internal';
import { childrenOf } from '@flotilla/routing/internal';
import { delay } from '@flotilla/runtime';
import type { GroupSpec } from '../../host/group-set/group-set.js';
import type { Group } from '../../host/group/group.js';
import type { FirstSnapshot } from '../../host/snapshot/first-snapshots.js';
import type { SplittingMachine } from '../../host/split/group-splits.js';
import type { Pass } from '../control/reconcile-loop.js';
import type { PendingSplit } from '../metadata/metadata-state.js';
import { type CopyRequests, type CopyState, POLL_MS, type WantedCopy } from './copy-requests.js';
import {
  copiesBeforeSplit,
  type DiskForks,
  diskForksOf,
  type CopyReport,
  type DiskSteps,
  type SplitContext,
  type SplitFailure,
} from './disk-forks.js';
import { LeftoverDeletion } from './leftover-deletion.js';
import { UNBEGUN_COPIES } from './split-preparation.js';
import { VoterCopy } from './voter-copy.js';

/** A copy for a split that has not begun is removed this long after the last question (ms). */
const UNASKED_MS = 15_000;
/** How long a leader waits for the voters beyond its majority, and for large changes (ms). */
const STRAGGLERS_MS = 10_000;
/** The pause between two looks for copies to give up and for data to delete (ms). */
const UPKEEP_MS = 1_000;

/**
 * The steps that a split needs if the data is on disk.
 *
 * 1. Before the split begins, each voter copies the leaving data into the child's folder, and follows its changes.
 * 2. The leader proposes `fork` once a majority has such a copy. After a restart, a voter makes it anew.
 * 3. Each voter adds the last changes and the held fork, and writes the child's first checkpoint.
 * 4. The leader proposes `release` once the running voters have the held fork.
 * 5. Each replica deletes its frozen data by itself. Nothing reads that any more, so they need not agree on when.
 */
export class DiskSplits implements DiskSteps {
  readonly #context: SplitContext;
  readonly #requests: CopyRequests;
  readonly #deletion: LeftoverDeletion;
  /** By child. */
  readonly #copies = new Map<number, VoterCopy>();
  /** Resolves when all copies that were given up have left their folders. */
  #removed: Promise<unknown> = Promise.resolve();

  constructor(context: SplitContext, requests: CopyRequests) {
    this.#requests = requests;
    this.#deletion = new LeftoverDeletion(context);
    this.#context = context;
  }

  async copy({ isWanted, ...split }: WantedCopy): Promise<CopyState> {
    const { groups, runtime, view } = this.#context;
    const known = this.#copies.get(split.child);
    const isOwn = known !== undefined && isSameSplit(known.split, split);
    if (groups.hasGroup(split.child) || (isOwn && known.isFounding)) return 'founded';
    if (!isWanted) {
      if (isOwn && !this.#isBegun(split)) this.#end(known);
      return 'copying';
    }
    if (view.state.routing.groups.has(split.child) && !this.#isBegun(split))
      throw notReady(`group ${split.child} exists already`);
    const copy = this.#copyFor(split);
    copy.askedAtMs = runtime.now();
    if (copy.failure === undefined) return copy.isReady ? 'ready' : 'copying';
    this.#end(copy);
    throw copy.failure;
  }

  #copyFor(split: PendingSplit): VoterCopy {
    const { groups } = this.#context;
    const known = this.#copies.get(split.child);
    if (known !== undefined && isSameSplit(known.split, split)) return known;
    if (known !== undefined && this.#isWanted(known) && !this.#isBegun(split))
      throw overloaded(UNBEGUN_COPIES, 1, {
        message: `group ${known.split.parent} is being copied for a split. Wait for its end`,
      });
    if (known !== undefined) this.#end(known);
    const parent = groups.set.get(split.parent);
    const forks = diskForksOf(parent?.machine);
    if (parent?.state !== 'running' || parent.delivery.isInstalling || forks === undefined)
      throw notReady(`the replica of group ${split.parent} on node ${groups.nodeId} does not run`);
    const copy = new VoterCopy(this.#context, parent, forks, split, this.#removed);
    this.#copies.set(split.child, copy);
    void this.#watch(copy);
    return copy;
  }

  /** Ends a copy that nobody wants any more. Never rejects. */
  async #watch(copy: VoterCopy): Promise<void> {
    const { runtime, stopping } = this.#context;
    while (!stopping.aborted && this.#copies.get(copy.split.child) === copy && this.#isWanted(copy))
      await Promise.allSettled([delay(runtime, UPKEEP_MS, stopping)]);
    this.#end(copy);
  }

  #isWanted({ split, isFounding, askedAtMs }: VoterCopy): boolean {
    const { view, runtime, groups } = this.#context;
    if (isFounding) return true;
    if (groups.hasGroup(split.child)) return false;
    if (view.state.routing.groups.has(split.child)) return this.#isBegun(split);
    return runtime.now() < askedAtMs + UNASKED_MS;
  }

  #isBegun(split: PendingSplit): boolean {
    return this.#context.view.state.splits.some((each) => each.child === split.child && isSameSplit(each, split));
  }

  #end(copy: VoterCopy): void {
    if (this.#copies.get(copy.split.child) !== copy) return;
    this.#copies.delete(copy.split.child);
    this.#removed = Promise.all([this.#removed, copy.end()]).then(() => undefined);
  }

  copyReports(): CopyReport[] {
    return [...this.#copies.values()].flatMap(({ split, failure, isFounding, isReady, copiedBytes, totalBytes }) => {
      const step = isFounding ? 'founding' : isReady ? 'ready' : 'copying';
      return failure === undefined ? [{ group: split.parent, child: split.child, step, copiedBytes, totalBytes }] : [];
    });
  }

  failedDeletions(): SplitFailure[] {
    return this.#deletion.failures();
  }

  hasCopy(child: number): boolean {
    const copy = this.#copies.get(child);
    return copy !== undefined && copy.failure === undefined && this.#isBegun(copy.split);
  }

  async untilCopied(split: PendingSplit): Promise<void> {
    const { runtime } = this.#context;
    let patientUntilMs = Infinity;
    await this.#whileLeading(split, async (forks) => {
      const poll = await this.#requests.poll(split);
      if (!poll.hasCopiedMajority && poll.errors[0] !== undefined) throw poll.errors[0];
      if (!poll.hasCopiedMajority) return false;
      patientUntilMs = Math.min(patientUntilMs, runtime.now() + STRAGGLERS_MS);
      return runtime.now() > patientUntilMs || (!poll.states.includes('copying') && !forks.isBusy(split));
    });
  }

  async untilFounded(split: PendingSplit): Promise<void> {
    const { runtime } = this.#context;
    const untilMs = runtime.now() + STRAGGLERS_MS;
    await this.#whileLeading(split, async () => {
      const { states } = await this.#requests.poll(split);
      return runtime.now() > untilMs || states.every((state) => state === 'founded');
    });
  }

  /** Repeats a check until it passes, unless the split needs no copies. */
  async #whileLeading(
    { parent, vshards }: PendingSplit,
    isDone: (forks: DiskForks) => Promise<boolean>,
  ): Promise<void> {
    const { groups, view, runtime, stopping } = this.#context;
    for (; ; await delay(runtime, POLL_MS, stopping)) {
      const group = groups.set.get(parent);
      if (group?.isLeader !== true) throw notReady(`this node no longer leads group ${parent}`);
      if (vshards.length === 0 || !copiesBeforeSplit(group.machine, view.state)) return;
      if (await isDone(diskForksOf(group.machine) as DiskForks)) return;
    }
  }

  async found(spec: GroupSpec, first: FirstSnapshot): Promise<void> {
    const { replicas, firstSnapshots, view, groups } = this.#context;
    // An earlier attempt has failed after the checkpoint.
    if (replicas.held().some(({ group }) => group === spec.group)) {
      const open = async (): Promise<void> => {
        if (!groups.hasGroup(spec.group)) await firstSnapshots.open(spec, undefined);
      };
      return await replicas.found(spec, first, { fill: open, open, write: () => Promise.resolve(undefined) });
    }
    const split = view.state.splits.find(({ child }) => child === spec.group);
    if (split === undefined) return;
    const earlier = this.#copies.get(split.child);
    if (earlier?.failure !== undefined) this.#end(earlier);
    const copy = this.#copyFor(split);
    await copy.found(spec, first).finally(() => this.#end(copy));
  }

  reconcile(pass: Pass): void {
    const { groups, view } = this.#context;
    for (const group of groups.set.all()) {
      const forks = diskForksOf(group.machine);
      if (forks === undefined || childrenOf(view.state.routing, group.id).length === 0) continue;
      // A snapshot may bring leftovers at any time.
      pass.runAt(pass.nowMs + UPKEEP_MS);
      if (this.#mayDelete(group) && this.#deletion.isDue(group) && forks.hasLeftovers)
        pass.start(`delete ${group.id}`, () => this.#deletion.run(group, forks));
    }
  }

  #mayDelete({ id, state, machine, delivery }: Group): boolean {
    const isCopied = [...this.#copies.values()].some(({ split, isFounding }) => split.parent === id && isFounding);
    const isHeld = (machine as SplittingMachine).heldFork !== undefined;
    return state === 'running' && !delivery.isInstalling && !isHeld && !isCopied;
  }
}

function isSame(one: readonly number[], other: readonly number[]): boolean {
  return one.length === other.length && one.every((vshard, at) => vshard === other[at]);
}

function isSameSplit(one: PendingSplit, other: PendingSplit): boolean {
  return one.parent === other.parent && isSame(one.vshards, other.vshards);
}
