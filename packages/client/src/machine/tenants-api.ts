import type { Instances } from './instances-api.js';

/** What a caller needs of the type of a module with the code of a database. Write `typeof module` for it. */
export interface TenantTypes {
  readonly migrations: unknown;
  readonly commands: object;
  readonly queries?: object;
}

/** The tenants of a database, each with a SQLite file. They are called as the instances of a machine are. */
export type Tenants<T extends TenantTypes> = Pick<
  Instances<{
    readonly initial: () => never;
    readonly commands: T['commands'];
    readonly queries: T extends { readonly queries: infer Queries extends object } ? Queries : Record<never, never>;
  }>,
  'of' | 'follow' | 'list' | 'remove' | 'migrateAll'
>;
