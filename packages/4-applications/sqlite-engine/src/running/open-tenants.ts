import { internalError, invariant } from '@flotilla/errors/internal';
import type { OpenTenant } from './open-tenant.js';

/** What the open tenants of one thread may take. */
export interface OpenLimits {
  readonly count: number;
  /** See `OpenTenant`. */
  readonly weight: number;
  readonly compiledBytes: number;
  readonly diskBytes: number;
}

interface Kept {
  readonly tenant: OpenTenant;
  readonly usedAt: number;
  readonly compiledBytes: number;
  readonly diskBytes: number;
}

/** The tenants that stay open between their runs. Reading pages again is cheaper than opening, so caches go first. */
export class OpenTenants {
  /** By the name of the connection, the least recently used first. */
  readonly #all = new Map<string, Kept>();
  /** Those of them that have their caches, in the same order. */
  readonly #cached = new Set<OpenTenant>();
  #weight = 0;
  #compiledBytes = 0;
  #diskBytes = 0;

  /** Whether one more tenant could stay open without closing another. */
  hasRoom({ count, weight, compiledBytes, diskBytes }: OpenLimits): boolean {
    const hasMemory =
      (this.#weight < weight || this.#cached.size > 0) && this.#compiledBytes + this.#meanCompiledBytes < compiledBytes;
    return this.#all.size < count && hasMemory && this.#diskBytes < diskBytes;
  }

  has(name: string): boolean {
    return this.#all.has(name);
  }

  add(name: string, tenant: OpenTenant, nowMs: number): void {
    invariant(!this.#all.has(name), 'a thread has one connection to a file');
    const { compiledBytes, diskBytes } = tenant;
    this.#all.set(name, { tenant, usedAt: nowMs, compiledBytes, diskBytes });
    this.#cached.add(tenant);
    this.#weight += tenant.weight;
    this.#compiledBytes += compiledBytes;
    this.#diskBytes += diskBytes;
  }

  /** The caller must close the tenant, or add it again. */
  take(name: string): OpenTenant | undefined {
    const { tenant, compiledBytes = 0, diskBytes = 0 } = this.#all.get(name) ?? {};
    if (tenant === undefined) return undefined;
    this.#all.delete(name);
    this.#cached.delete(tenant);
    this.#weight -= tenant.weight;
    this.#compiledBytes -= compiledBytes;
    this.#diskBytes -= diskBytes;
    return tenant;
  }

  shrinkTo({ count, weight, compiledBytes, diskBytes }: OpenLimits): void {
    this.#shrinkCompiledTo(compiledBytes);
    for (const tenant of this.#cached) {
      if (this.#weight <= weight) break;
      this.#cached.delete(tenant);
      this.#weight -= tenant.weight;
      tenant.dropCache();
      this.#weight += tenant.weight;
    }
    for (const name of this.#all.keys()) {
      if (this.#all.size <= count && this.#weight <= weight && this.#diskBytes <= diskBytes) return;
      this.take(name)?.[Symbol.dispose]();
    }
  }

  close(isClosed: (name: string, usedAt: number) => boolean): void {
    for (const [name, { usedAt }] of this.#all) if (isClosed(name, usedAt)) this.take(name)?.[Symbol.dispose]();
  }

  get #meanCompiledBytes(): number {
    return this.#compiledBytes / Math.max(1, this.#all.size);
  }

  /**
   * Only closing a connection frees its statements at once. A tenant with few statements is spared, since closing it
   * would free little. So is a thread's only tenant, which would otherwise be opened for each call.
   */
  #shrinkCompiledTo(bytesMax: number): void {
    while (this.#compiledBytes > bytesMax && this.#all.size > 1)
      this.take(this.#oldestWith(this.#meanCompiledBytes / 2))?.[Symbol.dispose]();
  }

  #oldestWith(bytesMin: number): string {
    for (const [name, { compiledBytes }] of this.#all) if (compiledBytes >= bytesMin) return name;
    throw internalError('no open tenant has half of the mean size');
  }
}
