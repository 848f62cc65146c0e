import { resolve } from 'node:path';
import { checkWait, TIMED } from '@flotilla/cluster/internal';
import { isFlotillaError } from '@flotilla/errors';
import { check, checkOptionNames, checkOptions, invalidArgument, oneOf, PATH, record } from '@flotilla/errors/internal';
import { parsePath } from '@flotilla/node/internal';
import { closingOnFailure, type GroupNode, inOwnContext, replicateBytes } from '@flotilla/node/internal/server';
import { systemRuntime } from '@flotilla/runtime/system';
import { allCalls, callsOf, migratorOf } from './definition.js';
import { SqliteHealing } from './healing/sqlite-healing.js';
import { FounderOrigins, Founding } from './member/founding.js';
import { withMemberList } from './member/member-list.js';
import { MemberTurns } from './member/member-turns.js';
import { isStoppedForGood } from './member/preparation.js';
import { Proposer } from './member/proposer.js';
import { isStale, SqliteCaller } from './member/sqlite-caller.js';
import { SqliteMachine } from './replica/sqlite-machine.js';
import { MemberRuntimes } from './runtimes/member-runtimes.js';
import type {
  SqlFunctions,
  SqliteCallOptions,
  SqliteCalls,
  SqliteMember,
  SqliteOptions,
  SqliteSeedOptions,
} from '../sqlite-api.js';

const CONSISTENCY = { consistency: oneOf('linearizable', 'stale', 'local') };
const CALL_OPTIONS = { ...TIMED, names: [...TIMED.names, 'consistency'] };
/** An entry holds a whole batch of commands, so a member that catches up applies only a few in one turn. */
const APPLY_ENTRIES_MAX = 4;

/** `replicateSqlite` without `numGroups`. */
export async function replicateSingle<Commands extends SqlFunctions, Queries extends SqlFunctions>(
  options: SqliteOptions<Commands, Queries> | SqliteSeedOptions<Commands, Queries>,
): Promise<SqliteMember<Commands, Queries>> {
  const { commands, queries = {} as Queries } = options;
  const { node, machine, caller } = await closingOnFailure(options, () => startMember(withMemberList(options)));
  const callsWith = (given: SqliteCallOptions = {}): SqliteCalls<Commands, Queries> => {
    checkWait(given, CALL_OPTIONS);
    checkOptions(given, CONSISTENCY);
    const { consistency: _consistency, ...wait } = given;
    return {
      commands: callsOf(commands, (run) => caller.command(run, wait)),
      queries: callsOf(queries, (run) => caller.query(run, given)),
    };
  };
  return {
    ...callsWith(),
    node,
    of(given) {
      if (typeof given === 'string')
        throw invalidArgument(
          'key',
          'this member has one database, and takes no key. Tenants need the option numGroups',
        );
      return allCalls(callsWith(given));
    },
    with: callsWith,
    async ready(wait = {}) {
      checkWait(wait, TIMED);
      await caller.query(() => undefined, { timeoutMs: Infinity, ...wait });
    },
    readiness: () => caller.readiness(),
    copyTo: (path, copy = {}) =>
      node.asOneCall(async () => {
        check('path', path, PATH);
        checkOptionNames(copy, ['consistency']);
        checkOptions(copy, CONSISTENCY);
        if (!isStale(copy.consistency)) await caller.query(() => undefined, {});
        await node.checkpoint();
        await machine.copyTo(resolve(parsePath(path, 'path')));
      }),
    stop: () => node.stop(),
    [Symbol.asyncDispose]: () => node.stop(),
  };
}

interface StartedMember {
  readonly node: GroupNode;
  readonly machine: SqliteMachine;
  readonly caller: SqliteCaller;
}

async function startMember(options: SqliteOptions<SqlFunctions, SqlFunctions>): Promise<StartedMember> {
  const {
    migrations: _migrations,
    commands: _commands,
    queries: _queries,
    baseline: _baseline,
    startFrom,
    ...ofNode
  } = options;
  record('members', options.members);
  const migrator = await migratorOf(options);
  const turns = new MemberTurns(systemRuntime);
  const origins = new FounderOrigins();
  // The machine applies its log before there is a node.
  let started: GroupNode | undefined = undefined;
  const machine: SqliteMachine = new SqliteMachine({
    startFrom: startFrom === undefined || options.join === true ? undefined : parsePath(startFrom, 'startFrom'),
    onEntry: (entry, isApplied) => origins.saw(entry) || turns.saw(entry.member, isApplied, entry.patienceMs),
    onCheckpointDue: () => started?.requestCheckpoint(),
    checkSource: () => healing.checkUndisputed(),
    onDamage: (error) => healing.damaged(error),
  });
  const healing = new SqliteHealing(machine);
  const limits = { applyEntriesMax: APPLY_ENTRIES_MAX, ...options.limits };
  const node = await replicateBytes({ ...ofNode, limits, machine, exactlyOnce: true }, healing);
  const { refusal } = node;
  // Other members can rebuild a database that is lost or damaged.
  if (refusal !== undefined && (isStoppedForGood(refusal) || node.members().length === 1)) {
    await node.stop();
    throw refusal;
  }
  const runtimes = new MemberRuntimes(node);
  const proposer = new Proposer(node, machine, turns, runtimes);
  healing.attach(node, () => caller.announce());
  const parts = { node, migrator, proposer, healing, founding: new Founding(node, origins, runtimes) };
  const caller: SqliteCaller = inOwnContext(() => new SqliteCaller(parts));
  // The node reports its own failures.
  caller.preparation.done.catch((error: unknown) => isFlotillaError(error, 'InvalidConfig') && node.report(error));
  started = node;
  return { node, machine, caller };
}
