// The Raft log of all groups of a node, in two tables.
import type { DatabaseSync } from 'node:sqlite';
import type { GroupWrite, LogEngine, LogEntry, RecoveredGroup } from 'flotilla';
import { storeLogEngine } from 'flotilla/parts';
import { inTransaction } from './sqlite-database.ts';

export function sqliteLog(db: DatabaseSync): LogEngine {
  db.exec(`
    CREATE TABLE IF NOT EXISTS states (grp INTEGER, name TEXT, json TEXT, PRIMARY KEY (grp, name));
    CREATE TABLE IF NOT EXISTS entries (grp INTEGER, idx INTEGER, term INTEGER, type INTEGER, data BLOB, PRIMARY KEY (grp, idx));
  `);
  const selectGroups = db.prepare('SELECT grp FROM states UNION SELECT grp FROM entries');
  const selectState = db.prepare('SELECT json FROM states WHERE grp = ? AND name = ?');
  const selectEntries = db.prepare('SELECT term, idx AS "index", type, data FROM entries WHERE grp = ? ORDER BY idx');
  const putState = db.prepare('REPLACE INTO states VALUES (?, ?, ?)');
  // The driver may bind an empty array as NULL.
  const putEntry = db.prepare("INSERT INTO entries VALUES (?, ?, ?, ?, coalesce(?, x''))");
  const deleteStates = db.prepare('DELETE FROM states WHERE grp = ?');
  const deleteFrom = db.prepare('DELETE FROM entries WHERE grp = ? AND idx >= ?');
  const deleteUpTo = db.prepare('DELETE FROM entries WHERE grp = ? AND idx <= ?');

  function stateOf<Name extends 'hardState' | 'snapshotMark'>(group: number, name: Name): GroupWrite[Name] {
    const row = selectState.get(group, name) as { json: string } | undefined;
    return row && (JSON.parse(row.json) as GroupWrite[Name]);
  }

  function read(group: number): RecoveredGroup {
    return {
      group,
      hardState: stateOf(group, 'hardState') ?? { term: 0, vote: 0, commit: 0 },
      snapshotMark: stateOf(group, 'snapshotMark'),
      entries: selectEntries.all(group).map((row: unknown) => row as LogEntry),
    };
  }

  function write({ group, removed, snapshotMark, resetLog, hardState, entries = [], compactTo }: GroupWrite): void {
    if (removed) deleteStates.run(group);
    if (removed || resetLog) deleteFrom.run(group, 0);
    if (snapshotMark) putState.run(group, 'snapshotMark', JSON.stringify(snapshotMark));
    if (hardState) putState.run(group, 'hardState', JSON.stringify(hardState));
    if (entries[0]) deleteFrom.run(group, entries[0].index);
    for (const { index, term, type, data } of entries) putEntry.run(group, index, term, type, data);
    if (compactTo !== undefined) deleteUpTo.run(group, compactTo);
  }

  return storeLogEngine({
    durability: 'power',
    read: () => (selectGroups.all() as { grp: number }[]).map(({ grp }) => read(grp)),
    write: (writes) => inTransaction(db, () => writes.forEach(write)),
  });
}
