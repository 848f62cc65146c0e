// What a member and its threads say to each other. A thread answers each question before it reads the next message.
import type { Chunk, LoadOrder, Run, RunOrder } from '@flotilla/tenants/internal';
import type { EngineSettings } from '../running/tenant-engine.js';

/** The `workerData` of a thread. It answers with its `Names` once it has imported the module. */
export interface ThreadSettings extends EngineSettings {
  /** Without one, it only loads files. */
  readonly module: string | undefined;
}

export type Question =
  | { readonly kind: 'run'; readonly order: RunOrder }
  | { readonly kind: 'load'; readonly order: LoadOrder }
  | { readonly kind: 'nextChunk' };

/** These get no answer. `end` is for a run whose first chunk is not its last; any other ends with its answer. */
export type Notice = { readonly kind: 'end' } | { readonly kind: 'release'; readonly path: string };

export interface Names {
  readonly commands: readonly string[];
  readonly queries: readonly string[];
  /** Of the code that it has imported. */
  readonly digest: string;
}

export type RunAnswer = Pick<Run, 'outcomes' | 'first' | 'writtenPages'>;

/** An error is in its wire form. */
export type Answer = { readonly value: Names | RunAnswer | Chunk } | { readonly error: Uint8Array };

export function hasMoreChunks({ first }: RunAnswer): boolean {
  return first !== undefined && first.after === undefined;
}
