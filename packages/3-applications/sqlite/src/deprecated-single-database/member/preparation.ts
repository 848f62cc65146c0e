import { isFlotillaError } from '@flotilla/errors';
import type { GroupNode } from '@flotilla/node/internal/server';
import { delay } from '@flotilla/runtime';
import { systemRuntime } from '@flotilla/runtime/system';
import type { Trial } from '../commands/try-commands.js';
import type { SqliteHealing } from '../healing/sqlite-healing.js';
import type { Migrator } from '../migrations/migrator.js';
import type { Replica } from '../replica/replica.js';
import type { OtherRuntimes } from '../runtimes/other-runtimes.js';
import type { Founding } from './founding.js';
import type { Proposer } from './proposer.js';

/** The errors after which a step is tried again, with the pause before that in ms. */
const PAUSES_MS: ReadonlyMap<string, number> = new Map([
  ['Timeout', 100],
  ['NotReady', 20],
  ['Overloaded', 100],
  ['SessionExpired', 100],
  ['GroupStopped', 100],
  ['StorageFailed', 100],
  ['StorageFull', 1_000],
  ['IncompatibleVersion', 1_000],
]);

/** The trial of a migration may block members for long, so one that has to wait for an upgrade is repeated rarely. */
const PAUSE_PER_REFUSED_TRIAL = 20;

/** The parts with which a member changes the database. */
export interface MemberParts {
  readonly node: GroupNode;
  readonly proposer: Proposer;
  readonly founding: Founding;
  readonly migrator: Migrator;
  readonly healing: Pick<SqliteHealing, 'checkHistory'>;
}

/**
 * What a member does before its first call: it founds the group or upgrades it, if that is due, notes its SQLite, and
 * runs its migrations.
 */
export class Preparation {
  /** Rejects if a migration has failed, or the member has ended. */
  readonly done: Promise<void>;
  /** Why calls cannot run yet; undefined once they can. */
  waitingFor: string | undefined = 'waiting for a leader, or running the migrations';
  readonly #parts: MemberParts;
  #hasCheckedHistory = false;

  constructor(parts: MemberParts) {
    this.#parts = parts;
    this.done = parts.node.admitCallsOf(() => this.#run());
  }

  async #run(): Promise<void> {
    for (;;) {
      const startMs = systemRuntime.now();
      try {
        if (await this.#step()) break;
      } catch (error) {
        const pauseMs = pauseAfter(error);
        if (!isFlotillaError(error, 'Timeout')) this.waitingFor = (error as Error).message;
        if (pauseMs === undefined) throw error;
        const isRefused = isFlotillaError(error, 'IncompatibleVersion');
        await delay(
          systemRuntime,
          pauseMs + (isRefused ? PAUSE_PER_REFUSED_TRIAL * (systemRuntime.now() - startMs) : 0),
        );
      }
    }
    this.waitingFor = undefined;
  }

  /** Resolves to true if nothing is left to do. */
  async #step(): Promise<boolean> {
    const { node, proposer, founding, migrator, healing } = this.#parts;
    await node.read();
    if (!this.#hasCheckedHistory) await healing.checkHistory();
    this.#hasCheckedHistory = true;
    const { version, origin } = proposer.withReplica((replica) => replica);
    if (version === 0) {
      await founding.showOrigin(origin);
      await node.read();
      const first = proposer.withReplica((replica) =>
        replica.version === 0 ? founding.firstChangeOf(replica) : undefined,
      );
      if (first !== undefined) await proposer.attempt(() => first, noTimeout);
      return false;
    }
    const isDone = (replica: Replica): boolean => !founding.isChangeDue(replica) && migrator.isDone(replica);
    if (proposer.withReplica(isDone)) return true;
    await proposer.whenNext(() => node.refusal === undefined);
    const next = (replica: Replica, others: OtherRuntimes): Trial<Error | undefined> =>
      founding.isChangeDue(replica) ? founding.tryChange(replica) : migrator.tryNext(replica, others);
    const { isApplied, result: error, refusal } = await proposer.attempt(next, noTimeout);
    if (refusal !== undefined) throw refusal.error;
    if (isApplied && error !== undefined) throw error;
    return false;
  }
}

const noTimeout = (): number => Infinity;

/** The pause before a call is repeated after this error, in ms; undefined if waiting does not help. */
export function pauseAfter(error: unknown): number | undefined {
  if (!isFlotillaError(error) || isStoppedForGood(error)) return undefined;
  return PAUSES_MS.get(error.code);
}

/** Whether the replica has stopped for a reason that neither reopening nor rebuilding it mends. */
export function isStoppedForGood(error: unknown): boolean {
  if (!isFlotillaError(error, 'GroupStopped')) return false;
  return isFlotillaError(error.cause, 'InvalidConfig') || isFlotillaError(error.cause, 'UnknownIncarnation');
}
