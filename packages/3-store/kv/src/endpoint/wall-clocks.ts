import { servicesOf, WALL_CLOCK } from '@flotilla/cluster/internal';
import type { ClockReadings } from '../expiry/key-clock.js';
import type { EndpointContext } from './endpoint-context.js';
import type { RunningTime } from './running-time.js';

/** Readings are discarded if this node was paused for longer while it collected them, in ms. */
const PAUSE_MS_MAX = 1_000;

/** Times are the running time of the node that asked. */
interface Answer {
  readonly wallClockMs: number;
  readonly receivedAt: number;
}

/**
 * Reads the wall clocks of a group's replicas.
 *
 * @param patienceMs - After this long, the answers of a majority of the voters are enough
 * @param done - Called once, and at once if there is no other replica. Undefined: try again
 */
export function readWallClocks(
  { node, runtime, time }: Pick<EndpointContext, 'node' | 'runtime'> & { readonly time: Pick<RunningTime, 'now'> },
  group: number,
  patienceMs: number,
  done: (readings: ClockReadings | undefined) => void,
): void {
  const peers = servicesOf(node)?.peers;
  const status = peers === undefined ? undefined : node.groupStatus(group);
  const voters = status?.confState.voters ?? [node.nodeId];
  const replicas = status === undefined ? [] : [...status.members, ...status.learners];
  const pending = new Set(replicas.filter((id) => id !== node.nodeId && peers?.isReachable(id) === true));
  const answers = new Map<number, Answer>();
  const sentAt = time.now();
  const skew = runtime.wallClock() - sentAt;
  let state: 'patient' | 'impatient' | 'done' = 'patient';

  const readings = (): ClockReadings | undefined => {
    const [now, ownMs] = [time.now(), runtime.wallClock()];
    const pausedMs = Math.max(0, ownMs - now - skew);
    if (pausedMs > PAUSE_MS_MAX) return undefined;
    const clocks = new Map([[node.nodeId, { lowMs: ownMs, highMs: ownMs + 1 }]]);
    for (const [id, { wallClockMs, receivedAt }] of answers) {
      clocks.set(id, { lowMs: wallClockMs + now - receivedAt, highMs: wallClockMs + 1 + now - sentAt + pausedMs });
    }
    return { now, voters, clocks };
  };
  const check = (): void => {
    const hasMajority = voters.filter((id) => id === node.nodeId || answers.has(id)).length > voters.length / 2;
    if (state === 'done' || (pending.size > 0 && (state === 'patient' || !hasMajority))) return;
    state = 'done';
    timer.cancel();
    done(hasMajority ? readings() : undefined);
  };
  const timer = runtime.setTimer(patienceMs, () => {
    state = 'impatient';
    check();
  });
  for (const id of pending) {
    const ended = (wallClockMs?: number): void => {
      if (wallClockMs !== undefined) answers.set(id, { wallClockMs, receivedAt: time.now() });
      pending.delete(id);
      check();
    };
    peers?.call(id, WALL_CLOCK, undefined, { group }).then(ended, () => ended());
  }
  check();
}
