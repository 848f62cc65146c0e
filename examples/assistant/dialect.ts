// Lets better-auth reach the accounts through Kysely. A SELECT becomes a query, and any other statement a command.
import {
  type DatabaseConnection,
  type Dialect,
  DummyDriver,
  type QueryResult,
  SqliteAdapter,
  SqliteIntrospector,
  SqliteQueryCompiler,
} from 'kysely';

type Execute = (sql: string, parameters: readonly unknown[]) => Promise<QueryResult<never>>;

export function dialectOf({ read, write }: { read: Execute; write: Execute }): Dialect {
  class Driver extends DummyDriver {
    override acquireConnection = async (): Promise<DatabaseConnection> => ({
      executeQuery: ({ query, sql, parameters }) => (query.kind === 'SelectQueryNode' ? read : write)(sql, parameters),
      streamQuery: () => {
        throw new Error('This dialect has no streams.');
      },
    });
    override beginTransaction = (): Promise<void> => Promise.reject(new Error('A transaction must be a command.'));
  }
  class Adapter extends SqliteAdapter {
    override get supportsMultipleConnections(): boolean {
      return true;
    }
  }
  return {
    createDriver: () => new Driver(),
    createAdapter: () => new Adapter(),
    createQueryCompiler: () => new SqliteQueryCompiler(),
    createIntrospector: (db) => new SqliteIntrospector(db),
  };
}
