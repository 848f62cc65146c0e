import { list, nothing, struct, varint } from '@flotilla/bytes/internal';
import { type MemberServices, peersOf, RequestId, type RequestKind, servicesOf } from '@flotilla/cluster/internal';
import type { Deploys } from '../deploys/deploys.js';
import type { Rollout } from '../deploys/rollout.js';
import type { TenantReplica } from '../replica/tenant-replica.js';
import { leads, type TenantMember } from '../tenant-member.js';
import type { TenantRunner } from './runner.js';
import type { TenantQueues } from './tenant-queues.js';
import type { FreeSpace } from './free-space.js';

interface Database {
  readonly runner: TenantRunner;
  readonly queues: TenantQueues;
  readonly deploys: Deploys;
}

interface Declined {
  readonly member: number;
  readonly groups: readonly number[];
}

const DECLINE: RequestKind<Declined, undefined> = {
  id: RequestId.TenantDecline,
  name: 'decline to lead groups of tenants',
  question: struct<Declined>({ member: varint, groups: list(varint) }),
  answer: nothing,
};

/** A leader whose run has taken this long keeps its group, unless it must give it up (ms). */
const LONG_RUN_MS = 1_000;
/** A member declines again each second. The others believe it for this long (ms). */
const DECLINED_MS = 5_000;

/**
 * Keeps groups on the leaders that can serve them. A member cannot if its disk has no space for a WAL, if it has lost
 * all its threads, or if its release is on trial, refused, withdrawn, or held to other groups.
 */
export class LeaderFitness {
  readonly #member: TenantMember;
  readonly #databases: readonly Database[];
  readonly #space: FreeSpace;
  readonly #rollout: Rollout;
  readonly #declined = new Map<number, Declined & { readonly until: number }>();
  /** Since when this member declines each group. */
  #unfitSince: ReadonlyMap<number, number> = new Map();

  constructor(
    member: TenantMember,
    { space, rollout }: { readonly space: FreeSpace; readonly rollout: Rollout },
    databases: readonly Database[],
  ) {
    this.#rollout = rollout;
    this.#member = member;
    this.#databases = databases;
    this.#space = space;
    (servicesOf(member.node) as MemberServices).serveRequests(DECLINE, async (declined) => {
      this.#declined.set(declined.member, { ...declined, until: member.runtime.now() + DECLINED_MS });
      this.#noteUnfitLeaders();
      return undefined;
    });
  }

  /** Call it once a second. */
  check(): void {
    const { runtime, replicas } = this.#member;
    const now = runtime.now();
    const long = this.#databases.flatMap(({ queues }) => queues.runningSince(now - LONG_RUN_MS));
    const all = replicas.all();
    for (const replica of all) replica.hasLongRun = long.some(({ group }) => group === replica.group);
    this.#noteUnfitLeaders();
    const isBarred = ({ group }: { readonly group: number }): boolean => !this.#rollout.mayRun(group);
    const unfit = this.#space.isExhausted || this.#databases.some(cannotRun) ? all : all.filter(isBarred);
    this.#unfitSince = new Map(unfit.map(({ group }) => [group, this.#unfitSince.get(group) ?? now]));
    // Later runs are not waited for, since they may overlap without end. The next leader repeats them.
    const awaited = long.filter((run) => !isBarred(run) && run.since < (this.#unfitSince.get(run.group) ?? -Infinity));
    if (unfit.length > 0) this.#decline(unfit, new Set(awaited.map(({ group }) => group)));
  }

  #noteUnfitLeaders(): void {
    const { runtime, replicas } = this.#member;
    for (const [member, { until }] of this.#declined) if (until <= runtime.now()) this.#declined.delete(member);
    for (const replica of replicas.all()) {
      const older = this.#databases.flatMap(({ deploys }) => deploys.olderMembersFor(replica.group));
      replica.unfitLeaders = [...older, ...this.#decliners(replica.group)];
      replica.barredLeaders = this.#barredFrom(replica.group);
    }
  }

  /** Of a release that only adds a database, this member knows nothing but that its members decline. */
  #barredFrom(group: number): number[] {
    if (!this.#rollout.isInForce) return [];
    const [others, decliners] = [peersOf(this.#member.node)?.all() ?? [], this.#decliners(group)];
    return others.flatMap(({ id }) => (decliners.includes(id) || !this.#rollout.mayRun(group, id) ? [id] : []));
  }

  #decliners(group: number): number[] {
    return [...this.#declined.values()].flatMap(({ member, groups }) => (groups.includes(group) ? member : []));
  }

  /** What fails is repeated by the next check. */
  #decline(unfit: readonly TenantReplica[], busy: ReadonlySet<number>): void {
    const { node, runtime } = this.#member;
    const peers = peersOf(node);
    if (peers === undefined) return;
    const declined = { member: node.nodeId, groups: unfit.map(({ group }) => group) };
    for (const other of peers.connected())
      void Promise.allSettled([peers.call(other, DECLINE, declined, { timeoutMs: DECLINED_MS })]);
    for (const { group } of unfit) {
      if (busy.has(group) || !leads(node, group)) continue;
      const { members } = node.groupStatus(group);
      const fit = members.filter(
        (id) =>
          id !== node.nodeId &&
          peers.isReachable(id) &&
          !this.#decliners(group).includes(id) &&
          this.#rollout.mayRun(group, id),
      );
      const next = fit[Math.floor(runtime.random() * fit.length)];
      if (next !== undefined) void Promise.allSettled([node.transfer(group, next)]);
    }
  }
}

function cannotRun({ runner, deploys: { state } }: Database): boolean {
  return runner.isDead === true || state.kind === 'trying' || state.kind === 'refused';
}
