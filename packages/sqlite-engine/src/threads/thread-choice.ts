import type { RunAnswer } from './thread-messages.js';

interface IdleThread extends Pick<RunAnswer, 'room'> {
  /** When it became idle. */
  readonly since: number;
}

/**
 * The thread that must close the least for a tenant that is not open. Among full threads, the one that has been idle
 * longest has the coldest tenants.
 *
 * @param idle At least one
 */
export function bestForNewTenant<Thread extends IdleThread>(idle: readonly Thread[]): Thread {
  const withRoom = (room: IdleThread['room']): Thread[] => idle.filter((thread) => thread.room === room);
  const coldest = (threads: Thread[]): Thread | undefined => threads.sort((one, other) => one.since - other.since)[0];
  return withRoom('free')[0] ?? coldest(withRoom('full')) ?? (coldest(withRoom('reserved')) as Thread);
}
