import { invalidArgument } from '@flotilla/errors/internal';
import { nodesInState } from '@flotilla/routing/internal';
import type { WaitOptions } from '../../host/group-set/hosted-groups.js';
import type { ControlContext } from '../control/control-context.js';
import type { MemberCommand, MemberDecision } from '../control/member-requests.js';
import type { Step } from '../control/reconcile-loop.js';
import type { ClusterEventListener } from '../events/cluster-event.js';
import { isStalePlan, memberOf } from '../metadata/metadata-changes.js';
import type { MetadataState } from '../metadata/metadata-state.js';
import type { DecidingLeader } from './drain-changes.js';

/** The wall clock may be set while a cordon lasts, so it is read at least this often (ms). */
const CLOCK_CHECK_MS = 60_000;
/** The pause after a failed attempt to end a cordon (ms). */
const RETRY_MS = 1_000;

export type CordonCommand = MemberCommand & { readonly kind: 'cordon' | 'timed-cordon' | 'uncordon' };

/** The most of these servers that may be cordoned: a minority. */
export function cordonsMax(servers: number): number {
  return Math.floor((servers - 1) / 2);
}

/** The servers that count for the limit on cordons. One that is down and holds no replica does not. */
export function countedServers({ topology, routing }: MetadataState, isAlive: (node: number) => boolean): number[] {
  const voters = new Set([...routing.groups.values()].flatMap((placement) => placement.voters));
  return nodesInState(topology, 'active').flatMap(({ id, voter }) =>
    voter && (voters.has(id) || isAlive(id)) ? id : [],
  );
}

/**
 * Sets or lifts an operator's cordon, as the leader of group 0. It takes the place of the node's earlier one. Lifting
 * also ends the cordon of a slow node, until it is found slow again.
 *
 * @throws {FlotillaError} InvalidArgument for a node that cannot lead anyway, or if it would not be in a minority
 */
export async function decideCordon(
  command: CordonCommand,
  { runtime, metadata, peers }: DecidingLeader,
  wait: WaitOptions,
): Promise<MemberDecision> {
  const { node } = command;
  const reason = command.kind === 'uncordon' ? undefined : 'operator';
  const untilMs = command.kind === 'timed-cordon' ? Math.ceil(runtime.wallClock() + command.durationMs) : undefined;
  for (;;) {
    metadata.checkActing();
    const { state } = metadata;
    memberOf(state.topology, node);
    const isSet = state.cordons.get(node) === reason;
    if (isSet && state.cordonEnds.get(node) === untilMs) return { node: 0, index: state.index };
    if (!isSet && reason !== undefined) checkMinority(state, node, (id) => peers.isAlive(id));
    const topologyVersion = state.topology.version;
    try {
      return await metadata.proposeAsLeader(
        untilMs === undefined
          ? { kind: 'cordon', node, reason, topologyVersion }
          : { kind: 'timed-cordon', node, untilMs, topologyVersion },
        wait,
      );
    } catch (error) {
      if (!isStalePlan(error)) throw error;
    }
  }
}

/** Lifts each cordon whose time is over, while this node leads group 0. */
export function endCordons({ runtime, metadata }: Pick<ControlContext, 'runtime' | 'metadata'>): Step {
  return (pass) => {
    if (!metadata.acting) return;
    const { cordonEnds, topology } = metadata.state;
    for (const [node, untilMs] of cordonEnds) {
      const leftMs = untilMs - runtime.wallClock();
      const end = { kind: 'cordon', node, reason: undefined, topologyVersion: topology.version } as const;
      if (leftMs > 0) pass.runAt(pass.nowMs + Math.min(Math.ceil(leftMs), CLOCK_CHECK_MS));
      else pass.attempt(`end ${node}`, RETRY_MS, () => metadata.propose(end));
    }
  };
}

/** The cordons of slow nodes do not count: they give way to those of the operator. */
function checkMinority(state: MetadataState, node: number, isAlive: (node: number) => boolean): void {
  const { cordons } = state;
  const servers = countedServers(state, (id) => id === node || isAlive(id));
  if (!servers.includes(node))
    throw invalidArgument('node', `node ${node} is not an active server, and leads nothing anyway`);
  const others = servers.filter((id) => cordons.get(id) === 'operator');
  if (others.length < cordonsMax(servers.length)) return;
  const advice = others.length === 0 ? 'Use "flotilla transfer" instead' : `Uncordon node ${others.join(' or ')} first`;
  throw invalidArgument(
    'node',
    `only a minority of the servers can be cordoned, which is ${cordonsMax(servers.length)} of ${servers.length}. ${advice}`,
  );
}

/** Emits an event for each cordon that begins or ends. */
export function reportCordons(onEvent: ClusterEventListener): Step {
  return (pass) => {
    for (const change of pass.changes) {
      if (change.kind !== 'metadata') continue;
      const [now, before] = [change.state.cordons, change.previous.cordons];
      for (const [node, reason] of now)
        if (before.get(node) !== reason) onEvent({ name: 'member.cordoned', node, reason });
      for (const node of before.keys()) if (!now.has(node)) onEvent({ name: 'member.uncordoned', node });
    }
  };
}
