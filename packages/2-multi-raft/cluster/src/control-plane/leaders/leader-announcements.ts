import type { ControlContext } from '../control/control-context.js';
import { LEADER_ANNOUNCEMENT, type LeaderAnnouncement } from '../control/member-requests.js';
import type { Step } from '../control/reconcile-loop.js';

/** Election timeouts after which leaders announce themselves again. */
const REPEAT_ELECTIONS = 120;

/**
 * Leaders announce their groups to all peers after an election, and to each peer that connects. They also repeat it
 * periodically: a peer can lose a hint, and would not move or rebalance a group without a known leader.
 */
export function announceLeaders({ config, groups, peers }: ControlContext): Step {
  const repeatMs = REPEAT_ELECTIONS * config.electionTimeoutMs;
  let nextRepeatMs: number | undefined;

  function announce(nodes: Iterable<number>, led: readonly LeaderAnnouncement[]): void {
    if (led.length === 0) return;
    const announcements = led.map(({ group, term }) => ({ group, term }));
    // The next repetition makes up for a failure.
    for (const node of nodes) peers.call(node, LEADER_ANNOUNCEMENT, announcements).catch(() => undefined);
  }

  return (pass) => {
    const won = pass.changes.filter((change) => change.kind === 'elected');
    announce(peers.connected(), won);
    const uninformed = new Set(pass.changes.flatMap((change) => (change.kind === 'peer-connected' ? change.node : [])));
    nextRepeatMs ??= pass.nowMs + repeatMs;
    if (pass.nowMs >= nextRepeatMs) {
      nextRepeatMs = pass.nowMs + repeatMs;
      for (const node of peers.connected()) uninformed.add(node);
    }
    pass.runAt(nextRepeatMs);
    if (uninformed.size > 0) announce(uninformed, groups.led());
  };
}
