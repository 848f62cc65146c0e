// The few named values that a node reads before its log, such as its identity.
import type { DatabaseSync } from 'node:sqlite';
import type { Catalog } from 'flotilla';
import { inTransaction, storageFailed } from './sqlite-database.ts';

export function sqliteCatalog(db: DatabaseSync): Catalog {
  db.exec('CREATE TABLE IF NOT EXISTS catalog (name TEXT PRIMARY KEY, value BLOB)');
  const select = db.prepare('SELECT name, value FROM catalog');
  const put = db.prepare("REPLACE INTO catalog VALUES (?, coalesce(?, x''))");
  const remove = db.prepare('DELETE FROM catalog WHERE name = ?');
  let isOpen = true;

  function whileOpen<T>(work: () => T): Promise<T> {
    return new Promise((resolve, reject) =>
      isOpen ? resolve(work()) : reject(storageFailed('the catalog is closed')),
    );
  }

  function read(): Map<string, Uint8Array> {
    const rows = select.all() as { name: string; value: Uint8Array }[];
    return new Map(rows.map(({ name, value }) => [name, value]));
  }

  function write(value: Uint8Array | undefined, name: string): void {
    if (value === undefined) remove.run(name);
    else put.run(name, value);
  }

  function close(): Promise<void> {
    isOpen = false;
    return Promise.resolve();
  }

  return {
    load: () => whileOpen(read),
    save: (changes) => whileOpen(() => inTransaction(db, () => changes.forEach(write))),
    close,
    [Symbol.asyncDispose]: close,
  };
}
