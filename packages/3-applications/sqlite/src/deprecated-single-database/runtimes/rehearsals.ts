import { flag, list, optional, rest, struct, utf8, varint } from '@flotilla/bytes/internal';
import { RequestId, type RequestKind } from '@flotilla/cluster/internal';
import { type FlotillaError, notReady } from '@flotilla/errors/internal';
import type { GroupNode } from '@flotilla/node/internal/server';
import { type BoundedCache, delay } from '@flotilla/runtime/internal';
import { systemRuntime } from '@flotilla/runtime/system';
import { resultCodeOf, statementCache } from '@flotilla/sqlite-engine/internal';
import type { SqlConnection } from '../connection/sql-connection.js';
import { votersOf } from '../member/other-members.js';
import { type Change, decodeEntry, encodeEntry, type Entry, isEmpty } from '../replica/entry.js';
import { describe, type Mismatch } from '../replica/repeat-change.js';
import type { Replica } from '../replica/replica.js';
import type { MemberRuntimes } from './member-runtimes.js';
import { notRepeatable } from './other-runtimes.js';
import { type SqliteRuntime, thisRuntime } from './sqlite-runtime.js';

/** Why a member does not get the results of an entry. */
interface Objection {
  /** The places of the commands that differ, beginning with the one that `problem` describes. */
  readonly commands: readonly number[];
  readonly problem: string;
  /** Whether its SQLite cannot run that statement at all. Otherwise its file may just as well be damaged. */
  readonly isUnknownSql: boolean;
}

/**
 * Asks a member to run an entry and undo it. It does not object to an entry that comes too late, and will not apply.
 */
export const REHEARSAL: RequestKind<
  Uint8Array,
  { readonly isLate: boolean; readonly objection: Objection | undefined }
> = {
  id: RequestId.SqliteRehearsal,
  name: 'rehearsal of SQLite writes',
  question: rest,
  answer: struct({
    isLate: flag,
    objection: optional(struct<Objection>({ commands: list(varint), problem: utf8(), isUnknownSql: flag })),
  }),
};

/** An entry that must not be proposed. */
export interface Refusal {
  readonly error: FlotillaError;
  /** The places of the commands that fail with that error. The others may be tried again. */
  readonly commands: readonly number[];
}

/** A member with another SQLite. */
interface Peer {
  readonly member: number;
  readonly runtime: SqliteRuntime;
}

type Answer = Peer & { readonly objection: Objection | undefined };

/**
 * A member that the majority does not need gets this long to answer, and one that it needs that long, beside its work
 * (ms).
 */
const WAIT_MS = { spare: 1_000, needed: 10_000 };
/** It may have to apply the last entry first, and may be slower than this one. */
const WAIT_PER_TRIAL = 3;
/** SQLITE_ERROR, as for unknown syntax, and SQLITE_RANGE. An error without a code comes from binding the parameters. */
const UNKNOWN_SQL: ReadonlySet<number | undefined> = new Set([1, 25, undefined]);
/** SQLite 3.50.2 has changed what it does with an empty text. So one run of a statement says nothing about the next. */
const CHANGED_FUNCTION = /concat_ws/i;

/**
 * Lets the members with another SQLite try an entry before it is proposed. It is refused if one of them cannot run it,
 * or if those that get its results are not a majority. So a difference of versions stops a minority at most.
 * With a function that is known to differ, all that answer must get its results.
 */
export class Rehearsals {
  readonly #node: GroupNode;
  readonly #runtimes: MemberRuntimes;
  readonly #withReplica: <T>(use: (replica: Replica) => T) => T;
  /** The statements that a member has run. Each connection has another `SqliteRuntime`. */
  readonly #known = new WeakMap<SqliteRuntime, BoundedCache<string, true>>();
  /** The members that have not answered their last rehearsal. */
  readonly #busy = new Set<number>();

  constructor(node: GroupNode, runtimes: MemberRuntimes, withReplica: <T>(use: (replica: Replica) => T) => T) {
    this.#node = node;
    this.#runtimes = runtimes;
    this.#withReplica = withReplica;
    node.requests.handle(REHEARSAL, async (bytes, _from, signal) => {
      const entry = decodeEntry(bytes);
      if (withReplica(({ version }) => version) < entry.base) await node.read({ signal });
      return withReplica((replica) => {
        if (replica.version < entry.base) throw notReady('this member has not caught up');
        const isLate = replica.version > entry.base;
        return { isLate, objection: isLate ? undefined : objectionOf(replica.rehearse(entry.change)) };
      });
    });
  }

  /**
   * @param isMixed Whether any member is known to have another SQLite, also one that is away
   * @param trialMs How long its trial took
   */
  async refusalOf(entry: Entry, isMixed: boolean, trialMs: number): Promise<Refusal | undefined> {
    const { change } = entry;
    if (!isMixed || isEmpty(change) || (change.kind !== 'commands' && change.kind !== 'migration')) return undefined;
    const peers = this.#peers();
    const voters = votersOf(this.#node);
    const isMajority = (members: readonly number[]): boolean =>
      2 * members.filter((id) => voters.includes(id)).length > voters.length;
    const alike = this.#runtimes.alike();
    const mayDiffer = this.#mayUseChangedFunction(change);
    const asked = isMajority(alike)
      ? peers.filter((peer) => !this.#busy.has(peer.member) && (mayDiffer || !this.#hasRun(peer, change)))
      : peers;
    if (asked.length === 0 && isMajority(alike)) return undefined;

    const agreeing = (answers: readonly Answer[]): number[] => [
      ...alike,
      ...answers.flatMap(({ member, objection }) => (objection === undefined ? [member] : [])),
    ];
    const answers = await this.#askAll(asked, entry, WAIT_PER_TRIAL * trialMs, (some) => isMajority(agreeing(some)));
    const hasMajority = isMajority(agreeing(answers));
    const objector =
      answers.find(({ objection }) => objection?.isUnknownSql === true) ??
      answers.find(({ objection }) => objection !== undefined && (mayDiffer || !hasMajority));
    if (objector?.objection !== undefined) {
      const { member, runtime, objection } = objector;
      return {
        error: notRepeatable(member, runtime, objection.problem),
        commands: alikeToFirst(change, objection.commands),
      };
    }
    const waiting = 'waiting for the members with another SQLite to try the write';
    return hasMajority ? undefined : { error: notReady(waiting), commands: [] };
  }

  #mayUseChangedFunction(change: Change): boolean {
    if (change.kind !== 'commands') return false;
    if (statementsOf(change).some((sql) => CHANGED_FUNCTION.test(sql))) return true;
    return this.#withReplica(({ database }) => database.connection.ofSchema(namesChangedFunction));
  }

  #peers(): Peer[] {
    return this.#node.members().flatMap(({ id: member }) => {
      const runtime = this.#runtimes.ofConnected(member);
      return runtime === undefined || runtime.name === thisRuntime().name ? [] : [{ member, runtime }];
    });
  }

  #hasRun({ runtime }: Peer, change: Change): boolean {
    const known = this.#known.get(runtime);
    return change.kind === 'commands' && statementsOf(change).every((sql) => known?.get(sql) === true);
  }

  /** Resolves to the answers that have come: when all have, or a little later than `isEnough`. */
  async #askAll(
    peers: readonly Peer[],
    entry: Entry,
    workMs: number,
    isEnough: (answers: readonly Answer[]) => boolean,
  ): Promise<readonly Answer[]> {
    const bytes = encodeEntry(entry);
    const answers: Answer[] = [];
    const enough = Promise.withResolvers<void>();
    const ask = async (peer: Peer): Promise<void> => {
      this.#busy.add(peer.member);
      const { isLate, objection } = await this.#node.requests
        .call(peer.member, REHEARSAL, bytes, { timeoutMs: Math.ceil(WAIT_MS.needed + workMs) })
        .finally(() => this.#busy.delete(peer.member));
      if (!isLate && objection?.isUnknownSql !== true) this.#noteRun(peer, entry.change);
      answers.push({ ...peer, objection });
      if (isEnough(answers)) enough.resolve();
    };
    if (isEnough(answers)) enough.resolve();
    const ended = new AbortController();
    const patience = Promise.allSettled([enough.promise, delay(systemRuntime, WAIT_MS.spare + workMs, ended.signal)]);
    await Promise.race([Promise.allSettled(peers.map(ask)), patience]);
    ended.abort();
    return [...answers];
  }

  #noteRun({ runtime }: Peer, change: Change): void {
    const known = this.#known.get(runtime) ?? statementCache<true>();
    this.#known.set(runtime, known);
    for (const sql of statementsOf(change)) known.set(sql, true);
  }
}

function namesChangedFunction(connection: SqlConnection): boolean {
  const definitions = connection.own<{ sql: string }>('SELECT sql FROM sqlite_schema WHERE sql NOT NULL');
  return definitions.some(({ sql }) => CHANGED_FUNCTION.test(sql));
}

function objectionOf(mismatches: readonly Mismatch[]): Objection | undefined {
  const [first] = mismatches;
  if (first === undefined) return undefined;
  // What follows a mismatch may be only its consequence.
  const isUnknownSql = first.error !== undefined && UNKNOWN_SQL.has(resultCodeOf(first.error));
  return { commands: [...new Set(mismatches.map(({ command }) => command))], problem: describe(first), isUnknownSql };
}

function statementsOf(change: Change): readonly string[] {
  return change.kind === 'commands' ? change.commands.flatMap(({ statements }) => statements) : [];
}

/** The first of these commands, and those with the same statements. Any other may differ only because of them. */
function alikeToFirst(change: Change, commands: readonly number[]): readonly number[] {
  if (change.kind !== 'commands') return commands;
  const keyOf = (at = 0): string => JSON.stringify(change.commands[at]?.statements);
  const first = keyOf(commands[0]);
  return commands.filter((at) => keyOf(at) === first);
}
