import { encode, varint } from '@flotilla/bytes/internal';
import { type FlotillaError, invalidArgument, invariant, isBytes, isFlotillaError } from '@flotilla/errors/internal';
import type { Split, SplitHistory } from '@flotilla/routing';
import { decodeSessionEnvelope, type SessionCommand, type SessionEnvelope } from '@flotilla/wire/internal';
import {
  applyAtOnce,
  applyChecked,
  type DiskMachine,
  isOnDisk,
  refusalOf,
  restoreChecked,
} from '../group/machine-checks.js';
import type { Erasable } from '../erasable.js';
import { innerOf, isThenable } from '../group/machine-turns.js';
import type { RunningAhead } from '../running-ahead.js';
import { GroupSplits, type HeldFork, NEVER_SPLIT } from '../split/group-splits.js';
import { decodeSplitCommand } from '../split/split-command.js';
import type { Command, ForkedState, PinnedSnapshot, StateMachine } from '../state-machine.js';
import { decodeJointEnvelope, type JointEnvelope, NOT_NEW } from './joint-envelope.js';
import { KEYED_COMMAND } from './keyed-command.js';
import { decodeResultErasure, eraseResults } from './result-erasure.js';
import { checkpointWithSessions, readCheckpoint } from './session-checkpoint.js';
import { decodeNextGeneration, SessionGenerations } from './session-generations.js';
import { applyTogether, enterSession, knownResultIn, knownResultOf, sessionVshard } from './session-requests.js';
import { EMPTY_RESULT, failedResult, okResult } from './session-result.js';
import { type ReadSessions, readSessions, sessionSnapshot, type SessionState } from './session-snapshot.js';
import {
  copyOfSession,
  DEFAULT_SESSION_LIMITS,
  type Session,
  type SessionLimits,
  SessionTable,
} from './session-table.js';

/**
 * Results are trimmed whenever the index passes a multiple of this. The log decides that point; the end of a batch
 * would differ between replicas.
 */
const TRIM_EVERY = 64;

/** The highest first byte of a session envelope that this version knows. */
const FORMAT_MAX = 6;

type Results = readonly Uint8Array[];

/** How to handle the pending result of a wrapped command. */
interface Pending {
  /** Position in the array of results. */
  readonly at: number;
  readonly session: Session | undefined;
  readonly sequence: number;
}

/** A retry of a command in the same run, whose result is not known yet. */
interface Repeated {
  readonly at: number;
  readonly session: Session;
  readonly sequence: number;
}

/**
 * Wraps a state machine so that each command of a session is applied exactly once, however often it appears in the log
 * (thesis, section 6.3). Commands are wire's session envelopes; results begin with the byte that `decodeSessionResult`
 * reads.
 *
 * A command may open its session, if that has never existed. One that has no session, or whose sequence was
 * acknowledged, is answered with SessionExpired and never applied. The sessions are part of the snapshot.
 *
 * The entries of a split go to `GroupSplits`. The child gets the sessions that it may need, and later commands for its
 * vShards get WrongOwner here.
 *
 * The store and the tenants use this class. A user's machine gets `SessionStateMachine`, which adds idempotency keys.
 */
export class SessionLayer<Inner extends StateMachine = StateMachine> implements StateMachine {
  /** @internal */
  readonly leavesCommandsUnchanged = true;
  readonly inner: StateMachine;
  /** These exist if the wrapped machine is on disk. The sessions are then part of each checkpoint's record. */
  declare readonly open?: NonNullable<StateMachine['open']>;
  declare readonly checkpoint?: NonNullable<StateMachine['checkpoint']>;
  declare readonly close?: NonNullable<StateMachine['close']>;
  #table: SessionTable;
  #lastIndex = 0;
  readonly #splits: GroupSplits;
  #run: Command[] = [];
  #pending: Pending[] = [];
  #repeated: Repeated[] = [];

  constructor(inner: Inner, limits: Partial<SessionLimits> = {}) {
    this.inner = inner;
    this.#table = new SessionTable({ ...DEFAULT_SESSION_LIMITS, ...limits });
    this.#splits = new GroupSplits(inner, (split, forked) => this.wrapFork(split, forked));
    if (!isOnDisk(inner)) return;
    this.open = (replica) => this.#open(inner, replica);
    this.checkpoint = async (record) => {
      const store = inner.runningAhead?.pinCheckpoint() ?? ((bytes: Uint8Array) => inner.checkpoint(bytes));
      await store(await checkpointWithSessions(this.#state, record));
    };
    this.close = () => inner.close();
  }

  async #open(inner: DiskMachine, replica: Parameters<DiskMachine['open']>[0]): Promise<Uint8Array | undefined> {
    const stored = await inner.open(replica);
    if (!isBytes(stored)) return stored;
    const { record, ...sessions } = await readCheckpoint(stored, this.#table.limits);
    this.#adopt(sessions);
    return record;
  }

  /** @internal The entry that a leader should propose now, if any. It is asked each second, with its running time. */
  upkeep?(nowMs: number, term: number): Uint8Array | undefined;

  /** The sessions, read-only. */
  get sessions(): Readonly<Pick<SessionTable, 'size' | 'bytes' | 'changes' | 'all'>> {
    return this.#table;
  }

  /** The generation that new sessions name (0: none yet), and whether any ended session is still remembered. */
  get generations(): { readonly current: number; readonly hasEnded: boolean } {
    return this.#table.generations;
  }

  get bytes(): number {
    return this.inner.bytes ?? 0;
  }

  vshardSizes(): ReturnType<NonNullable<StateMachine['vshardSizes']>> {
    return this.inner.vshardSizes?.() ?? [];
  }

  keyspaceSizes(): Iterable<ReadonlyMap<number, number>> {
    return this.inner.keyspaceSizes?.() ?? [];
  }

  get isShortOfMemory(): boolean {
    return this.inner.isShortOfMemory === true;
  }

  get mayLag(): boolean {
    return this.inner.mayLag === true;
  }

  /** @internal */
  get isSplitting(): boolean {
    return this.#splits.held !== undefined;
  }

  /** @internal */
  get runningAhead(): RunningAhead | undefined {
    return this.inner.runningAhead;
  }

  /** @internal */
  get erasable(): Erasable | undefined {
    return this.inner.erasable;
  }

  get restoresInSlices(): boolean {
    return this.inner.restoresInSlices === true;
  }

  /** The splits of this group, up to the applied index. */
  get splits(): SplitHistory {
    return this.#splits.history;
  }

  /** The first state of the newest child; undefined once the child has it. */
  get heldFork(): Pick<HeldFork, 'child' | 'pin'> | undefined {
    return this.#splits.held;
  }

  prepareFork(split: Split): boolean {
    return this.#splits.prepare(split);
  }

  refusal(command: Uint8Array): FlotillaError | undefined {
    try {
      if (command[0] === KEYED_COMMAND) return invalidArgument('idempotencyKey', 'needs a SessionStateMachine');
      const split = decodeSplitCommand(command);
      if (split !== undefined) return this.#splits.refusal(split);
      if ((decodeNextGeneration(command) ?? decodeResultErasure(command)) !== undefined) return undefined;
      if (this.runningAhead !== undefined && decodeJointEnvelope(command) !== undefined) return undefined;
      const envelope = decodeSessionEnvelope(command);
      if (envelope.kind === 'bare') return refusalOf(this.inner, envelope.command);
      if (envelope.kind !== 'command') return undefined;
      const refusal = refusalOf(this.inner, envelope.command);
      // The retry of a command that was applied only fetches its result.
      return refusal && this.#table.hasResult(envelope.clientId, sessionVshard(envelope), envelope.sequence)
        ? undefined
        : refusal;
    } catch (error) {
      if (isFlotillaError(error)) return error;
      throw error;
    }
  }

  /** It is synchronous if the wrapped machine is. */
  apply(
    commands: readonly Command[],
  ): ReturnType<Inner['apply']> extends readonly Uint8Array[]
    ? readonly Uint8Array[]
    : readonly Uint8Array[] | Promise<readonly Uint8Array[]> {
    const results = commands.map(() => EMPTY_RESULT);
    return this.#applyFrom(0, commands, results) as ReturnType<SessionLayer<Inner>['apply']>;
  }

  /** Goes on at the same command once an asynchronous machine has answered. */
  #applyFrom(first: number, commands: readonly Command[], results: Uint8Array[]): Results | Promise<Results> {
    for (let at = first; at < commands.length; at++) {
      const command = commands[at] as Command;
      const trims = Math.floor(command.index / TRIM_EVERY) !== Math.floor(this.#lastIndex / TRIM_EVERY);
      const split = decodeSplitCommand(command.data);
      const joint = decodeJointEnvelope(command.data);
      const erased = decodeResultErasure(command.data);
      // These steps need the results of all earlier commands.
      const flushing = trims || (split ?? joint ?? erased) !== undefined ? this.#flush(results) : undefined;
      if (flushing !== undefined) return flushing.then(() => this.#applyFrom(at, commands, results));
      this.#lastIndex = command.index;
      if (trims) this.#table.trim();
      if (joint !== undefined) results[at] = okResult(this.#applyJoint(command, joint));
      else if (split !== undefined) this.#splits.apply(split);
      else if (erased !== undefined) eraseResults(this.#table, erased);
      else this.#enqueue(command, at, results);
    }
    return this.#flush(results)?.then(() => results) ?? results;
  }

  #applyJoint({ index, term }: Command, { requests, command: data }: JointEnvelope): Uint8Array {
    let result = NOT_NEW;
    applyTogether(this.#table, requests, () => {
      [result = NOT_NEW] = applyAtOnce(this.inner, [{ index, term, data }]);
      return result.length === 0;
    });
    return result;
  }

  /** @internal Moves the sessions of the vShards or keyspaces that leave into the child's first state. */
  protected wrapFork({ vshards, keyspaces }: Split, inner: ForkedState): ForkedState {
    invariant(this.#run.length === 0, 'a fork has the results of all earlier commands');
    const sessions = this.#table.extract(new Set(vshards), keyspaces !== undefined);
    const generations = new SessionGenerations(this.#table.generations.open);
    return {
      ...sessionSnapshot({ lastIndex: 0, sessions, generations, splits: NEVER_SPLIT }, inner),
      handOver: (child) => {
        // Any other child, also one from another copy of this package, is restored from the bytes.
        if (!(#table in child) || inner.handOver?.(child.inner) !== true) return false;
        child.#table = new SessionTable(child.#table.limits, new SessionGenerations(generations.open));
        for (const each of sessions) child.#table.restore(copyOfSession(each));
        return true;
      },
    };
  }

  #enqueue(command: Command, at: number, results: Uint8Array[]): void {
    const next = decodeNextGeneration(command.data);
    if (next !== undefined) return this.#table.generations.replace(next.from, next.to);
    const envelope = decode(command);
    if (envelope.kind === 'malformed') {
      results[at] = failedResult(envelope.error);
      return;
    }
    // This refusal is not stored in the session: the retry at the new owner must be applied.
    const hasVshard = envelope.kind === 'command' || envelope.kind === 'register';
    const moved = hasVshard ? this.#splits.history.refusal(envelope.vshard) : undefined;
    if (moved !== undefined) {
      results[at] = failedResult(moved);
      return;
    }
    switch (envelope.kind) {
      case 'bare':
        this.#pending.push({ at, session: undefined, sequence: 0 });
        this.#run.push({ index: command.index, term: command.term, data: envelope.command, vshard: command.vshard });
        return;
      case 'command':
        this.#enqueueSessionCommand(command, envelope, at, results);
        return;
      case 'register': {
        const { stamp } = this.#table.open(envelope.clientId, envelope.vshard, envelope.ttlMs, envelope.stamp);
        if (envelope.stamp !== undefined) results[at] = okResult(encode(varint, stamp));
        return;
      }
      case 'expire':
        for (const { clientId, vshard, sequence } of envelope.sessions) this.#table.end(clientId, vshard, sequence);
    }
  }

  #enqueueSessionCommand(command: Command, envelope: SessionCommand, at: number, results: Uint8Array[]): void {
    const { sequence } = envelope;
    const session = enterSession(this.#table, envelope);
    const known = knownResultIn(session, envelope);
    if (session === undefined || known !== undefined) {
      if (session !== undefined && known?.length === 0) this.#repeated.push({ at, session, sequence });
      else results[at] = known as Uint8Array;
      return;
    }
    this.#table.reserve(session, sequence);
    this.#pending.push({ at, session, sequence });
    this.#run.push({ index: command.index, term: command.term, data: envelope.command, vshard: envelope.vshard });
  }

  /** Applies the gathered commands to the wrapped machine in one call. Returns a promise only if that does. */
  #flush(results: Uint8Array[]): Promise<void> | undefined {
    invariant(this.#pending.length === this.#run.length, 'each gathered command has a place for its result');
    invariant(this.#run.length > 0 || this.#repeated.length === 0, 'a retry waits only for a gathered command');
    if (this.#run.length === 0) return undefined;
    const run = this.#run;
    const pending = this.#pending;
    const repeated = this.#repeated;
    this.#run = [];
    this.#pending = [];
    this.#repeated = [];
    const inner = this.applyInner(run);
    if (isThenable(inner)) return inner.then((awaited) => this.#store(awaited, pending, repeated, results));
    this.#store(inner, pending, repeated, results);
    return undefined;
  }

  /** @internal Gets each command that is new, and no repeat. */
  protected applyInner(commands: readonly Command[]): Results | Promise<Results> {
    return applyChecked(this.inner, commands);
  }

  #store(inner: Results, pending: readonly Pending[], repeated: readonly Repeated[], results: Uint8Array[]): void {
    const bySession = repeated.length > 0 ? new Map<Session, Map<number, Uint8Array>>() : undefined;
    for (let k = 0; k < pending.length; k++) {
      const { at, session, sequence } = pending[k] as Pending;
      const result = okResult(inner[k] as Uint8Array);
      results[at] = result;
      if (session === undefined) continue;
      this.#table.store(session, sequence, result);
      if (bySession === undefined) continue;
      const ofSession = bySession.get(session) ?? new Map<number, Uint8Array>();
      bySession.set(session, ofSession.set(sequence, result));
    }
    for (const { at, session, sequence } of repeated) {
      const result = bySession?.get(session)?.get(sequence);
      invariant(result !== undefined, 'a retry gets the result of its first attempt');
      results[at] = result;
    }
  }

  /**
   * All sessions end and all generations close: a lost command may have been answered, and its retry must not be
   * applied a second time.
   */
  repaired(wallClockMs: number): void {
    this.#table = new SessionTable(this.#table.limits);
    this.inner.repaired?.(wallClockMs);
  }

  get #state(): SessionState {
    const { generations } = this.#table;
    return { lastIndex: this.#lastIndex, sessions: [...this.#table.all()], generations, splits: this.#splits };
  }

  snapshot(): PinnedSnapshot {
    return sessionSnapshot(this.#state, this.inner.snapshot());
  }

  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    const { rest, ...sessions } = await readSessions(chunks, this.#table.limits);
    await this.restoreInner(rest);
    this.#adopt(sessions);
  }

  /** @internal */
  protected restoreInner(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    return restoreChecked(this.inner, chunks);
  }

  #adopt({ table, lastIndex, splits }: Omit<ReadSessions, 'rest'>): void {
    this.#table = table;
    this.#lastIndex = lastIndex;
    this.#splits.restore(splits);
  }
}

/**
 * Decodes the envelope of a command. Malformed bytes of a known format give the same error on every replica and
 * version.
 *
 * @throws MalformedFrame for a format that this version does not know. Another replica may know it and apply it, so it
 * must stop the group here and never be skipped.
 */
function decode(command: Command): SessionEnvelope | { readonly kind: 'malformed'; readonly error: FlotillaError } {
  try {
    return decodeSessionEnvelope(command.data);
  } catch (error) {
    if (isFlotillaError(error, 'MalformedFrame') && (command.data[0] ?? 0) <= FORMAT_MAX)
      return { kind: 'malformed', error };
    throw error;
  }
}

/** The result that a command would get without being applied. Undefined if it is new. */
export function resultKnownTo({ sessions }: SessionLayer, request: SessionCommand): Uint8Array | undefined {
  return knownResultOf(sessions as SessionTable, request);
}

export function hasSessions(machine: StateMachine): machine is SessionLayer {
  return innerOf(machine) !== machine;
}
