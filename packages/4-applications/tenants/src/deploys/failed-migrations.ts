import type { FlotillaError } from '@flotilla/errors';
import type { TenantAddress } from '../leader/jobs.js';
import type { TenantReplica } from '../replica/tenant-replica.js';
import type { DatabaseMember } from '../tenant-member.js';
import type { Deploys } from '@flotilla/machine/internal';
import { failuresPathOf, readFailures, type SavedFailure, writeFailures } from './failure-file.js';

/** Beyond this many tenants, the oldest failures are forgotten. */
const FAILURES_MAX = 10_000;
/** A migration is tried again after this many times as long as it took, and at least after a second. */
const PAUSE = { perAttempt: 10, leastMs: 1_000 };
/** A failure is forgotten once no member has had its release for this long, which is longer than a restart (ms). */
const UNUSED_MS = 600_000;

/** The version of a tenant, or 0, and the schema that it should get. */
type Attempt = Pick<SavedFailure, 'version' | 'schema'>;

interface Failure extends SavedFailure {
  readonly group: number;
  /** A disk was too full, so the migration itself may be right. Such a failure is not saved. */
  readonly lacksSpace?: boolean;
  /** Undefined if it has happened before this member started. */
  readonly recent: { readonly error: FlotillaError; readonly retryAt: number } | undefined;
  /** When it was last known to matter. */
  seenAt: number;
}

/** The tenants for which a migration has failed on this member. Their calls do not all run it again. */
export class FailedMigrations {
  readonly #member: DatabaseMember;
  readonly #deploys: Deploys;
  readonly #failures = new Map<string, Failure>();
  readonly #loaded = new WeakSet<TenantReplica>();
  readonly #unsavedGroups = new Set<number>();

  constructor(member: DatabaseMember, deploys: Deploys) {
    this.#member = member;
    this.#deploys = deploys;
  }

  /** @param begunAt When the attempt began */
  note({ group, key }: TenantAddress, attempt: Attempt, error: FlotillaError, begunAt: number): void {
    const now = this.#member.runtime.now();
    const recent = { error, retryAt: now + Math.max(PAUSE.leastMs, PAUSE.perAttempt * (now - begunAt)) };
    this.#failures.delete(key);
    const lacksSpace = error.code === 'QuotaExceeded';
    this.#failures.set(key, { ...attempt, group, key, message: error.message, lacksSpace, recent, seenAt: now });
    this.#unsavedGroups.add(group);
    if (this.#failures.size > FAILURES_MAX) this.#forget(this.#failures.values().next().value as Failure);
  }

  /** @throws {FlotillaError} the error of the last attempt, unless another is due */
  checkDue(key: string, attempt: Attempt): void {
    const { version, schema, recent } = this.#failures.get(key) ?? {};
    if (recent === undefined || version !== attempt.version || schema !== attempt.schema) return;
    if (this.#member.runtime.now() < recent.retryAt) throw recent.error;
  }

  /** Those that still fail as far as is known. */
  current(): Pick<Failure, 'key' | 'message' | 'lacksSpace'>[] {
    this.#load();
    const now = this.#member.runtime.now();
    const current = [];
    for (const failure of this.#failures.values()) {
      const state = this.#stateOf(failure);
      if (state === 'failing') current.push(Object.assign(failure, { seenAt: now }));
      else if (state === 'over' || now - failure.seenAt > UNUSED_MS) this.#forget(failure);
    }
    return current;
  }

  /** Call it once a second. @throws {FlotillaError} StorageFull, StorageFailed */
  save(): void {
    const { disk, replicas } = this.#member;
    this.current();
    if (this.#unsavedGroups.size === 0) return;
    const lasting = [...this.#failures.values()].filter(({ lacksSpace }) => lacksSpace !== true);
    const byGroup = Map.groupBy(lasting, ({ group }) => group);
    for (const group of this.#unsavedGroups) {
      const replica = replicas.find(group);
      if (replica !== undefined)
        writeFailures(disk, failuresPathOf(replica.folder, this.#member.database), byGroup.get(group) ?? []);
      this.#unsavedGroups.delete(group);
    }
  }

  #stateOf({ group, key, version, schema }: Failure): 'failing' | 'over' | 'unknown' {
    const replica = this.#member.replicas.find(group);
    if (replica === undefined) return 'unknown';
    const record = replica.directory.get(key);
    // After a start, the log may not have brought the tenant back yet.
    if (record === undefined && version !== 0) return replica.isCaughtUp ? 'over' : 'unknown';
    const wanted = this.#deploys.listInUse(schema);
    if (wanted === undefined) return 'unknown';
    // An older release may write to the tenant meanwhile, which need not mend it.
    return record !== undefined && this.#deploys.has(record, wanted) ? 'over' : 'failing';
  }

  #load(): void {
    const { disk, replicas, runtime } = this.#member;
    for (const replica of replicas.all()) {
      if (this.#loaded.has(replica)) continue;
      this.#loaded.add(replica);
      for (const saved of readFailures(disk, failuresPathOf(replica.folder, this.#member.database)))
        if (!this.#failures.has(saved.key))
          this.#failures.set(saved.key, { ...saved, group: replica.group, recent: undefined, seenAt: runtime.now() });
    }
  }

  #forget({ group, key }: Failure): void {
    this.#failures.delete(key);
    this.#unsavedGroups.add(group);
  }
}
