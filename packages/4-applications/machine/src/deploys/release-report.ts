// What operators see of a member's release.
import { peersOf, type ReadinessCheck } from '@flotilla/cluster/internal';
import { shown } from '@flotilla/errors/internal';
import type { DeploysReport } from '@flotilla/kv/internal/endpoint';
import { DEFAULT_MACHINE, shownReleaseId } from '@flotilla/protocol/internal';
import { leads } from '../leader/leadership.js';
import type { DeployMember } from './deploy-member.js';
import type { Deploys } from './deploys.js';
import type { MemberDeploys } from './member-deploys.js';
import type { ReleaseState } from './release-check.js';

const STANDING_DETAILS = {
  stable: 'its release fits the cluster',
  held: 'its release is held to the groups of the canary, until flotilla release promote',
  withdrawn: 'its release is withdrawn. Start it with another release, or run flotilla release reinstate',
};

/** @param groups Those of which this member has a replica @param machine Undefined if the program lacks it */
export function reportOfDeploys(
  { member, byMachine }: MemberDeploys,
  groups: readonly number[],
  machine: string | undefined,
): DeploysReport {
  const deploys = machine === undefined ? undefined : byMachine.get(machine);
  return {
    ...(deploys && { release: releaseOf(deploys, member) }),
    ...(member.rollout.record.version > 0 && { rollout: rolloutOf(member, groups) }),
  };
}

function rolloutOf({ rollout, node }: DeployMember, groups: readonly number[]): NonNullable<DeploysReport['rollout']> {
  const { version, withdrawn } = rollout.record;
  const canRun = (group: number, id: number): boolean =>
    rollout.mayRun(group, id) && (id === node.nodeId || peersOf(node)?.isAlive(id) === true);
  const blockedGroups = groups.filter(
    (group) => leads(node, group) && !node.groupStatus(group).members.some((id) => canRun(group, id)),
  );
  const canaryGroups = [...new Set(node.routing().vshards)]
    .filter((group) => rollout.isCanary(group))
    .sort((a, b) => a - b);
  return { version, withdrawn, canaryGroups, blockedGroups };
}

function releaseOf(deploys: Deploys, { rollout }: DeployMember): NonNullable<DeploysReport['release']> {
  const [{ state, own, mixed, sameBuildIds, canary }, standing] = [deploys, rollout.standingOf()];
  return {
    state: state.kind === 'trying' ? 'checking' : state.kind,
    migrations: own.migrations.map(({ name, id }) => name || id),
    id: shownReleaseId(own.id),
    ...(own.name !== undefined && { name: own.name }),
    ...(state.kind === 'refused' && { reason: state.error.message }),
    ...(standing !== 'stable' && { standing }),
    ...canary.counts,
    ...(mixed && { mixed }),
    ...(sameBuildIds.length > 0 && { sameBuild: sameBuildIds.map(shownReleaseId) }),
  };
}

export function readinessOf(all: MemberDeploys | undefined): ReadinessCheck {
  const name = 'release';
  if (all === undefined) return { name, ok: false, detail: detailOf({ kind: 'checking' }) };
  const waiting = [...all.byMachine].find(([, { announcedState }]) => announcedState.kind !== 'accepted');
  const standing = all.member.rollout.standingOf();
  if (waiting === undefined) return { name, ok: standing === 'stable', detail: STANDING_DETAILS[standing] };
  const [machine, { announcedState }] = waiting;
  const detail = (machine === DEFAULT_MACHINE ? '' : `${shown(machine)}: `) + detailOf(announcedState);
  return { name, ok: false, detail };
}

function detailOf(state: ReleaseState): string {
  if (state.kind === 'refused') return state.error.message;
  const doing =
    state.kind === 'trying'
      ? 'trying its new migrations on copies of tenants'
      : 'comparing its release with those of the cluster';
  return state.kind === 'accepted' || state.obstacle === undefined ? doing : `${doing}: ${state.obstacle}`;
}
