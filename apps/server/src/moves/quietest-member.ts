import { sum } from '@flotilla/bytes/internal';
import type { FlotillaClient } from '@flotilla/client';
import { notReady } from '@flotilla/errors/internal';
import { delay } from '@flotilla/runtime';
import { systemRuntime } from '@flotilla/runtime/system';
import { calledTenants, type TenantFigure } from '../top/tenant-figures.js';
import { takeSample, topFigures, type TopGroup } from '../top/top-figures.js';
import { newestReport } from './moves.js';

const MEASURED_MS = 1_000;
/** What a write or a read counts as, beside the time for which calls run. */
const REQUEST_MS = 0.2;
/** Loads are compared in steps of this many ms a second, so that noise decides nothing. */
const LOAD_STEP = 20;

/** What the members do. */
export interface Work {
  /** The ids of those that may lead another group. */
  readonly members: readonly number[];
  readonly groups: readonly Pick<
    TopGroup,
    'group' | 'leader' | 'voters' | 'vshardCount' | 'writesPerSecond' | 'readsPerSecond'
  >[];
  readonly tenants: readonly Pick<TenantFigure, 'group' | 'runMsPerSecond'>[];
}

/** Takes a second. */
export async function measureWork({ admin }: FlotillaClient): Promise<Work> {
  const before = await takeSample(admin);
  const [{ tenants }, members] = await Promise.all([
    calledTenants(admin, before.answers, MEASURED_MS),
    admin.members.list(),
    delay(systemRuntime, MEASURED_MS),
  ]);
  const now = await takeSample(admin);
  const { nodes, groups } = topFigures(before, now);
  const { cordons = [] } = newestReport(now.answers) ?? {};
  const mayLead = (id: number): boolean =>
    nodes.some((node) => node.id === id && node.state === 'ready') && !cordons.some(({ node }) => node === id);
  const able = members.filter(({ id, state, voter }) => state === 'active' && voter && mayLead(id));
  return { members: able.map(({ id }) => id), groups, tenants };
}

/**
 * The member that is to lead a vShard of a group: the one whose groups have the least load. Among equals, it is the one
 * that leads the fewest groups, and then one that needs no copy.
 *
 * @throws {FlotillaError} NotReady
 */
export function quietestMember({ members, groups, tenants }: Work, group: number): number {
  const own = groups.find((each) => each.group === group);
  const isAlone = own?.vshardCount === 1;
  const ranked = members
    .map((id) => {
      // The load of a vShard that is alone goes wherever it goes.
      const led = groups.filter((each) => each.leader === id && !(isAlone && each === own));
      const calls = tenants.filter((tenant) => led.some((each) => each.group === tenant.group));
      const requests = sum(led.map(({ writesPerSecond, readsPerSecond }) => writesPerSecond + readsPerSecond));
      const ms = REQUEST_MS * requests + sum(calls.map(({ runMsPerSecond }) => runMsPerSecond ?? 0));
      return { id, load: Math.floor(ms / LOAD_STEP), leads: led.length, copies: Number(!own?.voters.includes(id)) };
    })
    .sort((a, b) => a.load - b.load || a.leads - b.leads || a.copies - b.copies);
  const [quietest] = ranked;
  if (quietest === undefined) throw notReady('no member is ready to lead another group; see flotilla status');
  // A repeated command moves the vShard again only if that clearly pays.
  const present = isAlone ? ranked.find(({ id }) => id === own.leader) : undefined;
  return present !== undefined && present.load <= 2 * quietest.load + 1 ? present.id : quietest.id;
}
