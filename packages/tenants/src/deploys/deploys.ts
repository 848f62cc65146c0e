// During a rolling deploy, members have different releases, and any of them may lead the group of a tenant. A call of a
// newer release must meet neither an older schema, nor older code that would drop an argument.
//
// So a leader hands its group to a replica that has the newer release. If none has, it runs that release's migrations,
// which are only text, and then the calls that its own code can run.
import { peersOf } from '@flotilla/cluster/internal';
import { invalidArgument, notReady, shown } from '@flotilla/errors/internal';
import type { Call } from '@flotilla/protocol/internal';
import type { TenantRecord } from '../format/tenant-record.js';
import type { MemberCode } from '../leader/member-code.js';
import type { DatabaseMember } from '../tenant-member.js';
import { firstDeployOf } from './deploy-record.js';
import type { JointVerdict } from './joint-verdict.js';
import { MemberReleases } from './member-releases.js';
import { includesAll } from './migration-identity.js';
import { NewerArguments, SeenArguments } from './newer-arguments.js';
import { type ClientSource, ReleaseCheck, type ReleaseState } from './release-check.js';
import { type DeployedRelease, isNewer, type MigrationList, type Release, RELEASE_IDS_FROM } from './release.js';

/** A release that may have what this member's lacks. */
export interface NewerRelease {
  readonly release: DeployedRelease;
  readonly args: NewerArguments;
  /** Its migrations, unless this member has them all. */
  readonly given: MigrationList | undefined;
  /** The members that have it, or a still newer one. Empty if this member's release ranks higher all the same. */
  readonly members: readonly number[];
}

/** What follows from the releases that the members have now. */
interface View {
  /** By their ids. The others that are known have no entry in `newer`. */
  readonly ids: ReadonlySet<number>;
  readonly newer: ReadonlyMap<number, NewerRelease>;
  readonly newest: NewerRelease | undefined;
  readonly olderMembers: readonly number[];
}

/** Decides which release a call runs on, and which migrations its tenant needs. */
export class Deploys {
  readonly own: Release;
  readonly seenArguments: SeenArguments;
  readonly #member: DatabaseMember;
  readonly #code: MemberCode;
  readonly #check: ReleaseCheck;
  readonly #others: MemberReleases;
  /** The migrations behind each schema that this member has seen, and which of those include which. */
  readonly #lists = new Map<number, MigrationList>();
  readonly #inclusions = new Map<string, boolean>();
  #view: View | undefined;

  constructor(member: DatabaseMember, code: MemberCode, scratch: string) {
    const own = (this.own = member.runner.code.release);
    this.seenArguments = new SeenArguments(own);
    this.#member = member;
    this.#code = code;
    this.#check = new ReleaseCheck(member, own, scratch);
    this.#lists.set(own.schema, own);
    this.#others = new MemberReleases(
      member,
      own,
      () => this.#accepted,
      () => {
        this.#view = undefined;
        for (const [, release] of this.#others.all) this.#lists.set(release.schema, release);
      },
    );
  }

  /**
   * Resolves once this member's release is accepted, and the others know it. Rejects as `ReleaseCheck.run` does.
   *
   * @param clientOf Without it, all members have the same release, and it needs no check
   */
  async start(clientOf: ClientSource | undefined, joint: JointVerdict): Promise<void> {
    if (clientOf === undefined) return void (this.#check.state = { kind: 'accepted', deploy: 0, record: undefined });
    await this.#check.run(clientOf, joint);
    this.#view = undefined;
    await Promise.all([this.#others.announce(), this.#others.refresh()]);
  }

  get state(): ReleaseState {
    return this.#check.state;
  }

  /** Call it once a second. Never rejects. */
  async refresh(): Promise<void> {
    const { state } = this;
    if (state.kind !== 'accepted' || state.record !== undefined) await this.#others.refresh();
  }

  /** A group that went to one of these would come back with the next call. */
  get olderMembers(): readonly number[] {
    return this.#viewed().olderMembers;
  }

  /** Whether a member is known to have this member's release, or one that is not older. */
  isServedBy(member: number): boolean {
    return this.#others.all.some(([id]) => id === member) && !this.olderMembers.includes(member);
  }

  /** The migrations that all tenants should get. */
  get newest(): MigrationList {
    return this.#viewed().newest?.release ?? this.own;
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
   * The release that a call needs, if that is newer than this member's. A call that does not come from a member may
   * come from a page of any release, so it needs the newest.
   *
   * @param id That of its member's release, if it has one
   * @throws {FlotillaError} NotReady, InvalidConfig
   */
  newerFor(id: number): NewerRelease | undefined {
    const { ids, newer, newest } = this.#viewed();
    // Until its check, this member cannot tell which release is newer. The check needs only one group's majority.
    if (this.state.kind === 'refused' || ids.size > 1) this.checkAccepted();
    if (id < RELEASE_IDS_FROM) return newest;
    if (ids.has(id)) return newer.get(id);
    void this.#others.refresh();
    throw notReady('the release of the calling member has not passed its check yet');
  }

  /** @throws {FlotillaError} NotReady if another replica has the release, to which this leader then hands the group */
  leaveTo({ members }: NewerRelease, group: number): void {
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
    return { ...this.own, deploy, firstDeploy, reverted: record?.reverted.map(({ id }) => id) ?? [] };
  }

  #viewed(): View {
    if (this.#view !== undefined) return this.#view;
    const [own, others] = [this.#accepted, this.#others.all];
    const newer = new Map<number, NewerRelease>();
    for (const [, release] of others) {
      if (own === undefined || release.id === own.id || newer.has(release.id)) continue;
      const given = includesAll(own.migrations, release.migrations) ? undefined : release;
      const isAhead = isNewer(release, own);
      // When a deploy takes a migration back and adds code, each of the two releases has what the other lacks.
      const isBeside = given !== undefined || (release.firstDeploy > own.firstDeploy && release.schema !== own.schema);
      if (!isAhead && !isBeside) continue;
      const holders = isAhead ? others.filter(([, each]) => each.id === release.id || isNewer(each, release)) : [];
      const args = new NewerArguments(own, release, this.seenArguments);
      newer.set(release.id, { release, given, members: holders.map(([id]) => id), args });
    }
    const all = [...newer.values()].filter(({ members }) => members.length > 0);
    return (this.#view = {
      ids: new Set([this.own.id, ...others.map(([, { id }]) => id)]),
      newer,
      newest: all.reduce(
        (best, each) => (best === undefined || isNewer(each.release, best.release) ? each : best),
        all[0],
      ),
      olderMembers: others.flatMap(([id, release]) => (own !== undefined && isNewer(own, release) ? [id] : [])),
    });
  }
}

/** For a call that only a newer release can run. */
export function needsNewerRelease({ name }: Pick<Call, 'name'>, obstacle: string): Error {
  const reason = `${shown(name)} ${obstacle}, and no replica of this tenant has that release yet`;
  const advice =
    'Call it again when the deploy has reached more members. To avoid this, add it in one deploy, and use it in the next';
  return invalidArgument('name', `${reason}; nothing was done. ${advice}`);
}
