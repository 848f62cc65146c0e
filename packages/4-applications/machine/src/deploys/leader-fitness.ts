import { list, nothing, struct, varint } from '@flotilla/bytes/internal';
import { type MemberServices, peersOf, RequestId, type RequestKind, servicesOf } from '@flotilla/cluster/internal';
import type { KvGroups } from '@flotilla/kv';
import { leads } from '../leader/leadership.js';
import type { DeployMember } from './deploy-member.js';
import type { Deploys } from './deploys.js';

/** What keeps a member with tenants from leading, or makes it keep a group for now. */
export interface FileFitness {
  /** True if its disk has no space for a WAL, or if it has lost all its threads. */
  readonly cannotRun: boolean;
  /** The runs of SQL that have taken long. `since` is by the monotonic clock. */
  longRuns(): readonly { readonly group: number; readonly since: number }[];
}

interface Declined {
  readonly member: number;
  readonly groups: readonly number[];
}

const DECLINE: RequestKind<Declined, undefined> = /* @__PURE__ */ (() => ({
  id: RequestId.TenantDecline,
  name: 'decline to lead groups',
  question: struct<Declined>({ member: varint, groups: list(varint) }),
  answer: nothing,
}))();

/** A member declines again each second. The others believe it for this long (ms). */
const DECLINED_MS = 5_000;

/**
 * Keeps groups on the leaders that can serve them. A member cannot if its release is on trial, refused, withdrawn, or
 * held to other groups, or if its tenants cannot run.
 */
export class LeaderFitness {
  /** Set once the member keeps files. */
  files: FileFitness | undefined;
  readonly #member: DeployMember;
  readonly #groups: KvGroups;
  readonly #machines: readonly Deploys[];
  readonly #declined = new Map<number, Declined & { readonly until: number }>();
  /** Since when this member declines each group. */
  #unfitSince: ReadonlyMap<number, number> = new Map();
  #barred: ReadonlyMap<number, readonly number[]> = new Map();

  constructor(member: DeployMember, groups: KvGroups, machines: readonly Deploys[]) {
    this.#member = member;
    this.#groups = groups;
    this.#machines = machines;
    (servicesOf(member.node) as MemberServices).serveRequests(DECLINE, async (declined) => {
      this.#declined.set(declined.member, { ...declined, until: member.runtime.now() + DECLINED_MS });
      this.#noteUnfitLeaders();
      return undefined;
    });
  }

  /** False if the release of that member is withdrawn, or held to other groups. */
  mayLead(group: number, member: number): boolean {
    return this.#barred.get(group)?.includes(member) !== true;
  }

  /** Call it once a second. */
  check(): void {
    const { runtime, rollout } = this.#member;
    const [now, all, long] = [runtime.now(), this.#groups.groups(), this.files?.longRuns() ?? []];
    this.#noteUnfitLeaders();
    const isBarred = (group: number): boolean => !rollout.mayRun(group);
    const unfit = this.files?.cannotRun === true || this.#machines.some(cannotRun) ? all : all.filter(isBarred);
    this.#unfitSince = new Map(unfit.map((group) => [group, this.#unfitSince.get(group) ?? now]));
    // Later runs are not waited for, since they may overlap without end. The next leader repeats them.
    const awaited = long.filter(
      ({ group, since }) => !isBarred(group) && since < (this.#unfitSince.get(group) ?? -Infinity),
    );
    if (unfit.length > 0) this.#decline(unfit, new Set(awaited.map(({ group }) => group)));
  }

  #noteUnfitLeaders(): void {
    const { node, runtime } = this.#member;
    const services = servicesOf(node) as MemberServices;
    for (const [member, { until }] of this.#declined) if (until <= runtime.now()) this.#declined.delete(member);
    this.#barred = new Map(this.#groups.groups().map((group) => [group, this.#barredFrom(group)]));
    for (const [group, barredLeaders] of this.#barred) {
      const older = this.#machines.flatMap((deploys) => deploys.olderMembersFor(group));
      services.noteUnfitLeaders(group, { unfitLeaders: [...older, ...this.#decliners(group)], barredLeaders });
    }
  }

  /** Of a release that only adds a machine, this member knows nothing but that its members decline. */
  #barredFrom(group: number): number[] {
    if (!this.#member.rollout.isInForce) return [];
    const [others, decliners] = [peersOf(this.#member.node)?.all() ?? [], this.#decliners(group)];
    return others.flatMap(({ id }) => (decliners.includes(id) || !this.#member.rollout.mayRun(group, id) ? [id] : []));
  }

  #decliners(group: number): number[] {
    return [...this.#declined.values()].flatMap(({ member, groups }) => (groups.includes(group) ? member : []));
  }

  /** What fails is repeated by the next check. */
  #decline(unfit: readonly number[], busy: ReadonlySet<number>): void {
    const { node, runtime } = this.#member;
    const peers = peersOf(node);
    if (peers === undefined) return;
    const declined = { member: node.nodeId, groups: unfit };
    for (const other of peers.connected())
      void Promise.allSettled([peers.call(other, DECLINE, declined, { timeoutMs: DECLINED_MS })]);
    for (const group of unfit) {
      if (busy.has(group) || !leads(node, group)) continue;
      const { members } = node.groupStatus(group);
      const fit = members.filter(
        (id) =>
          id !== node.nodeId &&
          peers.isReachable(id) &&
          !this.#decliners(group).includes(id) &&
          this.#member.rollout.mayRun(group, id),
      );
      const next = fit[Math.floor(runtime.random() * fit.length)];
      if (next !== undefined) void Promise.allSettled([node.transfer(group, next)]);
    }
  }
}

function cannotRun({ state }: Deploys): boolean {
  return state.kind === 'trying' || state.kind === 'refused';
}
