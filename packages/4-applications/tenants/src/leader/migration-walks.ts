import { notReady, toFlotillaError } from '@flotilla/errors/internal';
import { type MigrationAnswer, throwIfRefused } from '@flotilla/machine-format/internal';
import { groupOfVshard, VSHARD_COUNT } from '@flotilla/routing';
import { delay, turn } from '@flotilla/runtime';
import type { Deploys, MigrationList } from '@flotilla/machine/internal';
import type { DatabaseMember } from '../tenant-member.js';
import type { TenantQueues } from './tenant-queues.js';
import type { TenantOperations } from './tenant-operations.js';

/** How long a leader waits for the end of a walk before it reports the progress (ms). */
const PROGRESS_MS = 250;
/** A walk ends if nobody has asked about it for this long (ms). */
const ABANDONED_MS = 30_000;
/** A member migrates this many tenants at a time for its walks, however many groups it leads. */
const TENANTS_AT_ONCE = 4;
const CHECKS_PER_TURN = 256;

interface WalkParts {
  readonly queues: TenantQueues;
  readonly operations: TenantOperations;
  readonly deploys: Deploys;
}

interface Progress {
  checked: number;
  migrated: number;
  failed: number;
  firstFailure: string | undefined;
  askedAt: number;
}

/** Migrates all tenants of a group, for `migrateAll`. One that fails does not keep the others from their turn. */
export class MigrationWalks {
  readonly #member: DatabaseMember;
  readonly #parts: WalkParts;
  readonly #walks = new Map<string, { readonly ended: Promise<void>; readonly progress: Progress }>();
  readonly #slots: Promise<unknown>[] = Array.from({ length: TENANTS_AT_ONCE }, () => Promise.resolve());

  constructor(member: DatabaseMember, parts: WalkParts) {
    this.#member = member;
    this.#parts = parts;
  }

  /** Starts the walk of that name, unless it runs. */
  async progress(group: number, name: string): Promise<MigrationAnswer> {
    const { node, runtime } = this.#member;
    const id = `${group} ${name}`;
    if (!this.#walks.has(id)) {
      this.#parts.operations.checkLeads(group);
      this.#parts.deploys.checkAccepted();
      this.#parts.deploys.checkMayRun(group);
    }
    const known = this.#walks.get(id);
    const progress = known?.progress ?? { checked: 0, migrated: 0, failed: 0, firstFailure: undefined, askedAt: 0 };
    progress.askedAt = runtime.now();
    const ended = known?.ended ?? this.#walk(group, progress);
    this.#walks.set(id, { ended, progress });
    const hasEnded = await Promise.race([Promise.allSettled([ended]).then(() => true), delay(runtime, PROGRESS_MS)]);
    const { checked, migrated, failed, firstFailure } = progress;
    if (hasEnded !== true) return { checked, migrated, finished: [] };
    this.#walks.delete(id);
    await ended;
    const routing = node.routing();
    // The child of a split has a walk of its own. The routing may not name it yet.
    const { splits } = this.#member.replicas.require(group).directory.store;
    const isOwn = (vshard: number): boolean => groupOfVshard(routing, vshard) === group && !splits.hasLeft(vshard);
    const finished = [...Array(VSHARD_COUNT).keys()].filter(isOwn);
    return {
      checked,
      migrated,
      finished,
      ...(firstFailure !== undefined && { failures: { count: failed, first: firstFailure } }),
    };
  }

  forgetAbandoned(): void {
    for (const [id, { progress }] of this.#walks) if (this.#isAbandoned(progress)) this.#walks.delete(id);
  }

  #isAbandoned({ askedAt }: Progress): boolean {
    return this.#member.runtime.now() - askedAt > ABANDONED_MS;
  }

  async #walk(group: number, progress: Progress): Promise<void> {
    const { runtime, node, replicas, signal } = this.#member;
    const replica = await replicas.caughtUp(node, group, signal);
    const wanted = this.#parts.deploys.newestFor(group);
    for (const [key, record] of replica.directory.allOf(this.#member.database)) {
      if (this.#isAbandoned(progress)) throw notReady('nobody has asked about the migration for a while');
      if (++progress.checked % CHECKS_PER_TURN === 0) await turn(runtime);
      if (!this.#parts.operations.mustMigrate({ record, wanted })) continue;
      const refusal = await this.#inSlot(() => this.#migrate(group, key, wanted)).catch((error: unknown) => {
        if (!replica.directory.hasLeft(key)) throw error;
      });
      if (replica.directory.hasLeft(key)) continue;
      if (refusal === undefined) progress.migrated++;
      else if (progress.failed++ === 0) progress.firstFailure = messageOf(refusal);
    }
  }

  #inSlot<T>(work: () => Promise<T>): Promise<T> {
    const done = (this.#slots.shift() as Promise<unknown>).then(work);
    this.#slots.push(Promise.allSettled([done]).then(() => undefined));
    return done;
  }

  /** Resolves to the refusal, if there is one. */
  #migrate(group: number, key: string, given: MigrationList): Promise<Uint8Array | undefined> {
    return new Promise((answer, fail) =>
      this.#parts.queues.read(
        { group, key },
        { caller: undefined, calls: [], given, isWanted: () => true, answer, fail },
      ),
    );
  }
}

function messageOf(refusal: Uint8Array): string {
  try {
    throwIfRefused(refusal);
    return '';
  } catch (error) {
    return toFlotillaError(error).message;
  }
}
