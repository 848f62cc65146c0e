import type { RunAnswer } from './thread-messages.js';

/** Other tenants leave the thread of a large tenant that was called within this time (ms). */
const RESERVED_MS = 1_000;

interface IdleThread extends Pick<RunAnswer, 'room'> {
  /** When it became idle. */
  readonly since: number;
  /** The file of its last run. If the thread is reserved, it has that file open. */
  readonly lastPath: string | undefined;
}

/**
 * A tenant returns to the thread that has it open, unless that thread would have to close a busy large tenant, and
 * another need not.
 *
 * @param idle At least one
 * @param home The thread of the tenant's last run, if it is idle
 */
export function threadFor<Thread extends IdleThread>(
  path: string | undefined,
  idle: readonly Thread[],
  home: Thread | undefined,
  nowMs: number,
): Thread {
  if (home === undefined) return bestForNewTenant(idle);
  if (home.room !== 'reserved' || home.lastPath === path || nowMs - home.since > RESERVED_MS) return home;
  const other = bestForNewTenant(idle);
  return other.room === 'reserved' ? home : other;
}

/**
 * The thread that must close the least. Among full threads, the one that has been idle longest has the coldest tenants.
 */
function bestForNewTenant<Thread extends IdleThread>(idle: readonly Thread[]): Thread {
  const withRoom = (room: IdleThread['room']): Thread[] => idle.filter((thread) => thread.room === room);
  const coldest = (threads: Thread[]): Thread | undefined => threads.sort((one, other) => one.since - other.since)[0];
  return withRoom('free')[0] ?? coldest(withRoom('full')) ?? (coldest(withRoom('reserved')) as Thread);
}
