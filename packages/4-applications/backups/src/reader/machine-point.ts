import { encode } from '@flotilla/bytes/internal';
import type { StateMachine } from '@flotilla/cluster';
import type { BackupHead } from '@flotilla/protocol/internal';
import type { PointFacts } from '../format/index-format.js';
import { RECORD_KEY, RECORD_VALUES, STATE, type StateEntry, stateKey } from '../format/machine-entries.js';
import { RecordMachine } from '../machines/record-machine.js';
import { type BackupOrigin, ORIGIN } from '../schedule/backup-notes.js';
import { KEYS } from '../schedule/record-keys.js';
import { statePages } from '../store/state-pages.js';
import { type ChunkSource, readChunks, type WantedChunk } from './read-chunks.js';

/** The snapshot of a group in a point. */
export interface StoredState extends StateEntry {
  readonly group: number;
  /** Each chunk is checked first. @throws {FlotillaError} StorageCorrupt */
  read(): AsyncIterable<Uint8Array>;
}

/** A point of a cluster of state machines over bytes. */
export interface MachinePoint {
  readonly head: BackupHead;
  /** The token keys and revocations. */
  readonly access: Uint8Array | undefined;
  readonly states: readonly StoredState[];
  /** The machine for group 0 of a cluster that is restored from this point. */
  recordAfter(origin: BackupOrigin): StateMachine;
}

/** Undefined for a point of a cluster with keys. */
export function machinePointOf(source: ChunkSource, { head, access }: PointFacts): MachinePoint | undefined {
  const { entries } = source;
  const values = entries.get(RECORD_KEY, RECORD_VALUES);
  if (values === undefined) return undefined;
  function* chunksOf(group: number): Generator<WantedChunk, void, undefined> {
    for (const page of statePages(entries, group)) yield* page;
  }
  const states = head.groups.map((group): StoredState => ({
    ...(entries.get(stateKey(group), STATE) as StateEntry),
    group,
    read: () => readChunks(source, chunksOf(group)),
  }));
  const recordAfter = (origin: BackupOrigin): StateMachine =>
    new RecordMachine({ version: 1, holder: 0, values: new Map(values).set(KEYS.origin, encode(ORIGIN, origin)) });
  return { head, access, states, recordAfter };
}
