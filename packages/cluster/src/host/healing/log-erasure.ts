import { delay } from '@flotilla/runtime';
import type { LogEngine } from '@flotilla/storage';
import type { Group } from '../group/group.js';
import type { Snapshots } from '../snapshot/snapshots.js';

/** How often the machines are asked, and the pause after an erasure, which copies the whole live log (ms). */
const PAUSES = { lookMs: 5_000, afterMs: 30_000 };
/** A leader keeps the entries this long for a live follower that lacks them, which would then need a snapshot (ms). */
const FOLLOWERS_MS = 60_000;

/** Removes the entries that state machines name from this node's log and snapshots. Resolves when the node stops. */
export async function eraseLogs(snapshots: Snapshots, log: LogEngine): Promise<void> {
  const { runtime, signal, groups } = snapshots.context;
  const wantedSince = new WeakMap<Group, number>();
  const dropEntries = async (group: Group): Promise<(() => void) | undefined> => {
    const { erasable } = group.machine;
    const index = erasable?.eraseThrough ?? 0;
    if (erasable === undefined || index === 0 || group.state !== 'running') return undefined;
    const since = wantedSince.get(group) ?? runtime.now();
    wantedSince.set(group, since);
    if (!(await snapshots.taker.dropThrough(group, index, runtime.now() - since < FOLLOWERS_MS))) return undefined;
    wantedSince.delete(group);
    return () => erasable.erased(index);
  };
  const erase = async (): Promise<void> => {
    const reports = [];
    // A group that has failed now is tried again in the next round.
    for (const group of Array.from(groups.set.all())) reports.push(await dropEntries(group).catch(() => undefined));
    if (reports.every((report) => report === undefined)) return;
    await log.erase?.();
    for (const report of reports) report?.();
    await delay(runtime, PAUSES.afterMs, signal);
  };
  while (!signal.aborted) {
    await Promise.allSettled([delay(runtime, PAUSES.lookMs, signal)]);
    // After a failure, such as a full disk, the machines still want it.
    if (!signal.aborted) await Promise.allSettled([erase()]);
  }
}
