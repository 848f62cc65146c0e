import type { LogEngine, RecoveredGroup } from '@flotilla/storage';

/**
 * Looks into the log of a RaftNode whose catalog lists no group. Release 0.1 kept no catalog, so only its log tells
 * that the folder is a member's. Use the returned log in place of the given one.
 */
export async function inspectLogWithoutCatalog(log: LogEngine): Promise<{ log: LogEngine; hasGroup: boolean }> {
  const groups = await log.recover();
  return { log: recoveredLog(log, [...groups]), hasGroup: groups.length > 0 };
}

/** An engine recovers once. This one hands on the groups that were found, and does not keep their entries. */
function recoveredLog(log: LogEngine, groups: RecoveredGroup[]): LogEngine {
  return {
    durability: log.durability,
    recover: () => Promise.resolve(groups.splice(0)),
    append: (batch) => log.append(batch),
    scrub: async (scrubber) => log.scrub?.(scrubber),
    watchDamage: (listener) => log.watchDamage?.(listener),
    ...(log.readEntries && { readEntries: log.readEntries.bind(log) }),
    stats: () => log.stats(),
    close: () => log.close(),
    [Symbol.asyncDispose]: () => log.close(),
  };
}
