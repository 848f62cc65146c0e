// What a page, or a bundle for any platform, gets instead of index.ts. The type checker reads it for all runtimes,
// since it is portable.
import { invalidConfig } from '@flotilla/errors/internal';
import type { TemporaryEngine } from './engine-api.js';

export type * from './engine-api.js';

/** Loads SQLite. Rejects with InvalidConfig in a browser. */
export function loadEngine(): Promise<TemporaryEngine> {
  const reason = 'a database needs node:sqlite, which browsers lack; run this on Node or Deno';
  return Promise.reject(invalidConfig('machine', reason));
}
