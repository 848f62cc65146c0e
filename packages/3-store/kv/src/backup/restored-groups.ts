import { type RestoreClusterOptions, SessionLayer, type StateMachine } from '@flotilla/cluster/internal';
import type { StoredPair } from '@flotilla/protocol/internal';
import type { BackupPart } from './backup-reader.js';
import type { BackupContent } from './inspect-backup.js';
import { RestoredState } from './restored-state.js';

export type GroupParts = AsyncIterable<Extract<BackupPart, { kind: 'pairs' | 'tenant' }>>;
type Pairs = AsyncIterable<readonly StoredPair[]>;

interface RestoredGroupsOptions {
  /** The result of a first pass over the same backup. */
  readonly content: BackupContent;
  /** The wall clock of that pass. */
  readonly nowMs: number;
  /** See `revisionFloor`. */
  readonly floor: number;
  readonly votersOf: (group: number) => readonly number[];
  /** Makes the state of a group that has more than a store. It must read all parts. */
  readonly around?: (parts: GroupParts, storeOf: (pairs: Pairs) => StateMachine) => StateMachine;
}

/**
 * The state of each group, in the form in which servers store it. Each is streamed from the file, so it must be read to
 * its end.
 */
export async function* restoredGroups(
  parts: AsyncIterator<BackupPart, unknown, undefined>,
  { content, nowMs, floor, votersOf, around = (ofGroup, storeOf) => storeOf(pairsIn(ofGroup)) }: RestoredGroupsOptions,
): RestoreClusterOptions['groups'] {
  const kept = new Set(content.groups.map(({ place }) => place));
  let next = await parts.next();
  async function* partsOfGroup(): GroupParts {
    for (next = await parts.next(); next.done !== true; next = await parts.next()) {
      if (next.value.kind !== 'pairs' && next.value.kind !== 'tenant') return;
      yield next.value;
    }
  }
  for (let place = 0; next.done !== true;) {
    if (next.value.kind === 'group' && kept.has(place++)) {
      const { group, revision } = next.value;
      const voters = votersOf(group);
      const state = around(partsOfGroup(), (pairs) => new RestoredState(revision, pairs, floor, nowMs));
      yield { group, voters, state: new SessionLayer(state).snapshot() };
    } else next = await parts.next();
  }
}

async function* pairsIn(parts: GroupParts): Pairs {
  for await (const part of parts) if (part.kind === 'pairs') yield part.pairs;
}
