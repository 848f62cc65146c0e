import type { ProposalSink } from '@flotilla/cluster';
import type { FlotillaError } from '@flotilla/errors';
import { invalidArgument, limitExceeded, toFlotillaError } from '@flotilla/errors/internal';
import {
  type CallOperation,
  checkCommand,
  type Command,
  decodeCommand,
  encodeCommand,
  GROUP_WIDE_VSHARD,
  invalidCommand,
  isErrorBody,
  keepingSearchesWhole,
  LEVEL_12_COMMAND_VERSION,
  needingKeptKeys,
  REQUEST_BYTES_MAX,
  SHARDED_KEYSPACE,
  sparingReservedKeys,
  vshardOfCommand,
} from '@flotilla/protocol/internal';
import { BoundedCache } from '@flotilla/runtime/internal';
import { decodeSessionEnvelope, encodeSessionEnvelope, type SessionEnvelope } from '@flotilla/wire/internal';
import { needsTime } from '../expiry/key-expiry.js';
import { isLeadersOwn, withExactTtl } from '../lease/lease.js';
import { noMachine } from '../state-machine/call-handler.js';
import { admitCommand } from './copy-budget.js';
import type { EndpointContext } from './endpoint-context.js';
import type { FullNode } from './endpoint-node.js';
import type { ExpiryKeeper } from './expiry-keeper.js';
import type { LeaderCache } from './leader-cache.js';
import type { LeaseKeeper } from './lease-keeper.js';
import { checkOwner, storeFor, withCause } from './refusals.js';
import { type Metered, type MeteredOperation, meteredOperation, type RequestMeter } from './request-meter.js';
import { type Requester, SlotTable } from './pending-requests.js';
import type { SessionTrimmer } from './session-trimmer.js';
import { type AdmittedWrite, WriteAdmission } from './write-admission.js';

interface Waiting extends Metered, AdmittedWrite {
  /** For a call, those of its entry, once that is known. */
  bytes: number;
  isAdmitted: boolean;
  /** See `CallRequest.proposeWhenRoom`. */
  ended: ((isCommitted: boolean) => void) | undefined;
}

/** An envelope with a valid command. */
interface Checked {
  readonly bytes: Uint8Array;
  readonly envelope: Extract<SessionEnvelope, { kind: 'bare' | 'command' }>;
  readonly command: Command;
}

/** The ids of so many cancelled requests are remembered for each client. */
const CANCELLED_MAX = 256;
/** Bytes that an envelope may have around its command. */
const ENVELOPE_BYTES_MAX = REQUEST_BYTES_MAX + 64;

/** Proposes the commands of clients and returns the results. A proposal costs one slot and no promise. */
export class Proposals implements ProposalSink {
  readonly leavesBytesUnchanged = true;
  readonly #node: FullNode;
  readonly #groups: EndpointContext['groups'];
  readonly #leaders: LeaderCache;
  readonly #countRequest: EndpointContext['countRequest'];
  readonly #writeBudgetOf: EndpointContext['writeBudgetOf'];
  readonly #meter: RequestMeter;
  readonly #expiry: ExpiryKeeper;
  readonly #sessions: SessionTrimmer;
  readonly #leases: LeaseKeeper;
  readonly #admission: WriteAdmission;
  readonly #waiting = new SlotTable<Waiting>();
  readonly #cancelled = new WeakMap<Requester, BoundedCache<number, true>>();
  /** The operation in the envelope that is being checked, for the metrics of a refusal. */
  #operation: MeteredOperation = 'malformed';
  #refusal: FlotillaError | undefined;

  constructor(
    { node, groups, leaders, meter, runtime, countRequest, writeBudgetOf }: EndpointContext,
    expiry: ExpiryKeeper,
    sessions: SessionTrimmer,
    leases: LeaseKeeper,
  ) {
    this.#sessions = sessions;
    this.#expiry = expiry;
    this.#groups = groups;
    this.#leaders = leaders;
    this.#node = node;
    this.#countRequest = countRequest;
    this.#writeBudgetOf = writeBudgetOf;
    this.#meter = meter;
    this.#admission = new WriteAdmission(node, runtime.memory?.()?.totalBytes);
    this.#leases = leases;
  }

  /** Proposals without an outcome. */
  get pending(): number {
    return this.#waiting.size;
  }

  /** Answers all later proposals with this error. */
  refuseNew(error: FlotillaError): void {
    this.#refusal = error;
  }

  /** Checks and proposes an envelope; its result, or why it was refused, goes to the requester. */
  propose(requester: Requester, id: number, group: number, envelope: Uint8Array): void {
    if (this.#refusal !== undefined) return requester.fail(id, this.#refusal);
    const begun = this.#meter.now();
    let checked: Checked | undefined;
    try {
      checked = this.#checked(group, envelope);
    } catch (error) {
      this.#meter.failed({ begun, operation: this.#operation }, error);
      requester.fail(id, error);
      return;
    }
    const operation = this.#operation;
    const waiting: Waiting = {
      requester,
      id,
      group,
      bytes: envelope.length,
      begun,
      operation,
      isAdmitted: false,
      ended: undefined,
    };
    const slot = this.#waiting.put(waiting);
    if (checked === undefined) return this.#node.submit(group, envelope, this, slot);
    if (checked.command.operation.kind === 'call') return this.#call(group, checked, waiting, slot);
    this.#whenRoom(checked.command, waiting, (error) =>
      error === undefined ? this.#write(group, checked, slot) : this.failed(slot, error),
    );
  }

  /** Drops a proposal that still waits for room. The handler of a call may end it too. */
  cancel(requester: Requester, id: number): void {
    this.#admission.cancel(requester, id);
    if (this.#groups.calls === undefined) return;
    const ids = this.#cancelled.get(requester) ?? new BoundedCache(CANCELLED_MAX);
    this.#cancelled.set(requester, ids);
    ids.set(id, true);
  }

  #whenRoom(command: Command, waiting: Waiting, proceed: (error?: FlotillaError) => void): void {
    if (this.#admission.admit(waiting)) return this.#admitted(waiting, proceed);
    this.#admission.hold(waiting, vshardOfCommand(command), (error) =>
      error === undefined ? this.#admitted(waiting, proceed) : proceed(error),
    );
  }

  #admitted(waiting: Waiting, write: () => void): void {
    const { group } = waiting;
    waiting.isAdmitted = true;
    this.#leases.beforeWrite(group, this.#admission.backlogMs(group), this.#admission.admittedBytes, write);
  }

  #write(group: number, checked: Checked, slot: number): void {
    if (this.#expiry.mayWrite(group, checked.command)) this.#submit(group, checked, slot);
    else this.#hold(group, checked, slot);
  }

  /** The typed machine decides what goes into the log. */
  #call(group: number, { envelope, command }: Checked, waiting: Waiting, slot: number): void {
    const { keyspace } = command;
    const operation = command.operation as CallOperation;
    const fail = (error: unknown): void => this.failed(slot, toFlotillaError(error));
    const entryOf = (logged: CallOperation): Uint8Array =>
      encodeSessionEnvelope({ ...envelope, command: encodeCommand({ keyspace, operation: logged }) });
    try {
      if (this.#groups.calls === undefined) throw noMachine();
      if (keyspace !== SHARDED_KEYSPACE) throw invalidCommand('keyspace', 'instances are in keyspace 0');
      if (operation.effect !== undefined)
        throw invalidCommand('operation', 'only the leader writes the changes of a call');
      this.#groups.calls.call({
        group,
        operation,
        session: envelope.kind === 'command' ? envelope : undefined,
        isLeader: () => this.#leaders.leads(group),
        isCancelled: () => waiting.requester.closed || this.#cancelled.get(waiting.requester)?.get(waiting.id) === true,
        store: () => storeFor(this.#groups, group, command),
        answer: (result) => this.applied(slot, group, 0, 0, result),
        propose: (logged) => this.#submitWithinBudget(group, command, entryOf(logged), slot),
        proposeWhenRoom: (logged, ended) => {
          waiting.ended = ended;
          return this.#submitWhenRoom(command, entryOf(logged), waiting, slot);
        },
        fail,
      });
    } catch (error) {
      fail(error);
    }
  }

  /** A call asks for room only now: while it waits for the processor, it must not keep other writes from the links. */
  #submitWhenRoom(command: Command, entry: Uint8Array, waiting: Waiting, slot: number): Promise<void> | undefined {
    const wait: { isOver: boolean; end?: () => void } = { isOver: false };
    waiting.bytes = entry.length;
    this.#whenRoom(command, waiting, (error) => {
      if (error === undefined) this.#submitWithinBudget(waiting.group, command, entry, slot);
      else this.failed(slot, error);
      wait.isOver = true;
      wait.end?.();
    });
    return wait.isOver ? undefined : new Promise((resolve) => (wait.end = resolve));
  }

  #hold(group: number, checked: Checked, slot: number): void {
    this.#expiry.holdWrite(group, {
      command: checked.command,
      bytes: checked.bytes.length,
      proceed: (error) => (error === undefined ? this.#submit(group, checked, slot) : this.failed(slot, error)),
    });
  }

  #submit(group: number, { bytes, envelope, command }: Checked, slot: number): void {
    let entry = bytes;
    try {
      const logged = this.#forLog(group, command);
      if (logged !== command) entry = encodeSessionEnvelope({ ...envelope, command: encodeCommand(logged) });
    } catch (error) {
      return this.failed(slot, toFlotillaError(error));
    }
    this.#submitWithinBudget(group, command, entry, slot);
  }

  #submitWithinBudget(group: number, command: Command, entry: Uint8Array, slot: number): void {
    const budget = this.#writeBudgetOf(group);
    const refusal = budget && admitCommand(budget, command, entry.length);
    if (refusal === undefined) this.#node.submit(group, entry, this, slot);
    else this.failed(slot, refusal);
  }

  /** Keeps an invalid envelope, which every replica would reject, out of the log. Undefined: it holds no command. */
  #checked(group: number, bytes: Uint8Array): Checked | undefined {
    this.#operation = 'malformed';
    if (bytes.length > ENVELOPE_BYTES_MAX) throw requestTooLarge(bytes.length);
    const envelope = decodeSessionEnvelope(bytes);
    if (envelope.kind === 'register' || envelope.kind === 'expire') {
      this.#operation = 'session';
      return undefined;
    }
    const command = decodeCommand(envelope.command);
    this.#operation = meteredOperation(command.operation.kind);
    checkCommand(command, envelope.command.length);
    checkProposable(command);
    // A replica of release 0.11 would stop at it.
    if (envelope.command[0] === LEVEL_12_COMMAND_VERSION)
      throw invalidCommand('operation', 'only the leader sets the flags of this put');
    this.#groups.files?.checkWrite(command, group);
    const vshard = vshardOfCommand(command);
    checkOwner(this.#node, group, command.keyspace, vshard);
    this.#countRequest(group, command.keyspace, vshard);
    if (envelope.kind === 'command' && envelope.vshard !== (vshard ?? GROUP_WIDE_VSHARD)) {
      const owner = command.keyspace === SHARDED_KEYSPACE && vshard !== undefined ? vshard : 'the whole group';
      const message = `the session is of vShard ${envelope.vshard}, the command of ${owner}; nothing was written`;
      throw invalidArgument('vshard', 'not the vShard of the command', { message });
    }
    return { bytes, envelope, command };
  }

  /** The command with what the leader adds to it; the same object if it goes into the log as it is. */
  #forLog(group: number, sent: Command): Command {
    let command = sparingReservedKeys(sent) ?? sent;
    const hasLevel12 = this.#node.mayUse(LEVEL_12_COMMAND_VERSION);
    command = keepingSearchesWhole(command, hasLevel12) ?? command;
    if (hasLevel12) command = needingKeptKeys(command) ?? command;
    command = withExactTtl(command) ?? command;
    if (needsTime(command.operation, command.owner))
      command = { ...command, time: this.#expiry.timeForLog(group, command) };
    const store = this.#groups.machine(group)?.store;
    const fullQuota = store && this.#groups.quota.forLog(group, command, store);
    return fullQuota === undefined ? command : { ...command, fullQuota };
  }

  applied(slot: number, _group: number, _index: number, _term: number, result: Uint8Array): void {
    const waiting = this.#waiting.take(slot);
    if (waiting === undefined) return;
    waiting.ended?.(true);
    this.#sessions.applied(result);
    this.#meter.ended(waiting, isErrorBody(result) ? 'refused' : 'ok');
    waiting.requester.answer(waiting.id, result);
    if (waiting.isAdmitted) this.#admission.ended(waiting);
  }

  failed(slot: number, error: FlotillaError): void {
    const waiting = this.#waiting.take(slot);
    if (waiting === undefined) return;
    waiting.ended?.(false);
    const refusal = withCause(this.#node, error);
    this.#meter.failed(waiting, refusal);
    waiting.requester.fail(waiting.id, refusal);
    if (waiting.isAdmitted) this.#admission.ended(waiting);
  }
}

/** @throws {FlotillaError} InvalidArgument for a command that no client may propose */
function checkProposable(command: Command): void {
  const { operation } = command;
  if (operation.kind === 'leaseExpire') throw invalidCommand('operation', 'leases are expired by their leader');
  if (operation.kind === 'query') throw invalidCommand('operation', 'a query is read, not proposed');
  if (operation.kind === 'range' && operation.listing !== undefined)
    throw invalidCommand('operation', 'a listing is read, not proposed');
  if (isLeadersOwn(command)) throw invalidCommand('operation', 'only the leader writes checkpoints and exact grants');
}

function requestTooLarge(length: number): FlotillaError {
  const message = `request too large: ${length} bytes, limit ${ENVELOPE_BYTES_MAX}; nothing was written`;
  return limitExceeded('request bytes', ENVELOPE_BYTES_MAX, length, message);
}
