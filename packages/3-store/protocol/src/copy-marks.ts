// The effects of a copy wait until somebody resumes them. Marks say which instances are copies. They lie among the keys
// of indexes, so a client can only ask for that of an import. All have one prefix, so one delete ends them.
import { INDEX_ROOT, keyInVshard } from './index-keys.js';
import { RESERVED_PREFIX } from './reserved-keys.js';

/** Begins the keys of all marks. */
export const COPY_MARKS: string = /* @__PURE__ */ (() => `${INDEX_ROOT}copy/`)();

/** Begins the marks of a restored cluster. Each covers a vShard, so it goes with its instances through splits. */
export const RESTORE_MARKS: string = /* @__PURE__ */ (() => `${COPY_MARKS}restore/`)();

/** Begins the marks of imported instances. */
export const IMPORT_MARKS: string = /* @__PURE__ */ (() => `${COPY_MARKS}import/`)();

export function restoreMarkOf(vshard: number): string {
  return keyInVshard(RESTORE_MARKS, vshard);
}

/** @param head The key of the instance's head, without its keyspace */
export function importMarkOf(head: string): string {
  return `${IMPORT_MARKS}${head.slice(RESERVED_PREFIX.machine.length)}.`;
}
