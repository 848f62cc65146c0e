import { FlotillaError, limitExceeded } from '@flotilla/errors/internal';
import { type Command, hasRange, type SubjectLimits, type VerifiedToken } from '@flotilla/protocol/internal';
import type { Runtime } from '@flotilla/runtime';
import { JobClock } from '../endpoint/job-clock.js';

/** The limits on what is open at one time, and those on a rate. */
export type Count = 'connections' | 'watches' | 'requestsInFlight';
/** What a client does beside the calls of its program. Lookups are of maps and keyspaces; a token counts as one. */
export type Overhead = 'sessionsPerSecond' | 'lookupsPerSecond';
/** The holds of an import count only for bytes of their own, so that they use up no limit that its lines need. */
export type ByteRate = 'writeBytesPerHour' | 'holdBytes';
type Rate = keyof typeof PERIODS_MS;
/** What a request has counted for each rate, and how to give back the free revocation that it has used. */
export type Charge = { readonly [R in Rate]?: number } & { readonly giveBack?: () => void };

/** A subject may use the whole amount of a period at once. */
const PERIODS_MS = {
  readsPerSecond: 1_000,
  writesPerSecond: 1_000,
  writeBytesPerHour: 3_600_000,
  holdBytes: 3_600_000,
  idempotencyBytes: 1_800_000,
  sessionsPerSecond: 1_000,
  lookupsPerSecond: 1_000,
} as const;
/** The memory of a key or a lease, beside its bytes. */
const STORED_BYTES = 300;
/** So that a subject which may store little can still delete and lock with an `Idempotency-Key`. */
const IDEMPOTENCY_BYTES_MIN = 1_048_576;
/** Enough for an import's lease in each vShard. */
const HOLD_LEASES_BYTES = 1_048_576;
/** Those of importers that have died must not add up. */
const HOLD_LEASES_MAX = 4_096;
/** So that a client with low rates can still connect, renew its token, and open its sessions without waiting. */
const OVERHEAD_PER_SECOND_MIN = 32;
/** Rounding must not refuse the last request of a full burst, in ms. */
const ROUNDING_MS = 1e-3;
/** A request with a range counts as this many. */
const RANGE_WEIGHT = 10;
/** A merged read or watch counts as one more for each of so many groups. */
const GROUPS_PER_READ = 8;
/** Idle subjects are looked for when their number has doubled, from this one on. */
const SWEEP_FROM = 1_024;

/**
 * What each subject uses of one server. A subject is forgotten once it has nothing open and its rates have recovered.
 */
export class SubjectMeters {
  readonly #runtime: Pick<Runtime, 'now'>;
  readonly #meters = new Map<string, SubjectMeter>();
  #sweepAt = SWEEP_FROM;

  constructor(runtime: Runtime) {
    this.#runtime = new JobClock(runtime);
  }

  /** Keep the meter only while it counts something that is open. */
  of({ owner }: Pick<VerifiedToken, 'owner'>): SubjectMeter {
    let meter = this.#meters.get(owner);
    if (meter !== undefined) return meter;
    if (this.#meters.size >= this.#sweepAt) {
      for (const [each, { isIdle }] of this.#meters) if (isIdle) this.#meters.delete(each);
      this.#sweepAt = Math.max(SWEEP_FROM, 2 * this.#meters.size);
    }
    this.#meters.set(owner, (meter = new SubjectMeter(this.#runtime)));
    return meter;
  }
}

/** The limits are those of the token at hand. Each method throws Overloaded, and then counts nothing. */
export class SubjectMeter {
  readonly #runtime: Pick<Runtime, 'now'>;
  readonly #open: Record<Count, number> = { connections: 0, watches: 0, requestsInFlight: 0 };
  /** When each rate has recovered from all use so far (the generic cell rate algorithm). */
  readonly #recoveredAt: Record<Rate, number> = {
    readsPerSecond: -Infinity,
    writesPerSecond: -Infinity,
    writeBytesPerHour: -Infinity,
    holdBytes: -Infinity,
    idempotencyBytes: -Infinity,
    sessionsPerSecond: -Infinity,
    lookupsPerSecond: -Infinity,
  };
  /** The leases that came with holds and were not revoked since, the oldest first. Their revocation costs no rate. */
  #holdLeases: Set<number> | undefined;
  /** While it has those, as many other revocations are free: after a change of leader, holds end on another server. */
  #spareRevocations = 0;

  constructor(runtime: Pick<Runtime, 'now'>) {
    this.#runtime = runtime;
  }

  get isIdle(): boolean {
    const now = this.#runtime.now();
    return (
      Object.values(this.#open).every((count) => count === 0) &&
      Object.values(this.#recoveredAt).every((at) => at <= now)
    );
  }

  open(limits: SubjectLimits, count: Count): void {
    if (this.#open[count] >= limits[count]) throw exhausted(limits, count);
    this.#open[count]++;
  }

  close(count: Count): void {
    this.#open[count]--;
  }

  /** @param operation - Undefined for a request that reads no keys */
  read(limits: SubjectLimits, operation?: Command['operation']): Charge {
    // An application that uses up its reads must not keep an import from renewing its holds.
    if (operation?.kind === 'leaseKeepAlive' && (this.#holdLeases?.size ?? 0) > 0) {
      this.overhead(limits, 'lookupsPerSecond');
      return { lookupsPerSecond: 1 };
    }
    const weight = weightOf(operation, limits.readsPerSecond);
    this.#recoveredAt.readsPerSecond = this.#after(limits, 'readsPerSecond', weight, this.#runtime.now());
    return { readsPerSecond: weight };
  }

  /** Counts the groups of a merged request. It leaves room for the request itself, however low the limit is. */
  groups(limits: SubjectLimits, groups: number): void {
    const weight = Math.min(
      Math.floor(groups / GROUPS_PER_READ),
      Math.max(0, limits.readsPerSecond - RANGE_WEIGHT) / 2,
    );
    this.#recoveredAt.readsPerSecond = this.#after(limits, 'readsPerSecond', weight, this.#runtime.now());
  }

  /** @throws {FlotillaError} also LimitExceeded, for a write that no wait would let through */
  write(
    limits: SubjectLimits,
    bytes: number,
    operation: Command['operation'],
    rate: ByteRate = 'writeBytesPerHour',
  ): Charge {
    const stored = storedBytes(bytes, operation);
    checkRequestBytes(limits, bytes);
    if (stored > limitOf(limits, rate)) throw tooLarge(limits, 'writeBytesPerHour', stored);
    const now = this.#runtime.now();
    // The bytes come first, since their wait is nearly always the longer one.
    const bytesAt = stored === 0 ? undefined : this.#after(limits, rate, stored, now);
    const endsHolds = operation.kind === 'leaseRevoke' && this.#mayEndHolds(operation.lease);
    const weight = rate === 'holdBytes' || endsHolds ? 0 : weightOf(operation, limits.writesPerSecond);
    this.#recoveredAt.writesPerSecond = this.#after(limits, 'writesPerSecond', weight, now);
    if (endsHolds) return { writesPerSecond: 0, giveBack: this.#useFreeRevocation(operation.lease) };
    if (rate === 'holdBytes' && operation.kind === 'txn' && operation.success[0]?.kind === 'leaseGrant')
      this.#noteHoldLease(operation.success[0].lease);
    if (bytesAt !== undefined) this.#recoveredAt[rate] = bytesAt;
    return { writesPerSecond: weight, [rate]: stored };
  }

  overhead(limits: SubjectLimits, rate: Overhead, bytes: number = 0): void {
    checkRequestBytes(limits, bytes);
    this.#recoveredAt[rate] = this.#after(limits, rate, 1, this.#runtime.now());
  }

  refund(limits: SubjectLimits, { giveBack, ...amounts }: Charge): void {
    giveBack?.();
    for (const [rate, amount] of Object.entries(amounts) as [Rate, number][]) {
      this.#recoveredAt[rate] -= (amount * PERIODS_MS[rate]) / limitOf(limits, rate);
    }
  }

  /**
   * Counts the record of an `Idempotency-Key`. These bytes are apart from those of writes, since deletes need them too.
   */
  keepRecord(limits: SubjectLimits, bytes: number): void {
    this.#recoveredAt.idempotencyBytes = this.#after(limits, 'idempotencyBytes', bytes, this.#runtime.now());
  }

  /**
   * Counts the answer that belongs to such a record. It exists already, so this never throws: the next record waits.
   */
  keepAnswer(limits: SubjectLimits, bytes: number): void {
    const debtMs = (bytes * PERIODS_MS.idempotencyBytes) / limitOf(limits, 'idempotencyBytes');
    this.#recoveredAt.idempotencyBytes = Math.max(this.#recoveredAt.idempotencyBytes, this.#runtime.now()) + debtMs;
  }

  #noteHoldLease(lease: number): void {
    const leases = (this.#holdLeases ??= new Set());
    if (leases.size === 0) this.#spareRevocations = 0;
    const [oldest = lease] = leases.add(lease);
    if (leases.size > HOLD_LEASES_MAX) leases.delete(oldest);
    this.#spareRevocations = Math.min(HOLD_LEASES_MAX, this.#spareRevocations + 1);
  }

  #mayEndHolds(lease: number): boolean {
    const leases = this.#holdLeases;
    return leases !== undefined && leases.size > 0 && (this.#spareRevocations > 0 || leases.has(lease));
  }

  /** Returns a function that undoes it: a former leader is often asked first, and turns the revocation away. */
  #useFreeRevocation(lease: number): () => void {
    if (this.#holdLeases?.delete(lease) === true) return () => void this.#holdLeases?.add(lease);
    this.#spareRevocations--;
    return () => {
      this.#spareRevocations++;
    };
  }

  #after(limits: SubjectLimits, rate: Rate, amount: number, now: number): number {
    const periodMs = PERIODS_MS[rate];
    const debtMs = Math.max(this.#recoveredAt[rate] - now, 0) + (amount * periodMs) / limitOf(limits, rate);
    if (debtMs > periodMs + ROUNDING_MS) throw exhausted(limits, rate, Math.ceil(debtMs - periodMs));
    return now + debtMs;
  }
}

/** @throws {FlotillaError} LimitExceeded */
export function checkRequestBytes(limits: SubjectLimits, bytes: number): void {
  if (bytes > limits.writeBytes) throw tooLarge(limits, 'writeBytes', bytes);
}

function limitOf(limits: SubjectLimits, name: Count | Rate): number {
  if (name === 'idempotencyBytes') return Math.max(IDEMPOTENCY_BYTES_MIN, limits.writeBytesPerHour);
  if (name === 'holdBytes') return HOLD_LEASES_BYTES + 2 * limits.writeBytesPerHour;
  if (name === 'sessionsPerSecond') return Math.max(OVERHEAD_PER_SECOND_MIN, limits.writesPerSecond);
  if (name === 'lookupsPerSecond') return Math.max(OVERHEAD_PER_SECOND_MIN, limits.readsPerSecond);
  return limits[name];
}

function weightOf(operation: Command['operation'] | undefined, limit: number): number {
  return operation !== undefined && hasRange(operation) ? Math.min(RANGE_WEIGHT, limit) : 1;
}

/** What a write counts for `writeBytesPerHour`. Deletes stay possible for a subject that has used up its bytes. */
function storedBytes(bytes: number, operation: Command['operation']): number {
  const items = storedItems(operation);
  return items === 0 ? 0 : bytes + items * STORED_BYTES;
}

/** The most keys and leases that an operation stores. A command of a machine counts as one. */
function storedItems(operation: Command['operation']): number {
  if (operation.kind !== 'txn') return Number(['put', 'number', 'call', 'leaseGrant'].includes(operation.kind));
  const [success, failure] = [operation.success, operation.failure].map((branch) =>
    branch.reduce((sum, member) => sum + storedItems(member), 0),
  );
  return Math.max(success ?? 0, failure ?? 0);
}

/** @param retryAfterMs Undefined for a count, which no wait lowers */
function exhausted(limits: SubjectLimits, name: Count | Rate, retryAfterMs?: number): FlotillaError<'Overloaded'> {
  const limit = limitOf(limits, name);
  const when = retryAfterMs === undefined ? 'when one of them has ended' : `in ${retryAfterMs / 1_000} s`;
  return new FlotillaError('Overloaded', {
    message: `the subject of the token has reached its limit ${name} of ${limit}; nothing was done, try again ${when}`,
    details: { resource: name, limit, ...(retryAfterMs !== undefined && { retryAfterMs }) },
  });
}

function tooLarge(limits: SubjectLimits, name: 'writeBytes' | 'writeBytesPerHour', bytes: number): FlotillaError {
  const message = `a write of ${bytes} bytes, where the token allows ${limits[name]} (${name}); nothing was written`;
  return limitExceeded(name, limits[name], bytes, message);
}
