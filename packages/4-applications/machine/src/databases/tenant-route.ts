import type { CallHandler, CallRequest, MachinesReport, QueryRequest } from '@flotilla/kv/internal/endpoint';
import type { Steps } from '@flotilla/machine-format/internal';
import type { Batch } from '@flotilla/protocol/internal';
import type { InstanceAddress } from '../instance/instance-address.js';
import type { Message, MessagesRun } from '../leader/batch-runner.js';
import type { StoredInstance } from '../outbox/outbox-keeper.js';
import type { ProposedOutbox } from '../outbox/proposed-outbox.js';
import type { TimersRun } from '../timers/timer-keeper.js';

/** The three ways from timers and outboxes to the log, as `Proposer` has them. For a tenant they wait in its queue. */
export interface TenantQueue {
  runTimers(untilMs: number): Promise<TimersRun>;
  deliver(messages: readonly Message[], beforeLog: () => Steps): Promise<MessagesRun>;
  edit<T>(edit: (outbox: ProposedOutbox) => T): Promise<T>;
}

/** What `@flotilla/tenants` does for the databases of this member. */
export interface TenantRoute {
  /** @throws {FlotillaError} LimitExceeded if no tenant can have the key */
  checkKey(key: string | undefined): void;
  /** @throws {FlotillaError} NotReady */
  queueOf(tenant: StoredInstance): TenantQueue;
}

/** Serves the calls and queries that the `CallDispatcher` finds to be for a database. */
export interface DatabaseHandler extends TenantRoute {
  /** False if the call is for a typed machine. */
  ownsCall(request: CallRequest, instance: InstanceAddress, batch: Batch): boolean;
  ownsQuery(request: QueryRequest, instance: InstanceAddress, batch: Batch): boolean;
  call(request: CallRequest, instance: InstanceAddress, batch: Batch): void;
  query(request: QueryRequest, instance: InstanceAddress, batch: Batch): void;
  addToReport(report: MachinesReport): MachinesReport;
  isFollowed(): boolean;
  readonly keepFiles: NonNullable<CallHandler['keepFiles']>;
}
