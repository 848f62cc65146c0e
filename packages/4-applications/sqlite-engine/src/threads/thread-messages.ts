// What a member and its threads say to each other. A thread answers each question before it reads the next message.
import type { Chunk, LoadSpec, Run, RunSpec, VacuumSpec } from '@flotilla/tenants/internal';
import type { ResolvedImport } from '@flotilla/source-files/internal';
import type { EngineSettings } from '../running/tenant-engine.js';

/** The `workerData` of a thread. It answers with its `Names` once it has imported the module. */
export interface ThreadSettings extends EngineSettings {
  /** Without one, it only loads files. */
  readonly module: string | undefined;
  /** When its member started, in ms since 1970. */
  readonly startedAtMs: number;
  /** See `TenantEngine`. */
  readonly openMax: number;
  readonly share: number;
  /** Shared memory, since a thread reads no message during a run. See `SHARED`. */
  readonly shared: Int32Array;
}

/** The places in `shared`. */
export const SHARED = {
  /** One more than the index of the call that is running; 0 between calls. */
  running: 0,
  /** The member sets it to that number to interrupt the call. */
  interrupted: 1,
  /** How many `release` notices the thread has not acted on yet. */
  releasesLeft: 2,
  length: 3,
} as const;

export type Question =
  | { readonly kind: 'run'; readonly spec: RunSpec }
  | { readonly kind: 'load'; readonly spec: LoadSpec | VacuumSpec }
  | { readonly kind: 'nextChunk' };

/** These get no answer. `end` is for a run whose first chunk is not its last; any other ends with its answer. */
export type Notice =
  | { readonly kind: 'end' }
  | { readonly kind: 'release'; readonly path: string }
  | { readonly kind: 'close'; readonly name: string }
  | { readonly kind: 'closeUnused'; readonly forMs: number };

export interface Names {
  /** The text of each function, by its name. */
  readonly commands: ReadonlyMap<string, string>;
  readonly queries: ReadonlyMap<string, string>;
  /** Of the files that it has imported. */
  readonly digest: string;
  readonly imports: readonly ResolvedImport[];
}

export interface RunAnswer extends Pick<
  Run,
  'outcomes' | 'first' | 'writtenPages' | 'historyLength' | 'runMs' | 'callerReaders' | 'recorded' | 'calls'
> {
  /** Whether the thread may keep the tenant open. */
  readonly isKept: boolean;
  /** What the run of another tenant would close: nothing, the least used tenant, or a large tenant. */
  readonly room: 'free' | 'full' | 'reserved';
}

/** An error is in its wire form. */
export type Answer = { readonly value: Names | RunAnswer | Chunk } | { readonly error: Uint8Array };

/** Others post to the same port, such as `node --watch` for each import. Their messages have no `answer`. */
export type ThreadMessage = { readonly answer?: Answer } | null | undefined;
