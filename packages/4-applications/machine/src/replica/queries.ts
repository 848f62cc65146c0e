import { equals, utf8Encode } from '@flotilla/bytes/internal';
import type { StateAnswer } from '@flotilla/client/internal/machine';
import { invalidArgument, isFlotillaError, shown } from '@flotilla/errors/internal';
import type { KvGroups, KvStore } from '@flotilla/kv';
import { hasEntryWithin } from '@flotilla/kv/internal';
import { growthRefusal, type QueryRequest } from '@flotilla/kv/internal/endpoint';
import {
  encodeReply,
  failureOutcome,
  type Head,
  type InstanceState,
  isReturned,
  keyWithSuffix,
  returned,
  type Steps,
} from '@flotilla/machine-format/internal';
import type { Runtime } from '@flotilla/runtime';
import { type Admission, refusalIn } from '../deploys/admission.js';
import { argumentsOf } from '../instance/arguments.js';
import type { InstanceAddress } from '../instance/instance-address.js';
import { timeAfter } from '../instance/instance-time.js';
import type { MachineCode } from '../instance/machine-code.js';
import { headIn } from '../instance/stored-instance.js';
import type { Leadership } from '../leader/leadership.js';
import {
  ANY_VERSION,
  type Batch,
  type Call,
  entriesPrefix,
  headOfEntry,
  keyspacePrefix,
  NO_KEY,
  STATE_CALL,
  toOneByteString,
} from '@flotilla/protocol/internal';
import { checkAttempt } from '../outbox/attempt-fence.js';
import type { CheckedClock } from './checked-clock.js';
import type { CodeChoice } from './code-choice.js';
import type { CommittedStates } from './committed-states.js';
import { requireWholeState } from './imported-parts.js';
import type { JobQueues } from './job-queues.js';
import type { MachineTable } from './machine-table.js';
import type { MemberCode } from './member-code.js';
import type { RunMeter } from './run-meter.js';

/** The reply about an instance that its listing no longer finds. */
const NOT_FOUND = /* @__PURE__ */ encodeReply({ kind: 'outcomes', outcomes: [] });

export interface QueryParts {
  readonly groups: KvGroups;
  readonly runtime: Runtime;
  readonly clock: CheckedClock;
  readonly meter: RunMeter;
  readonly machines: MachineTable;
  readonly leadership: Leadership;
  readonly members: MemberCode;
  readonly committed: CommittedStates;
  readonly jobs: JobQueues;
  /** Stores an instance in the shape of a version. */
  readonly migrate: (group: number, store: KvStore, address: InstanceAddress, version: number) => Promise<unknown>;
}

/** Answers queries from committed states. They do not wait for commands. */
export class Queries {
  readonly #parts: QueryParts;

  constructor(parts: QueryParts) {
    this.#parts = parts;
  }

  answer(request: QueryRequest, address: InstanceAddress, batch: Batch): void {
    this.enqueue(address, this.#answer(request, address, batch), request.fail);
  }

  /** The queries of one instance run one after another, since they share its decoded state. */
  enqueue({ stored }: InstanceAddress, steps: Steps, fail: (error: unknown) => void): void {
    this.#parts.jobs.add(`queries${stored}`, steps, fail);
  }

  *#answer(request: QueryRequest, address: InstanceAddress, batch: Batch): Steps {
    request.answer(yield* this.replyTo(request, address, batch));
  }

  /** Only for steps that were enqueued. The batch's `caller` is read only if the reply depends on it. */
  replyTo(request: QueryRequest, address: InstanceAddress, batch: Batch): Steps<Uint8Array> {
    // A local query needs no majority, so no query waits for the check.
    void this.#parts.clock.check(request.group);
    if (batch.question === 'found' || batch.within !== undefined) return this.#forListing(request, address, batch);
    if (batch.question !== 'kind') requireWholeState(request.store(), address.stored);
    return batch.version === ANY_VERSION
      ? this.#forClient(request, address, batch)
      : this.#forMember(request, address, batch);
  }

  /** A member is answered in its own version, unless the instance has a later one. */
  *#forMember(request: QueryRequest, address: InstanceAddress, batch: Batch): Steps<Uint8Array> {
    const { machines, members } = this.#parts;
    const store = request.store();
    const hasQuery =
      machines.find(store, address)?.has('queries', batch.version, (batch.calls[0] as Call).name) === true &&
      members.isFit(address.machine);
    // The caller has the code, and runs the query itself.
    if (!hasQuery || this.#admit(request, address, batch)?.count === 0)
      return encodeReply({ kind: 'otherVersion', version: ANY_VERSION });
    const code = machines.require(request.group, store, address);
    return yield* this.#withState(request, address, (state) => {
      const version = Math.max(state.current.version, Math.min(batch.version, code.version));
      return this.#run(code, address, state, version, { calls: batch.calls });
    });
  }

  /**
   * The state or a query of an instance that a listing has found. What it is answered from still matches the search.
   */
  *#forListing(request: QueryRequest, address: InstanceAddress, batch: Batch): Steps<Uint8Array> {
    const { machines, members, leadership } = this.#parts;
    const store = request.store();
    if (!isStillFound(store, address, batch)) return NOT_FOUND;
    // A small state is whole at any time, and need not hold up the listing.
    if (headIn(store, address.stored).parts > 0) requireWholeState(store, address.stored);
    const code = machines.require(request.group, store, address);
    const choice = members.choice(address.machine);
    if (!choice.isFit) leadership.handOverTo(request.group, choice.fitMembers);
    const refusal = yield* refusalIn(this.#admit(request, address, batch));
    if (refusal !== undefined) return failureOutcome(refusal);
    const wanted = batch.version === ANY_VERSION ? choice.version : Math.min(batch.version, code.version);
    return yield* this.#withState(request, address, (state) => {
      if (state.head.id === 0) return NOT_FOUND;
      const version = Math.max(wanted, state.current.version);
      if ((batch.calls[0] as Call).name !== STATE_CALL.name) return this.#run(code, address, state, version, batch);
      try {
        return returned(code.stateToRead(version, state));
      } catch (error) {
        return failureOutcome(error, batch.caller);
      }
    });
  }

  /** A client is answered in the version in which commands run. */
  *#forClient(request: QueryRequest, address: InstanceAddress, batch: Batch): Steps<Uint8Array> {
    const { calls, question } = batch;
    const { machines, members, leadership } = this.#parts;
    const [store, call] = [request.store(), calls[0] as Call];
    const head = headIn(store, address.stored);
    let argumentsVersion: number | undefined;
    try {
      const read = (suffix: string): Uint8Array | undefined =>
        store.latest(keyWithSuffix(address.stored, suffix))?.value;
      argumentsVersion = batch.attempt && checkAttempt(batch.attempt, head, read).version;
    } catch (error) {
      return failureOutcome(error);
    }
    // What is stored can be shown even if no member has the code any more.
    if (
      question === 'state' &&
      head.id !== 0 &&
      head.former === undefined &&
      members.runnersOf(address.machine).length === 0
    ) {
      return returned({ version: ANY_VERSION } satisfies StateAnswer);
    }
    const code = machines.require(request.group, store, address);
    const choice = members.choice(address.machine);
    if (!choice.isFit) leadership.handOverTo(request.group, choice.fitMembers);
    const isOwn = code.hasInAnyVersion(call.name) || code.has('queries', code.version, call.name);
    const holders = isOwn ? [] : (machines.deploysOf(address.machine)?.membersWith(call.name) ?? []);
    if (question === 'kind') return returned(kindOfName(code, choice, address, call.name, holders));
    const version = Math.max(choice.version, head.version);
    if (question === undefined) {
      const refusal = yield* refusalIn(this.#admit(request, address, batch));
      if (refusal !== undefined) return failureOutcome(refusal);
      // An older release may have a query that this member's has removed.
      if (!code.has('queries', version, call.name)) leadership.handOverTo(request.group, holders);
      return yield* this.#withState(request, address, (state) =>
        this.#run(code, address, state, version, batch, argumentsVersion),
      );
    }
    if (needsConversion(head, version, call)) {
      const outcome = yield* this.#withState(request, address, (state) =>
        state.head.id === head.id ? convertedState(code, state, version, batch.caller) : 'changed',
      );
      if (outcome instanceof Uint8Array) return outcome;
      if (outcome === undefined) yield this.#parts.migrate(request.group, store, address, version);
    }
    return returned({ version, fields: version <= code.version ? code.fields(version) : [] } satisfies StateAnswer);
  }

  /** Undefined if nothing needs to be checked. @throws {FlotillaError} as `TypedCalls.query` does */
  #admit(
    { group, isStale }: QueryRequest,
    { machine }: InstanceAddress,
    { version, calls }: Batch,
  ): Admission | undefined {
    const [{ machines, members }, call] = [this.#parts, calls[0] as Call];
    if (call.name === STATE_CALL.name) return undefined;
    const asker = { isStale, ofMember: version !== ANY_VERSION };
    return machines.callsOf(machine)?.query(group, call, members.knownChoice(machine), asker);
  }

  #run(
    code: MachineCode,
    address: InstanceAddress,
    state: InstanceState,
    version: number,
    batch: Pick<Batch, 'calls' | 'caller'>,
    argumentsVersion?: number,
  ): Uint8Array {
    const { runtime, clock, meter } = this.#parts;
    const begun = runtime.now();
    const context = {
      key: address.userKey ?? NO_KEY,
      now: timeAfter(state.head.timeMs, clock.nowMs()),
      argumentsVersion,
      get caller() {
        return batch.caller;
      },
    };
    const outcome = code.query(state, version, batch.calls[0] as Call, context);
    meter.ran(address.machine, 'query', begun, isReturned(outcome));
    return outcome;
  }

  /** An added field with a generated value is stored before anyone reads it. Where it cannot be, it stays missing. */
  *#withState<T>(request: QueryRequest, address: InstanceAddress, outcomeOf: (state: InstanceState) => T): Steps<T> {
    const { committed, machines, members, leadership, groups, migrate } = this.#parts;
    const { group } = request;
    for (let mayStore = true; ; mayStore = false) {
      const store = request.store();
      const head = headIn(store, address.stored);
      const idle = committed.idle(store, address, head);
      const state = idle ?? (yield* committed.take('queries', store, address, head));
      const version = members.knownVersion(address.machine);
      const needsStoring = mayStore && machines.codeOf(address.machine)?.needsStoring(version, state) === true;
      if (needsStoring && leadership.leads(group) && growthRefusal(groups.quota, group, false) === undefined) {
        yield migrate(group, store, address, members.choice(address.machine).version);
        continue;
      }
      const outcome = outcomeOf(state);
      if (idle === undefined) committed.keep('queries', address, state);
      return outcome;
    }
  }
}

/** @param holders The other members whose release has a function of that name, if this one lacks it */
function kindOfName(
  code: MachineCode,
  choice: CodeChoice,
  { machine }: InstanceAddress,
  name: string,
  holders: readonly number[],
): string {
  if (choice.isCommand(name) || code.has('commands', choice.version, name)) return 'command';
  if (code.has('queries', choice.version, name) || holders.length > 0) return 'query';
  throw invalidArgument('name', `the machine ${shown(machine)} has no command or query ${shown(name)}`);
}

/**
 * Whether an instance exists, and has an entry of the search if one is named. A call may also name the very entry.
 * The gate of a token admits it for that entry, and relies on this check.
 */
export function isStillFound(store: KvStore, address: InstanceAddress, { within, seen: entry }: Batch): boolean {
  const { key, stored, machine } = address;
  const storedKey = (bytes: Uint8Array): string => keyspacePrefix(0) + toOneByteString(bytes);
  if (within !== undefined)
    return hasEntryWithin(store, stored, { low: storedKey(within.key), high: storedKey(within.end) });
  if (entry === undefined) return store.latest(stored) !== undefined;
  const isOwn = entry.startsWith(entriesPrefix(machine)) && equals(utf8Encode(headOfEntry(machine, entry)), key);
  return isOwn && store.latest(storedKey(utf8Encode(entry))) !== undefined;
}

/** Whether the client asks about the present head, and cannot decode its state or has found that it lacks a field. */
function needsConversion(head: Head, version: number, call: Call): boolean {
  const [id, lacksField] = argumentsOf(call, undefined);
  return id === head.id && (head.version < version || head.former !== undefined || lacksField === true);
}

/** Undefined if no answer can hold it. The client then gets it from the store, once it is migrated there. */
function convertedState(
  code: MachineCode,
  state: InstanceState,
  version: number,
  caller: string | undefined,
): Uint8Array | undefined {
  try {
    return returned({
      version,
      fields: code.fields(version),
      state: code.stateToRead(version, state),
    } satisfies StateAnswer);
  } catch (error) {
    return isFlotillaError(error, 'LimitExceeded') && state.head.id !== 0 ? undefined : failureOutcome(error, caller);
  }
}
