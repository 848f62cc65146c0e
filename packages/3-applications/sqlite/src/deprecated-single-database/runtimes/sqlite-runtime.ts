import { type Codec, list, struct, utf8 } from '@flotilla/bytes/internal';
import { IN_MEMORY } from '@flotilla/sqlite-engine/internal';
import { openDatabase } from '../connection/open-database.js';

/** The SQLite that a member runs. */
export interface SqliteRuntime {
  /** Such as `SQLite 3.50.0 of Node 22.17.0`. Node's version counts too, since it binds the parameters. */
  readonly name: string;
  /** How it writes 0.1 + 0.2 as text. */
  readonly floatText: string;
  readonly functions: readonly string[];
}

export const SQLITE_RUNTIME: Codec<SqliteRuntime> = struct({
  name: utf8(),
  floatText: utf8(),
  functions: list(utf8()),
});

let here: SqliteRuntime | undefined;

export function thisRuntime(): SqliteRuntime {
  return (here ??= examine());
}

function examine(): SqliteRuntime {
  const database = openDatabase(IN_MEMORY);
  try {
    const texts = (sql: string): string[] => database.connection.own<{ text: string }>(sql).map(({ text }) => text);
    const [version, floatText = ''] = texts("SELECT sqlite_version() AS text UNION ALL SELECT '' || (0.1 + 0.2)");
    const { deno, node } = process.versions;
    return {
      name: `SQLite ${version} of ${deno === undefined ? `Node ${node}` : `Deno ${deno}`}`,
      floatText,
      functions: texts(
        "SELECT DISTINCT name AS text FROM pragma_function_list WHERE name NOT GLOB 'flotilla_*' ORDER BY 1",
      ),
    };
  } finally {
    database.close();
  }
}
