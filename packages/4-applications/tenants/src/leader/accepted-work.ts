// No caller would send a timer or a message again. So whatever is wrong with its tenant must only make it wait: each
// error here reaches the keeper of timers or the sender, and they try again. Only its own command can fail it.
import { type FlotillaError, isFlotillaError } from '@flotilla/errors';
import {
  type CommandOrigin,
  dueTimers,
  type MigrationList,
  type RanBatch,
  type Replayed,
  type TenantQueue,
  waitAfter,
} from '@flotilla/machine/internal';
import {
  callOf,
  isEndlessCall,
  isRefusal,
  staleRun,
  type Steps,
  throwIfRefused,
} from '@flotilla/machine-format/internal';
import type { Call } from '@flotilla/protocol/internal';
import { tenantName } from '../format/tenant-errors.js';
import type { DatabaseMember } from '../tenant-member.js';
import { lacksSpace } from './batches.js';
import type { TenantAddress, WorkJob, WriteJob } from './jobs.js';
import { type InTurn, MessageBatches } from './message-batches.js';
import { instanceOf, type PreparedTenant } from './prepared-tenant.js';
import type { TenantQueues } from './tenant-queues.js';
import type { TenantOperations } from './tenant-operations.js';
import { runBothPasses } from './two-passes.js';

/** In a thread, the command of a timer or a message is ended after this time (ms). */
const COMMAND_MS_MAX = 600_000;
const NOBODY: WriteJob['request'] = { session: undefined, answer: () => undefined, fail: () => undefined };

/** A timer or a message. */
export type AcceptedCall = readonly [call: Call, origin: CommandOrigin];

interface AcceptedParts {
  readonly queues: TenantQueues;
  readonly operations: TenantOperations;
  /**
   * Resolves to how many of the first calls this member's code can run, which is at least one, and to the migrations
   * that they need. Rejects if another member should run them, or none can.
   */
  readonly admit: (
    group: number,
    calls: readonly AcceptedCall[],
  ) => Promise<{ readonly count: number; readonly given: MigrationList | undefined }>;
}

interface AcceptedCalls<T> {
  readonly calls: readonly AcceptedCall[];
  readonly replay: (tenant: PreparedTenant, batch: RanBatch) => Replayed<T>;
  readonly beforeLog?: () => Steps;
}

type Waiting = Parameters<WorkJob['run']>[0];
type Editor = ReturnType<TenantOperations['work']['editorOf']>;

/** A change of a mailbox that waits for its turn. `log` gets its entry, if it has one. */
interface Edit {
  run(editor: Editor, log: (work: Uint8Array) => Promise<void>): Promise<void>;
  fail(error: unknown): void;
}

/** Runs the timers and messages of one database's tenants, and logs what becomes of their effects and messages. */
export class AcceptedWork {
  readonly #member: DatabaseMember;
  readonly #parts: AcceptedParts;
  /** By tenant. They share one turn, since each needs a round trip but no SQL. */
  readonly #edits = new Map<string, Edit[]>();
  readonly #messages = new MessageBatches();

  constructor(member: DatabaseMember, parts: AcceptedParts) {
    this.#member = member;
    this.#parts = parts;
  }

  queueOf(address: TenantAddress): TenantQueue {
    return {
      runTimers: async (untilMs) => {
        const run = await new Promise<Awaited<ReturnType<TenantQueue['runTimers']>>>((resolve, reject) => {
          this.#parts.queues.addWork(address, {
            name: 'a timer',
            run: (waiting) => this.#runTimers(address, waiting, untilMs).then(resolve, reject),
          });
        }).catch((error: unknown) => ({ failures: [], wait: waitAfter(error) }));
        const { wait } = run;
        // The status shows the reason to an operator, who needs the key to drop the timer.
        return { ...run, wait: wait && { ...wait, reason: `${tenantName(address.key)} waits: ${wait.reason}` } };
      },
      deliver: (messages, beforeLog) => {
        const inTurn: InTurn = (work) =>
          this.#parts.queues.addWork(address, {
            name: 'a message',
            run: (waiting) => work((...batch) => this.#runMessages(address, waiting, ...batch)),
          });
        return this.#messages.deliver(address.key, inTurn, messages, beforeLog);
      },
      edit: (edit) =>
        new Promise((resolve, fail) => {
          const run: Edit['run'] = async (editor, log) => {
            const { work, result } = editor(edit);
            if (work !== undefined) await log(work);
            resolve(result);
          };
          this.#addEdit(address, { run, fail });
        }),
    };
  }

  async #runTimers(address: TenantAddress, waiting: Waiting, untilMs: number): ReturnType<TenantQueue['runTimers']> {
    const { operations } = this.#parts;
    const instance = instanceOf(await operations.prepare(address, true));
    const due = [...dueTimers(instance.store, instance.address.stored, untilMs)];
    if (due[0] === undefined) return { failures: [], wait: undefined };
    const end = due.findIndex(
      (timer) => operations.work.missingForTimer(instance.address.machine, timer) !== undefined,
    );
    if (end === 0) {
      await this.#offerToOthers(address, due[0][1]);
      const tenant = await operations.prepare(address, true);
      const { work, result } = operations.work.setTimersAside(instanceOf(tenant), due);
      if (!(await operations.withoutChange(tenant, 'confirm', []).log({ work }))) throw staleRun();
      return result;
    }
    const ids = due.map(([id]) => id);
    return await this.#run(address, waiting, {
      calls: due.slice(0, end < 0 ? Infinity : end).map(([dueTimer, call]) => [call, { dueTimer }]),
      replay: (tenant, batch) => operations.work.replayTimers(instanceOf(tenant), batch, ids),
    });
  }

  async #runMessages(
    address: TenantAddress,
    waiting: Waiting,
    ...[messages, beforeLog]: Parameters<TenantQueue['deliver']>
  ): ReturnType<TenantQueue['deliver']> {
    const { work } = this.#parts.operations;
    const missing = messages.map((message) => work.missingForMessage(this.#member.database, message));
    const end = missing.findIndex((reason) => reason !== undefined);
    if (messages[0] !== undefined && missing[0] !== undefined) {
      await this.#offerToOthers(address, messages[0].call);
      return { refusals: [], thrown: new Map(), wait: { for: 'code', reason: missing[0] } };
    }
    return await this.#run(address, waiting, {
      calls: messages.slice(0, end < 0 ? Infinity : end).map(({ call, sender }) => [call, { sender }]),
      replay: (tenant, batch) => work.replayMessages(instanceOf(tenant), batch, messages),
      beforeLog,
    });
  }

  /** For a call that this member's code cannot take. Rejects if it hands the group to a member with other code. */
  async #offerToOthers({ group }: TenantAddress, { name }: Call): Promise<void> {
    // With its arguments, the call would be recorded as one that this member's release knows.
    await this.#parts.admit(group, [[callOf(name, []), {}]]).catch((error: unknown) => {
      if (!isFlotillaError(error, 'InvalidArgument')) throw error;
    });
  }

  async #run<T>(address: TenantAddress, waiting: Waiting, { calls, replay, beforeLog }: AcceptedCalls<T>): Promise<T> {
    const [{ operations, admit }, { runtime }] = [this.#parts, this.#member];
    const { count, given } = await admit(address.group, calls);
    let tenant = await operations.prepare(address, true, given);
    if (operations.isOutdated(tenant)) {
      const requests = calls.slice(0, 1).map(([call, origin]) => ({ caller: undefined, calls: [call], origin }));
      await operations.migrate(tenant, { kind: 'commands', requests });
      tenant = await operations.prepare(address, true, given);
    }
    const endsAt = runtime.now() + COMMAND_MS_MAX;
    const jobs = calls.slice(0, count).map(([call, origin]): WriteJob => ({
      request: NOBODY,
      task: { kind: 'calls', caller: undefined, calls: [call], origin },
      isCancelled: () => runtime.now() > endsAt,
    }));
    const attempt = async (callsMax: number): Promise<T> => {
      using ran = await runBothPasses(operations, tenant, {
        jobs,
        unended: () => [...jobs, ...waiting()],
        alwaysReplays: true,
        callsMax,
        replay: (batch) =>
          replay(tenant, {
            ...batch,
            calls: batch.calls.map((each) => ({ ...each, trouble: troubleIn(each.outcome, waiting) })),
          }),
      });
      const { work, result } = ran.replayed as Replayed<T>;
      // Each timer that has run is deleted, and each message has a receipt.
      if (work !== undefined && !(await ran.log({ work, beforeLog }))) throw staleRun();
      return result;
    };
    // The first one may be a delete.
    return await attempt(Infinity).catch((error: unknown) =>
      count > 1 && lacksSpace(error) ? attempt(1) : Promise.reject(error as Error),
    );
  }

  #addEdit(address: TenantAddress, edit: Edit): void {
    const known = this.#edits.get(address.key);
    if (known !== undefined) return void known.push(edit);
    const edits = [edit];
    this.#edits.set(address.key, edits);
    this.#parts.queues.addWork(address, { name: 'its outbox', run: () => this.#runEdits(address, edits) });
  }

  /** They need neither the file nor its migrations. */
  async #runEdits(address: TenantAddress, edits: readonly Edit[]): Promise<void> {
    const { operations } = this.#parts;
    this.#edits.delete(address.key);
    try {
      const tenant = await operations.prepare(address, true);
      const [editor, entry] = [
        operations.work.editorOf(instanceOf(tenant)),
        operations.withoutChange(tenant, 'confirm', []),
      ];
      const log = async (work: Uint8Array): Promise<void> => {
        if (!(await entry.log({ work }))) throw staleRun();
      };
      await Promise.all(edits.map((edit) => edit.run(editor, log).catch((error: unknown) => edit.fail(error))));
    } catch (error) {
      for (const edit of edits) edit.fail(error);
    }
  }
}

/** The error of a command that has met a full tenant or disk, or that was ended for the sake of `copyFrom`. */
function troubleIn(outcome: Uint8Array, waiting: Waiting): FlotillaError | undefined {
  try {
    if (isRefusal(outcome)) throwIfRefused(outcome);
    return undefined;
  } catch (error) {
    const isForReplacement = isEndlessCall(error) && waiting().some(({ task }) => task.kind === 'replace');
    return isFlotillaError(error, 'QuotaExceeded') || isForReplacement ? (error as FlotillaError) : undefined;
  }
}
