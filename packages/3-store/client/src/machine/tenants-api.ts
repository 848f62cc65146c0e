import type { InstanceKey } from '@flotilla/protocol';
import type { Live } from '../live/live-api.js';
import type { FollowQueryOptions, Instances, QueryResult } from './instances-api.js';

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
  'of' | 'list' | 'remove' | 'migrateAll' | 'show' | 'listWork' | 'retryWork' | 'dropWork'
> & {
  /**
   * Yields the result of a query, and another whenever it differs. A token needs only the grant for that query. A slow
   * reader skips results. It ends with what the query throws.
   */
  follow<Name extends keyof T['queries'] & string>(
    key: InstanceKey,
    options: FollowQueryOptions<
      { readonly initial: () => never; readonly commands: object; readonly queries: T['queries'] & object },
      Name
    >,
  ): Live<
    QueryResult<
      { readonly initial: () => never; readonly commands: object; readonly queries: T['queries'] & object },
      Name
    >
  >;
};
