import type { EventStream } from './exchange.js';

/** What a member of a cluster with databases does for their routes. It has all rights. */
export interface ServedDatabases {
  /** Those of its program. */
  readonly names: readonly string[];
  tenantsOf(name: string): ServedTenants;
  backup(): Promise<EventStream>;
}

/** The tenants of one database. A key is undefined for the tenant without one. */
export interface ServedTenants {
  /** No larger file can become a tenant. */
  readonly fileBytesMax: number;
  page(options: {
    readonly prefix: string;
    readonly limit: number;
    readonly cursor: string | undefined;
  }): Promise<object>;
  /** A page of one table. Undefined if the tenant does not exist. */
  rows(
    key: string | undefined,
    question: { readonly table: string | undefined; readonly offset: number; readonly limit: number },
    signal: AbortSignal,
  ): Promise<object | undefined>;
  /** Undefined if the tenant does not exist. */
  copyOut(
    key: string | undefined,
    signal: AbortSignal,
  ): Promise<{ readonly size: number; readonly body: EventStream } | undefined>;
  /** Resolves to a warning if it may lack timers. */
  replace(
    key: string | undefined,
    file: AsyncIterable<Uint8Array>,
    options: { readonly baseline: number; readonly point: boolean },
  ): Promise<string | undefined>;
  remove(key: string | undefined): Promise<boolean>;
}
