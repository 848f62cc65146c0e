// The question and the answer of the admin operation `topTenants`.

export const TOP_TENANTS_MAX = 1_000;
export const TOP_TENANTS_INTERVAL_MS_MAX = 60_000;
export const TENANT_SORTS = ['calls', 'time', 'bytes'] as const;

export interface TopTenantsQuestion {
  readonly sort: (typeof TENANT_SORTS)[number];
  /** The answer has at least so many tenants, if the node has them. */
  readonly limit: number;
  /** The node counts calls for so long before it answers. */
  readonly intervalMs: number;
  /** All by default. */
  readonly database?: string | undefined;
  /** Leaves idle tenants out, so the node need not read the records of all. */
  readonly onlyCalled?: boolean | undefined;
}

/** A tenant at one node. */
export interface TopTenantReport {
  readonly database: string;
  /** Null for the tenant without one. */
  readonly key: string | null;
  readonly group: number;
  /** The size of its file. */
  readonly bytes: number;
  /** The commands and queries that ended on this node during the interval, and the time for which they ran. */
  readonly calls: number;
  readonly runMs: number;
}
