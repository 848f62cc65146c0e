import { sum } from '@flotilla/bytes/internal';
import { overloaded } from '@flotilla/errors/internal';
import type { FileUsage } from '@flotilla/kv/internal/endpoint';
import { TOP_TENANTS_MAX, type TopTenantReport, type TopTenantsQuestion } from '@flotilla/protocol/internal';
import { delay, turn } from '@flotilla/runtime';
import { PAGE_BYTES } from '../format/page-sums.js';
import { databaseOf, publicKeyOf, vshardOfTenant } from '../format/tenant-record.js';
import type { TenantReplica } from '../replica/tenant-replica.js';
import { groupOf, type TenantMember } from '../tenant-member.js';
import { CallCounts } from './call-counts.js';

/** See `CallCounts`. */
const COUNTED_TENANTS = 4_096;
/** Each measurement takes memory, and a little time of each call. */
const MEASUREMENTS_MAX = 8;
/** Records that are read between two turns of the event loop. */
const STEP_RECORDS = 512;

/** Finds out which tenants use a member's disk and time. It counts calls only while an operator asks. */
export class TenantUsage implements FileUsage {
  readonly #member: TenantMember;
  readonly #measurements = new Set<{ readonly database: string | undefined; readonly counts: CallCounts }>();

  constructor(member: TenantMember) {
    this.#member = member;
  }

  countCall(database: string, key: string, runMs: number): void {
    for (const each of this.#measurements) if ((each.database ?? database) === database) each.counts.add(key, runMs);
  }

  totalsOf(group: number): { readonly tenants: number; readonly fileBytes: number } {
    const directory = this.#member.replicas.find(group)?.directory;
    const tenants = sum(directory?.databases.map((database) => directory.countBelow(database, Infinity)) ?? []);
    return { tenants, fileBytes: (directory?.pages ?? 0) * PAGE_BYTES };
  }

  async bytesByVshard(group: number, signal: AbortSignal): Promise<ReadonlyMap<number, number>> {
    const [sizes, replica] = [new Map<number, number>(), this.#member.replicas.find(group)];
    if (replica === undefined) return sizes;
    await this.#walk(replica, undefined, signal, (key, bytes) => {
      const vshard = vshardOfTenant(key);
      sizes.set(vshard, (sizes.get(vshard) ?? 0) + bytes);
    });
    return sizes;
  }

  async topTenants(question: TopTenantsQuestion, signal: AbortSignal): Promise<TopTenantReport[]> {
    const { node, replicas } = this.#member;
    const counts = await this.#measure(question, signal);
    // More than the limit, since the caller adds up the calls of all members.
    const busiest = counts.busiest().slice(0, TOP_TENANTS_MAX);
    const needsSizes = question.onlyCalled !== true && (question.sort === 'bytes' || busiest.length < question.limit);
    const largest = needsSizes ? await this.#largest(question, signal) : [];
    return [...new Set([...busiest, ...largest])].map((key) => {
      const group = groupOf(node, key);
      const bytes = (replicas.find(group)?.directory.get(key)?.pages ?? 0) * PAGE_BYTES;
      return { database: databaseOf(key), key: publicKeyOf(key), group, bytes, ...counts.of(key) };
    });
  }

  async #measure({ database, sort, intervalMs }: TopTenantsQuestion, signal: AbortSignal): Promise<CallCounts> {
    if (this.#measurements.size >= MEASUREMENTS_MAX) throw overloaded('measurements of tenants', MEASUREMENTS_MAX);
    const measurement = { database, counts: new CallCounts(sort === 'time' ? 'runMs' : 'calls', COUNTED_TENANTS) };
    this.#measurements.add(measurement);
    try {
      await delay(this.#member.runtime, intervalMs, signal);
      return measurement.counts;
    } finally {
      this.#measurements.delete(measurement);
    }
  }

  async #largest({ database, limit }: TopTenantsQuestion, signal: AbortSignal): Promise<string[]> {
    const largest: { readonly key: string; readonly bytes: number }[] = [];
    for (const replica of this.#member.replicas.all())
      await this.#walk(replica, database, signal, (key, bytes) => {
        largest.splice(largest.findLastIndex((other) => other.bytes >= bytes) + 1, 0, { key, bytes });
        if (largest.length > limit) largest.pop();
      });
    return largest.map(({ key }) => key);
  }

  /** Reads the records of a replica, and no file. Calls go on between its steps. */
  async #walk(
    { directory }: TenantReplica,
    database: string | undefined,
    signal: AbortSignal,
    visit: (key: string, bytes: number) => void,
  ): Promise<void> {
    let read = 0;
    for (const [key, { pages }] of database === undefined ? directory.all() : directory.allOf(database)) {
      visit(key, pages * PAGE_BYTES);
      if (read++ % STEP_RECORDS !== 0) continue;
      await turn(this.#member.runtime);
      signal.throwIfAborted();
    }
  }
}
