// Operators can hold a release to some groups, or withdraw it. Leaders run the code, so a member with such a release
// keeps voting, but neither leads nor runs the tenants of the other groups.
import { flag, struct, utf8, utf8Decode } from '@flotilla/bytes/internal';
import type { ClusterNode } from '@flotilla/cluster';
import { type MemberServices, peersOf, RequestId, type RequestKind, servicesOf } from '@flotilla/cluster/internal';
import { notReady } from '@flotilla/errors/internal';
import {
  DIRECTORY_KEYSPACE,
  FeatureLevel,
  groupOfKeyspace,
  keyspacePrefix,
  NO_ROLLOUT,
  type ReleaseStanding,
  ROLLOUT_KEY,
  type RolloutRecord,
  shownReleaseId,
  standingIn,
} from '@flotilla/protocol/internal';
import type { Replicas } from '../replica/replicas.js';
import type { Release } from './release.js';

interface RolloutMember {
  readonly node: ClusterNode;
  readonly replicas: Replicas;
}

interface Heard {
  /** As JSON. */
  readonly record: string;
  /** See `Rollout.isCurrent`. */
  readonly isCurrent: boolean;
}

const HEARD = struct<Heard>({ record: utf8(), isCurrent: flag });
const EXCHANGE: RequestKind<Heard, Heard> = {
  id: RequestId.TenantRollout,
  name: 'exchange the state of a rollout',
  question: HEARD,
  answer: HEARD,
};
const ASK_MS = 1_000;
const STORED_KEY = keyspacePrefix(DIRECTORY_KEYSPACE) + ROLLOUT_KEY;
const DIRECTORY_GROUP = groupOfKeyspace(DIRECTORY_KEYSPACE) as number;

/**
 * Knows which releases are held or withdrawn. The members with a replica of the record's group read it from their own
 * stores, and tell the others. So a cluster without the record sends nothing for it.
 */
export class Rollout {
  record: RolloutRecord = NO_ROLLOUT;
  /** It rises whenever the standing of a member may have changed. */
  changes = 0;
  /** False until this member knows that it has missed no change from before its start. It runs no tenant until then. */
  isCurrent = false;
  readonly #member: RolloutMember;
  readonly #releasesOf: (member: number) => readonly Release[];
  readonly #listeners = new Set<() => void>();
  /** By member: its process, and the version that it is known to have. */
  readonly #told = new Map<number, { readonly hostEpoch: number | undefined; readonly version: number }>();
  readonly #asking = new Set<number>();
  #storedVersion = 0;

  /** @param releasesOf Those of a member's databases, as far as they are known */
  constructor(member: RolloutMember, releasesOf: (member: number) => readonly Release[]) {
    this.#member = member;
    this.#releasesOf = releasesOf;
    (servicesOf(member.node) as MemberServices).serveRequests(EXCHANGE, async (heard) => {
      this.adopt(heard.record, heard.isCurrent);
      return this.#heard;
    });
  }

  /** That of the member's database that is least trusted. */
  standingOf(member: number = this.#member.node.nodeId): ReleaseStanding {
    const { record } = this;
    if (record.canary === undefined && record.withdrawn.length === 0) return 'stable';
    const all = this.#releasesOf(member).map(({ id, name }) => standingIn(record, { id: shownReleaseId(id), name }));
    return (['withdrawn', 'held'] as const).find((each) => all.includes(each)) ?? 'stable';
  }

  isCanary(group: number): boolean {
    return this.record.canary?.groups.includes(group) === true;
  }

  /** Whether a member may run the tenants of a group. */
  mayRun(group: number, member?: number): boolean {
    const standing = this.standingOf(member);
    return standing === 'stable' || (standing === 'held' && this.isCanary(group));
  }

  /** @throws {FlotillaError} NotReady unless this member may run the tenants of a group */
  check(group: number): void {
    const { nodeId } = this.#member.node;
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

  /** Call it once a second. Resolves once the connected members have the same record, or have not answered. */
  async keepUp(): Promise<void> {
    const { node, replicas } = this.#member;
    const stored = replicas.find(DIRECTORY_GROUP)?.directory.store.latest(STORED_KEY);
    if (stored !== undefined && stored.version !== this.#storedVersion) {
      this.#storedVersion = stored.version;
      this.adopt(utf8Decode(stored.value), false);
    }
    const peers = peersOf(node);
    if (peers === undefined || (this.isCurrent && this.record.version === 0)) return;
    const isDue = (member: number): boolean => {
      const { hostEpoch, version = 0 } = this.#told.get(member) ?? {};
      const isTold = this.isCurrent && hostEpoch === peers.hostEpochOf(member) && version >= this.record.version;
      return !isTold && !this.#asking.has(member);
    };
    await Promise.allSettled(
      peers
        .connected()
        .filter(isDue)
        .map((member) => this.#exchangeWith(member)),
    );
  }

  get #heard(): Heard {
    return { record: JSON.stringify(this.record), isCurrent: this.isCurrent };
  }

  async #exchangeWith(member: number): Promise<void> {
    const peers = peersOf(this.#member.node);
    const [level, hostEpoch] = [peers?.understoodLevelOf(member), peers?.hostEpochOf(member)];
    if (peers === undefined || level === undefined) return;
    // No release can be held or withdrawn while the cluster has such a member.
    if (level < FeatureLevel.rollouts) return this.adopt(undefined, true);
    this.#asking.add(member);
    try {
      const heard = await peers.call(member, EXCHANGE, this.#heard, { timeoutMs: ASK_MS });
      this.adopt(heard.record, heard.isCurrent);
      this.#told.set(member, { hostEpoch, version: (JSON.parse(heard.record) as RolloutRecord).version });
    } finally {
      this.#asking.delete(member);
    }
  }
}
