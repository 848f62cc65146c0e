// Operators can hold a release to some groups, or withdraw it. Leaders run the code, so a member with such a release
// keeps voting, but neither leads the other groups nor runs their code.
import type { ClusterNode } from '@flotilla/cluster';
import { notReady } from '@flotilla/errors/internal';
import {
  NO_ROLLOUT,
  type ReleaseStanding,
  type RolloutRecord,
  shownReleaseId,
  standingIn,
} from '@flotilla/protocol/internal';
import { lineageOf } from '@flotilla/routing/internal';
import type { Release } from './release.js';

type ReleasesOf = (member: number) => readonly Pick<Release, 'id' | 'name'>[];

/** Knows which releases are held or withdrawn. */
export class Rollout {
  record: RolloutRecord = NO_ROLLOUT;
  /** It rises whenever the standing of a member may have changed. */
  changes = 0;
  /** False until this member knows that it has missed no change from before its start. It runs no code until then. */
  isCurrent = false;
  readonly #node: Pick<ClusterNode, 'nodeId' | 'routing'>;
  readonly #releasesOf: ReleasesOf;
  readonly #listeners = new Set<() => void>();

  /** @param releasesOf Those of a member's machines, as far as they are known */
  constructor(node: Pick<ClusterNode, 'nodeId' | 'routing'>, releasesOf: ReleasesOf) {
    this.#node = node;
    this.#releasesOf = releasesOf;
  }

  /** Whether any release is held or withdrawn. */
  get isInForce(): boolean {
    return this.record.canary !== undefined || this.record.withdrawn.length > 0;
  }

  /** That of the member's machine that is least trusted. Each may have a name of its own. */
  standingOf(member: number = this.#node.nodeId): ReleaseStanding {
    const { record } = this;
    if (!this.isInForce) return 'stable';
    const all = this.#releasesOf(member).map(({ id, name }) => standingIn(record, { id: shownReleaseId(id), name }));
    return (['withdrawn', 'held'] as const).find((each) => all.includes(each)) ?? 'stable';
  }

  /** The tenants and instances that leave a group of the canary may be migrated, so its children belong to it too. */
  isCanary(group: number): boolean {
    const { canary } = this.record;
    return canary !== undefined && lineageOf(this.#node.routing(), group).some((each) => canary.groups.includes(each));
  }

  /** Whether a member may run its code in a group. */
  mayRun(group: number, member?: number): boolean {
    const standing = this.standingOf(member);
    return standing === 'stable' || (standing === 'held' && this.isCanary(group));
  }

  /** @throws {FlotillaError} NotReady unless this member may run its code in a group */
  check(group: number): void {
    const { nodeId } = this.#node;
    if (!this.isCurrent) throw notReady(`member ${nodeId} does not know yet whether its release is held or withdrawn`);
    if (this.mayRun(group)) return;
    const advice = this.standingOf() === 'held' ? 'held to other groups until it is promoted' : 'withdrawn';
    throw notReady(`group ${group} needs a leader with another release: that of member ${nodeId} is ${advice}`);
  }

  /** Returns the function that ends the calls. */
  onChange(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /** Takes a record, unless it has a later one. @param text As JSON. Undefined if the cluster has none */
  adopt(text: string | undefined, isCurrent: boolean): void {
    const record = text === undefined ? NO_ROLLOUT : (JSON.parse(text) as RolloutRecord);
    const isLater = record.version > this.record.version;
    if (!isLater && (this.isCurrent || !isCurrent)) return;
    if (isLater) this.record = record;
    this.isCurrent ||= isCurrent;
    this.changes++;
    for (const listener of this.#listeners) listener();
  }
}
