import type { Deploys, MemberDeploys } from '@flotilla/machine/internal';
import { DatabaseCheck } from './deploys/database-check.js';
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
  readonly deploys: MemberDeploys;
  readonly mending: Mending;
  readonly space: FreeSpace;
  readonly proposer: ChangeProposer;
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

  constructor(shared: TenantMember, parts: SharedParts, database: string, options: DatabaseOptions) {
    const { runner, scratch, tenantBytesMax } = options;
    const { requests, handOvers } = parts.deploys.member;
    const member = (this.member = {
      ...shared,
      database,
      runner,
      requests,
      handOvers,
      work: parts.work,
      usage: parts.usage,
    });
    this.runner = runner;
    this.deploys = parts.deploys.byMachine.get(database) as Deploys;
    parts.deploys.examiners.set(database, new DatabaseCheck(member, this.deploys.own, scratch));
    this.code = new MemberCode(member, () => this.deploys.checkAccepted());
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

  /** The batches that began before that time. */
  runningSince(time: number): Running[] {
    return [this.queues, this.onCopies].flatMap((each) => each.runningSince(time));
  }

  /** Call it once a second. */
  keepUp(): void {
    this.queues.shorten();
    this.walks.forgetAbandoned();
    this.uploads.forgetIdle();
  }
}
