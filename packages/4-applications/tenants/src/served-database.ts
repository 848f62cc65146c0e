import { orderedBy } from '@flotilla/machine/internal';
import { ANY_VERSION } from '@flotilla/protocol/internal';
import type { DatabaseRequests } from './deploys/database-requests.js';
import { Deploys } from './deploys/deploys.js';
import type { JointVerdict } from './deploys/joint-verdict.js';
import type { ClientSource, ReleaseState } from './deploys/release-check.js';
import type { Mending } from './healing/mending.js';
import { AcceptedWork } from './leader/accepted-work.js';
import type { ChangeProposer } from './leader/change-proposer.js';
import type { FreeSpace } from './leader/free-space.js';
import type { Running } from './leader/jobs.js';
import { MemberCode } from './leader/member-code.js';
import { MigrationWalks } from './leader/migration-walks.js';
import { QueriesOnCopies } from './leader/queries-on-copies.js';
import type { TenantRunner } from './leader/runner.js';
import { TenantQueues } from './leader/tenant-queues.js';
import { TenantOperations } from './leader/tenant-operations.js';
import { Uploads } from './leader/uploads.js';
import type { DatabaseMember, TenantMember } from './tenant-member.js';
import { type RequestParts, TenantRequests } from './tenant-requests.js';

/** What a member needs to run one database. */
export interface DatabaseOptions {
  readonly runner: TenantRunner;
  /** A folder of its own for uploads, which is empty at the start. */
  readonly scratch: string;
  readonly tenantBytesMax: number;
}

/** What all databases of a member share. */
export interface SharedParts {
  readonly all: () => Iterable<ServedDatabase>;
  readonly mending: Mending;
  readonly space: FreeSpace;
  readonly proposer: ChangeProposer;
  readonly requests: DatabaseRequests;
  readonly rollout: DatabaseMember['rollout'];
  readonly exchangeRollout: DatabaseMember['exchangeRollout'];
  readonly work: DatabaseMember['work'];
  readonly usage: DatabaseMember['usage'];
}

/** The parts of a member that run one database. */
export class ServedDatabase implements RequestParts {
  readonly member: DatabaseMember;
  readonly runner: TenantRunner;
  readonly code: MemberCode;
  readonly deploys: Deploys;
  readonly operations: TenantOperations;
  readonly queues: TenantQueues;
  readonly onCopies: QueriesOnCopies;
  readonly walks: MigrationWalks;
  readonly uploads: Uploads;
  readonly requests: TenantRequests;
  readonly accepted: AcceptedWork;
  #isAnnounced = false;

  constructor(shared: TenantMember, parts: SharedParts, database: string, options: DatabaseOptions) {
    const { runner, scratch, tenantBytesMax } = options;
    const suitsOthers = (id: number): boolean =>
      [...parts.all()].every((each) => each === this || each.deploys.isServedBy(id));
    const noteOrdered: DatabaseMember['noteOrdered'] = (group, actions) => {
      for (const { machine = database, name, args } of actions.flatMap((action) => orderedBy(action) ?? [])) {
        const receiver = [...parts.all()].find((each) => each.member.database === machine);
        // The arguments may be those of any caller.
        if (receiver?.runner.code.commands.includes(name) === true)
          receiver.deploys.noteCall(name, args, ANY_VERSION, group);
      }
    };
    const member = (this.member = {
      noteOrdered,
      ...shared,
      database,
      runner,
      suitsOthers,
      requests: parts.requests,
      rollout: parts.rollout,
      exchangeRollout: parts.exchangeRollout,
      work: parts.work,
      usage: parts.usage,
    });
    this.runner = runner;
    this.code = new MemberCode(member, () => this.deploys.checkAccepted());
    this.deploys = new Deploys(member, this.code, scratch);
    this.operations = new TenantOperations(member, { ...parts, deploys: this.deploys }, tenantBytesMax);
    this.queues = new TenantQueues(member, this.operations);
    this.onCopies = new QueriesOnCopies(member, this.operations, this.queues);
    this.walks = new MigrationWalks(member, this);
    this.uploads = new Uploads(member, parts.space, scratch, tenantBytesMax);
    this.requests = new TenantRequests(member, this);
    this.accepted = new AcceptedWork(member, {
      queues: this.queues,
      operations: this.operations,
      admit: (...calls) => this.requests.admit(...calls),
    });
  }

  /** Resolves and rejects as `Deploys.start` does. */
  async checkRelease(client: ClientSource | undefined, joint: JointVerdict): Promise<void> {
    await this.deploys.start(client, joint);
    this.#isAnnounced = true;
  }

  /** It counts as accepted only once the other members have heard of it. */
  get releaseState(): ReleaseState {
    const { state } = this.deploys;
    return state.kind === 'accepted' && !this.#isAnnounced ? { kind: 'checking' } : state;
  }

  /** The batches that began before that time. */
  runningSince(time: number): Running[] {
    return [this.queues, this.onCopies].flatMap((each) => each.runningSince(time));
  }

  /** Call it once a second. */
  keepUp(): void {
    void this.deploys.refresh();
    this.queues.shorten();
    this.walks.forgetAbandoned();
    this.uploads.forgetIdle();
  }
}
