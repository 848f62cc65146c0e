// During a rolling deploy, members have different releases, and any of them may lead the group of a tenant. A call of a
// newer release must meet neither an older schema, nor older code that would drop an argument.
//
// So a leader hands its group to a replica that has the newer release. If none has, or none takes the group in time,
// it runs that release's migrations, which are only text, and then the calls that its own code can run.
import { peersOf } from '@flotilla/cluster/internal';
import { invalidArgument, notReady, shown } from '@flotilla/errors/internal';
import { type Call, RELEASE_IDS_FROM } from '@flotilla/protocol/internal';
import type { TenantRecord } from '../format/tenant-record.js';
import type { MemberCode } from '../leader/member-code.js';
import { type DatabaseMember, leads } from '../tenant-member.js';
import { firstDeployOf } from './deploy-record.js';
import type { JointVerdict } from './joint-verdict.js';
import { KnownCalls } from './known-calls.js';
import { MemberReleases } from './member-releases.js';
import { includesAll } from './migration-identity.js';
import { type MixedReleases, MixedReleasesWatch } from './mixed-releases.js';
import { type ClientSource, ReleaseCheck, type ReleaseState } from './release-check.js';
import { type NewerRelease, type ReleaseView, viewOf } from './release-view.js';
import type { DeployedRelease, MigrationList, Release } from './release.js';

/** No data group has this id, so it stands for those outside the canary. */
const USUAL_GROUP = 0;
/** Releases of one name that stay mixed for this long are no deploy, but settings that somebody has edited (ms). */
const DEPLOY_MS = 30 * 60_000;

/** Decides which release a call runs on, and which migrations its tenant needs. */
export class Deploys {
  readonly own: Release;
  readonly known: KnownCalls;
  readonly #member: DatabaseMember;
  readonly #code: MemberCode;
  readonly #check: ReleaseCheck;
  readonly #others: MemberReleases;
  /** The migrations behind each schema that this member has seen, and which of those include which. */
  readonly #lists = new Map<number, MigrationList>();
  readonly #inclusions = new Map<string, boolean>();
  readonly #mixed = new MixedReleasesWatch();
  /** By whether they are for the groups of the canary. They hold for this count of the rollout's changes. */
  readonly #views = new Map<boolean, ReleaseView>();
  #viewedChanges = -1;
  #staysMixed = false;

  constructor(member: DatabaseMember, code: MemberCode, scratch: string) {
    const own = (this.own = member.runner.code.release);
    this.known = new KnownCalls(member);
    this.#member = member;
    this.#code = code;
    this.#check = new ReleaseCheck(member, own, this.known, scratch);
    this.#lists.set(own.schema, own);
    member.rollout.onChange(() => this.#noteMixed());
    this.#others = new MemberReleases(
      member,
      own,
      () => this.#accepted,
      () => {
        for (const [, release] of this.#others.all) this.#lists.set(release.schema, release);
        this.#releasesChanged();
      },
    );
  }

  /**
   * Resolves once this member's release is accepted, and the others know it. Rejects as `ReleaseCheck.run` does.
   *
   * @param clientOf Without it, all members have the same release, and it needs no check
   */
  async start(clientOf: ClientSource | undefined, joint: JointVerdict): Promise<void> {
    if (clientOf === undefined) {
      this.#check.state = { kind: 'accepted', deploy: 0, record: undefined };
      return this.#member.rollout.adopt(undefined, true);
    }
    await this.#check.run(clientOf, joint);
    this.#releasesChanged();
    // Until a member of another release has heard of this one, it runs all calls of clients unchecked.
    const recorded = Object.entries((this.state.kind === 'accepted' && this.state.record?.members) || {});
    await this.#others.untilConnected(
      recorded.flatMap(([id, { release }]) => (release === this.own.id ? [] : [Number(id)])),
    );
    await Promise.all([this.#others.announce(), this.#others.refresh()]);
  }

  get state(): ReleaseState {
    return this.#check.state;
  }

  /** Call it once a second. Never rejects. */
  async refresh(): Promise<void> {
    const [{ state }, staysMixed] = [this, (this.mixed?.forMs ?? 0) >= DEPLOY_MS];
    if (staysMixed !== this.#staysMixed) this.#views.clear();
    this.#staysMixed = staysMixed;
    if (state.kind !== 'accepted' || state.record !== undefined) await this.#others.refresh();
  }

  /** Undefined unless that member's release is known. */
  releaseOf(member: number): Release | undefined {
    return member === this.#member.node.nodeId ? this.own : this.#others.all.find(([id]) => id === member)?.[1];
  }

  /** Undefined while all members have this member's release. */
  get mixed(): MixedReleases | undefined {
    return this.#mixed.report(this.#member.runtime.now());
  }

  /** The ids of the other releases that members have, and that differ from this member's only in settings. */
  get sameBuildIds(): number[] {
    const { firstDeploys } = this.#viewFor(USUAL_GROUP);
    const own = firstDeploys.get(this.own.id);
    return [...firstDeploys].flatMap(([id, deploy]) => (deploy === own && id !== this.own.id ? [id] : []));
  }

  /** See `ReleaseView`. Any member that may run the group is better than one that may not. */
  olderMembersFor(group: number): readonly number[] {
    return this.#member.rollout.mayRun(group) ? this.#viewFor(group).olderMembers : [];
  }

  /** Whether a member is known to have this member's release, or one that is not older. */
  isServedBy(member: number): boolean {
    return this.releaseOf(member) !== undefined && !this.#viewFor(USUAL_GROUP).olderMembers.includes(member);
  }

  /** The migrations that all tenants of a group should get. */
  newestFor(group: number): MigrationList {
    return this.#viewFor(group).newest?.release ?? this.own;
  }

  /** See `RunSpec`. */
  get reverted(): readonly string[] {
    const { state } = this;
    const ofCluster = state.kind === 'accepted' ? (state.record?.reverted ?? []) : [];
    const ofOthers = this.#others.all.flatMap(([, { reverted }]) => reverted);
    return [...ofCluster.map(({ id }) => id), ...ofOthers];
  }

  /** The migrations behind a schema, if any member still has them. */
  listInUse(schema: number): MigrationList | undefined {
    return [this.own, ...this.#others.all.map(([, release]) => release)].find((each) => each.schema === schema);
  }

  /** Whether a tenant is known to have all these migrations. Otherwise its history must be looked at. */
  has({ schema }: Pick<TenantRecord, 'schema'>, wanted: MigrationList): boolean {
    if (schema === wanted.schema) return true;
    const [{ state }, list] = [this, this.#lists.get(schema)];
    const record = state.kind === 'accepted' ? state.record : undefined;
    const isOfRecord = record !== undefined && (record.schema === schema || record.covering.includes(schema));
    const migrations = list?.migrations ?? (isOfRecord ? record.migrations : undefined);
    if (migrations === undefined) return false;
    const pair = `${schema} ${wanted.schema}`;
    const included = this.#inclusions.get(pair) ?? includesAll(migrations, wanted.migrations);
    this.#inclusions.set(pair, included);
    return included;
  }

  /** @throws {FlotillaError} NotReady until its release is accepted; InvalidConfig if a sole member refused it */
  checkAccepted(): void {
    const { state } = this;
    if (state.kind === 'accepted') return;
    const { node } = this.#member;
    // Another member may serve the call, also one whose release this member does not know yet.
    if (state.kind === 'refused' && peersOf(node)?.all().length === 0) throw state.error;
    const reason = state.kind === 'refused' ? `: ${state.error.message}` : '';
    throw notReady(`the release of member ${node.nodeId} has not passed its check${reason}`);
  }

  /**
   * Call it when a call arrives, and again when it begins to run, since a release may be withdrawn meanwhile.
   *
   * @param wanted The migrations that the run would give its tenant
   * @throws {FlotillaError} NotReady if this member's code or those migrations must not meet the group's tenants
   */
  checkMayRun(group: number, wanted: MigrationList = this.own): void {
    const { node, rollout } = this.#member;
    if (!rollout.mayRun(group) && leads(node, group)) {
      const others = peersOf(node)?.connected() ?? [];
      this.#code.handOver(
        group,
        others.filter((id) => this.#isUp(id) && this.releaseOf(id) !== undefined),
      );
    }
    rollout.check(group);
    if (wanted.schema === this.own.schema) return;
    const alike = [...this.#viewFor(group).newer.values()].filter(({ release }) => release.schema === wanted.schema);
    if (alike.length > 0 && alike.every(({ isBarred }) => isBarred))
      throw notReady('the release of the call was withdrawn meanwhile');
  }

  /**
   * The release that a call needs, if that is newer than this member's. A call that does not come from a member may
   * come from a page of any release, so it needs the newest.
   *
   * @param id That of its member's release, if it has one
   * @throws {FlotillaError} NotReady, InvalidConfig
   */
  newerFor(id: number, group: number): NewerRelease | undefined {
    const { firstDeploys, newer, newest } = this.#viewFor(group);
    const isMixed = firstDeploys.size > (firstDeploys.has(this.own.id) ? 1 : 0);
    // Until its check, this member cannot tell which release is newer. The check needs only one group's majority.
    if (this.state.kind === 'refused' || isMixed) this.checkAccepted();
    this.checkMayRun(group);
    if (id < RELEASE_IDS_FROM) return newest;
    if (id === this.own.id || firstDeploys.has(id)) return newer.get(id);
    void this.#others.refresh();
    throw notReady('the release of the calling member has not passed its check yet');
  }

  /** The held or withdrawn release that may have sent a message from one group to another, where it must not run. */
  barredFor(group: number, senderGroup: number): NewerRelease | undefined {
    return this.#member.rollout.isCanary(senderGroup) ? this.#viewFor(group).barred : undefined;
  }

  /** Records a call that this member's code runs unchecked. @param id See `newerFor` */
  noteCall(name: string, args: readonly unknown[], id: number, group: number): void {
    const { firstDeploys } = this.#viewFor(group);
    const own = firstDeploys.get(this.own.id);
    if (own === undefined) return;
    const ofCaller = firstDeploys.get(id) ?? own;
    // The pages, timers and messages of a later release outlast its members, so their names stay that release's.
    const isClaimed = id >= RELEASE_IDS_FROM;
    this.known.note(name, args, { release: ofCaller === own ? (this.#revertsTo ?? own) : ofCaller, isClaimed });
  }

  /** See `revertedTo`. */
  get #revertsTo(): number | undefined {
    const { state } = this;
    return state.kind === 'accepted' ? state.revertsTo : undefined;
  }

  /**
   * A member that is too slow to take the group does not count, or it would hold up the calls that can run here.
   *
   * @throws {FlotillaError} NotReady if another replica has the release, to which this leader then hands the group
   */
  leaveTo({ members }: NewerRelease, group: number): void {
    const quick = members.filter((id) => !this.#code.isTooSlow(group, id));
    this.#handOver(group, quick);
  }

  /** Like `leaveTo`, for a call that cannot run here. That call waits for a slow member too. */
  waitFor({ members }: NewerRelease, group: number): void {
    this.#handOver(group, members);
  }

  #handOver(group: number, members: readonly number[]): void {
    // The calls of another database would bring the group back.
    const suitable = members.filter((id) => this.#isUp(id) && this.#member.suitsOthers(id));
    this.#code.handOver(group, suitable);
  }

  /**
   * Call it before a call is refused for a newer release. If the last member of that release is just stopping, the call
   * waits the moment until that member is forgotten, and then no longer needs the release.
   *
   * @throws {FlotillaError} NotReady
   */
  checkStillRuns({ release, members }: NewerRelease): void {
    const own = this.#others.all.flatMap(([member, { id }]) => (id === release.id ? [member] : []));
    if ([...own, ...members].some((id) => this.#isUp(id))) return;
    void this.#others.refresh();
    throw notReady('the last member of a newer release is stopping, or does not answer');
  }

  #isUp(member: number): boolean {
    const peers = peersOf(this.#member.node);
    return peers?.isReachable(member) === true && peers.isAlive(member);
  }

  get #accepted(): DeployedRelease | undefined {
    const { state } = this;
    if (state.kind !== 'accepted') return undefined;
    const { deploy, record } = state;
    const firstDeploy = firstDeployOf(record, this.own) ?? deploy;
    const hasKeptName = record?.members[this.#member.node.nodeId]?.hasKeptName === true;
    return { ...this.own, deploy, firstDeploy, hasKeptName, reverted: record?.reverted.map(({ id }) => id) ?? [] };
  }

  #releasesChanged(): void {
    this.#member.rollout.changes++;
    this.#noteMixed();
  }

  /** Held and withdrawn members differ on purpose. */
  #noteMixed(): void {
    const [{ rollout, runtime }, own] = [this.#member, this.#accepted];
    const others = this.#others.all.flatMap(([id, release]) => (rollout.standingOf(id) === 'stable' ? [release] : []));
    if (own !== undefined) this.#mixed.update(own, rollout.standingOf() === 'stable' ? others : [], runtime.now());
  }

  #viewFor(group: number): ReleaseView {
    const { rollout } = this.#member;
    if (this.#viewedChanges !== rollout.changes) this.#views.clear();
    this.#viewedChanges = rollout.changes;
    const isCanary = rollout.isCanary(group);
    const view =
      this.#views.get(isCanary) ??
      viewOf({
        own: this.#accepted,
        others: this.#others.all,
        mayRun: (id) => rollout.mayRun(group, id),
        known: this.known,
        staysMixed: this.#staysMixed,
        revertsTo: this.#revertsTo,
      });
    this.#views.set(isCanary, view);
    return view;
  }
}

/** For a call that only a newer release can run. */
export function needsNewerRelease({ name }: Pick<Call, 'name'>, obstacle: string, { isBarred }: NewerRelease): Error {
  const [cause, advice] = isBarred
    ? ['the newer release is withdrawn, or held to other tenants', 'Promote that release, or replace it on its members']
    : [
        'no replica of this tenant has the newer release yet',
        'Call it again when the deploy has reached more members. To avoid this, add it in one deploy, and use it in the next',
      ];
  return invalidArgument('name', `${shown(name)} ${obstacle}, and ${cause}; nothing was done. ${advice}`);
}
