import type { Snapshot } from '../log/snapshot.js';
import type { Raft } from '../role/raft.js';
import { TraceKind } from '../trace/trace-kind.js';
import { snapshotApplied } from './applied.js';

/**
 * Notes that a write is durable: a snapshot, and all entries up to `index`, whose last has the term `logTerm`. Index 0:
 * no entries.
 *
 * `term` is this node's term at the start of the write. Entries written in an earlier term may have been replaced since
 * and do not count as durable. A snapshot is committed and stays valid.
 */
export function writeStored(
  raft: Raft,
  term: number,
  index: number,
  logTerm: number,
  snapshot: Snapshot | undefined,
): void {
  if (index !== 0) {
    if (term >= raft.term) {
      raft.log.unstable.stableTo(index, logTerm);
    } else if (raft.trace !== undefined) {
      const kind = TraceKind.LowerTermAppendIgnored;
      raft.trace({ kind, id: raft.id, term: raft.term, messageTerm: term });
    }
  }
  if (snapshot !== undefined) snapshotApplied(raft, snapshot);
}
