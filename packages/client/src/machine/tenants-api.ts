import type { Instances } from './instances-api.js';

/** What a caller needs of the type of a module with the code of tenants. Write `typeof module` for it. */
export interface TenantTypes {
  readonly migrations: unknown;
  readonly commands: object;
  readonly queries?: object;
}

/** The tenants of a cluster that has a SQLite database for each. They are called as the instances of a machine are. */
export type Tenants<T extends TenantTypes> = Pick<
  Instances<{
    readonly initial: () => never;
    readonly commands: T['commands'];
    readonly queries: T extends { readonly queries: infer Queries extends object } ? Queries : Record<never, never>;
  }>,
  'of' | 'list' | 'remove' | 'migrateAll'
>;
