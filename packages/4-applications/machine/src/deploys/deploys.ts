// During a rolling deploy, members have different releases, and any of them may lead the group of an instance or a
// tenant. A call of a newer release must meet neither an older schema, nor older code that would drop an argument.
//
// So a leader hands its group to a replica that has the newer release. If none has, or none takes the group in time,
// it runs that release's migrations, which are only text, and then the calls that its own code can run.
import { peersOf } from '@flotilla/cluster/internal';
import { notReady } from '@flotilla/errors/internal';
import type { StoredOutboxItem } from '@flotilla/machine-format/internal';
import { ANY_VERSION, type Call, RELEASE_IDS_FROM } from '@flotilla/protocol/internal';
import { leads } from '../leader/leadership.js';
import { CanaryCounts } from './canary-counts.js';
import type { ClientSource, DeployedMachine } from './deploy-member.js';
import { firstDeployOf } from './deploy-record.js';
import type { JointVerdict } from './joint-verdict.js';
import { KnownCalls, type RecordedCall } from './known-calls.js';
import { MemberReleases } from './member-releases.js';
import { includesAll } from './migration-identity.js';
import { type MixedReleases, MixedReleasesWatch } from './mixed-releases.js';
import type { Obstacle } from './older-code.js';
import { needsNewerRelease } from './refusals.js';
import { type Examiner, ReleaseCheck, type ReleaseState } from './release-check.js';
import { type NewerRelease, type ReleaseView, viewOf } from './release-view.js';
import type { DeployedRelease, MigrationList, Release } from './release.js';
import { type OrderedWork, WaitingWork } from './waiting-work.js';

/** No data group has this id, so it stands for those outside the canary. */
const USUAL_GROUP = 0;
/** Releases of one name that stay mixed for this long are no deploy, but settings that somebody has edited (ms). */
const DEPLOY_MS = 30 * 60_000;

/** From this cluster level, waiting work notes the deploy that has ordered it. */
const NOTED_DEPLOY_LEVEL = 12;

/** Who makes a call, and in which group. */
export interface CallOrigin {
  readonly group: number;
  /** The id of the calling member's release, if a member makes it. */
  readonly release: number;
  readonly newer: NewerRelease | undefined;
}

/** Decides for one machine which release a call runs on, and which migrations its tenant needs. */
export class Deploys {
  readonly own: Release;
  readonly known: KnownCalls;
  readonly canary: CanaryCounts;
  readonly #member: DeployedMachine;
  readonly #work: WaitingWork;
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
  #isAnnounced = false;

  constructor(member: DeployedMachine, own: Release) {
    this.own = own;
    this.known = new KnownCalls(member, own);
    this.canary = new CanaryCounts(member.rollout);
    this.#member = member;
    this.#work = new WaitingWork(member, own, this.known);
    this.#check = new ReleaseCheck(member, own, this.known);
    this.#lists.set(own.schema, own);
    member.rollout.onChange(() => this.#noteMixed());
    this.#others = new MemberReleases(
      member,
      own,
      () => this.accepted,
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
  async start(clientOf: ClientSource | undefined, examiner: Examiner, joint: JointVerdict): Promise<void> {
    if (clientOf === undefined) {
      this.#check.state = { kind: 'accepted', deploy: 0, record: undefined };
      this.#isAnnounced = true;
      return this.#member.rollout.adopt(undefined, true);
    }
    await this.#check.run(clientOf, examiner, joint);
    this.#work.start(await clientOf({ signal: this.#member.signal }));
    this.#releasesChanged();
    // Until a member of another release has heard of this one, it runs all calls of clients unchecked.
    const recorded = Object.entries((this.state.kind === 'accepted' && this.state.record?.members) || {});
    await this.#others.untilConnected(
      recorded.flatMap(([id, { release }]) => (release === this.own.id ? [] : [Number(id)])),
    );
    await Promise.all([this.#others.announce(), this.#others.refresh()]);
    this.#isAnnounced = true;
  }

  /** As `state`, but the release counts as accepted only once the other members have heard of it. */
  get announcedState(): ReleaseState {
    const { state } = this;
    return state.kind === 'accepted' && !this.#isAnnounced ? { kind: 'checking' } : state;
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
  has({ schema }: Pick<MigrationList, 'schema'>, wanted: MigrationList): boolean {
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
   * @throws {FlotillaError} NotReady if this member's code or those migrations must not meet the group's data
   */
  checkMayRun(group: number, wanted: MigrationList = this.own): void {
    const { node, rollout, handOvers } = this.#member;
    if (!rollout.mayRun(group) && leads(node, group)) {
      const others = peersOf(node)?.connected() ?? [];
      handOvers.handOver(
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
    if (this.state.kind === 'refused' || isMixed || !this.#check.hasFoundRecord) this.checkAccepted();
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

  /** The newest release that members have, even if it is barred from the group. It waits for nothing. */
  newestKnown(group: number): NewerRelease | undefined {
    const { newest, barred } = this.#viewFor(group);
    return newest ?? barred;
  }

  /** Whether a release is that of this member's build, or a newer one. @param id See `newerFor` */
  isOwnOrNewer(id: number, group: number): boolean {
    const { firstDeploys, newer } = this.#viewFor(group);
    return id < RELEASE_IDS_FROM || newer.has(id) || firstDeploys.get(id) === firstDeploys.get(this.own.id);
  }

  /** The other members whose release has a command or a query. */
  membersWith(name: string): number[] {
    return this.#others.all.flatMap(([member, release]) => (hasFunction(release, name) ? [member] : []));
  }

  /** Why this member's code must not run a call; undefined if it may. It records a call that needs no check. */
  obstacleTo(call: Call, { group, release, newer }: CallOrigin): Obstacle | undefined {
    if (newer?.olderCode === undefined) this.#noteCall(call, release, group);
    return newer?.olderCode?.obstacleTo(call);
  }

  /**
   * Call it for a call that this member's code cannot run. Resolves to its refusal; undefined if the newer release
   * lacks the function too. Rejects with NotReady if another attempt may succeed.
   *
   * @param hasOwn Whether this member's code has the function
   */
  async refusalOf(call: Call, newer: NewerRelease, group: number, hasOwn: boolean): Promise<Error | undefined> {
    this.#checkStillRuns(newer);
    await this.readKnownCalls();
    const obstacle = newer.olderCode?.obstacleTo(call);
    if (obstacle === undefined && hasOwn) throw notReady('this member has just learned of such calls');
    // This call waits for a slow member too.
    if (!newer.isBarred) this.#handOver(group, newer.members, call.name);
    return obstacle && needsNewerRelease(call, obstacle, newer.isBarred ? 'barred' : 'undeployed');
  }

  /** Another leader may have recorded a call since this member's last read. Rejects with NotReady. */
  async readKnownCalls(): Promise<void> {
    await this.known.refresh().catch((cause: unknown) => {
      throw notReady('the record of earlier calls cannot be read', { cause });
    });
  }

  /** What the work notes that this member orders now. See `StoredOutboxItem.deploy`. */
  get orderingDeploy(): number | undefined {
    const { state } = this;
    if (state.kind !== 'accepted' || state.record === undefined) return undefined;
    if (!this.#member.node.mayUse(NOTED_DEPLOY_LEVEL)) return undefined;
    return this.#revertsTo ?? this.#viewFor(USUAL_GROUP).firstDeploys.get(this.own.id);
  }

  /** Records work that may run only during a later deploy. Its arguments may be those of any caller. */
  noteOrdered(work: RecordedCall): void {
    this.#noteCall(work, ANY_VERSION, USUAL_GROUP);
  }

  /** See `WaitingWork.obstacleTo`. @throws {FlotillaError} NotReady */
  obstacleToWork(work: OrderedWork, run: object | undefined): string | undefined {
    if (work.deploy === undefined || run === undefined) return undefined;
    this.checkAccepted();
    const { state } = this;
    if (state.kind !== 'accepted' || state.record === undefined || work.deploy === this.orderingDeploy)
      return undefined;
    const deploy = this.#revertsTo ?? firstDeployOf(state.record, this.own) ?? state.deploy;
    return this.#work.obstacleTo(work, run, { deploy, record: state.record });
  }

  /** The same for an effect. A release that runs another's effect also takes its arguments in `done` and `failed`. */
  obstacleToEffect(
    { name, args = [], deploy, done, failed }: StoredOutboxItem,
    run: object | undefined,
  ): string | undefined {
    const obstacle = this.obstacleToWork({ name, args, deploy, isEffect: true }, run);
    if (obstacle !== undefined || deploy === undefined || deploy === this.orderingDeploy) return obstacle;
    for (const command of [done, failed])
      if (command !== undefined) this.noteOrdered({ name: command, args: [undefined, ...args] });
    return undefined;
  }

  /** @param id See `newerFor` */
  #noteCall(call: RecordedCall, id: number, group: number): void {
    const { firstDeploys } = this.#viewFor(group);
    const own = firstDeploys.get(this.own.id);
    if (own === undefined) return;
    const ofCaller = firstDeploys.get(id) ?? own;
    // The pages, timers and messages of a later release outlast its members, so their names stay that release's.
    const isClaimed = id >= RELEASE_IDS_FROM;
    this.known.note(call, { release: ofCaller === own ? (this.#revertsTo ?? own) : ofCaller, isClaimed });
  }

  /** See `revertedTo`. */
  get #revertsTo(): number | undefined {
    const { state } = this;
    return state.kind === 'accepted' ? state.revertsTo : undefined;
  }

  /**
   * A member that is too slow to take the group does not count, or it would hold up the calls that can run here.
   *
   * @param name The function of the call
   * @throws {FlotillaError} NotReady if another replica has the release, to which this leader then hands the group
   */
  leaveTo({ members }: NewerRelease, group: number, name?: string): void {
    const quick = members.filter((id) => !this.#member.handOvers.isTooSlow(group, id));
    this.#handOver(group, quick, name);
  }

  #handOver(group: number, members: readonly number[], name: string | undefined): void {
    // A release that has removed the function would hand the group back, and so would the calls of another machine.
    const isRemoved = (id: number): boolean =>
      name !== undefined && hasFunction(this.own, name) && !hasFunction(this.releaseOf(id), name);
    const suitable = members.filter((id) => this.#isUp(id) && !isRemoved(id) && this.#member.suitsOthers(id));
    this.#member.handOvers.handOver(group, suitable);
  }

  /**
   * Call it before a call is refused for a newer release. If the last member of that release is just stopping, the call
   * waits the moment until that member is forgotten, and then no longer needs the release.
   *
   * @throws {FlotillaError} NotReady
   */
  #checkStillRuns({ release, members }: NewerRelease): void {
    const own = this.#others.all.flatMap(([member, { id }]) => (id === release.id ? [member] : []));
    if ([...own, ...members].some((id) => this.#isUp(id))) return;
    void this.#others.refresh();
    throw notReady('the last member of a newer release is stopping, or does not answer');
  }

  #isUp(member: number): boolean {
    const peers = peersOf(this.#member.node);
    return peers?.isReachable(member) === true && peers.isAlive(member);
  }

  /** Undefined until this member's release has passed its check. */
  get accepted(): DeployedRelease | undefined {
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
    const [{ rollout, runtime }, own] = [this.#member, this.accepted];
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
        own: this.accepted,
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

function hasFunction(release: Release | undefined, name: string): boolean {
  return release?.functions.some((each) => each.name === name) === true;
}
