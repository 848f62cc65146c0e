// What every server does about automatic backups, also one without the option.
import {
  backupNow,
  type DroppedBackups,
  droppedBackups,
  GROUP_OF_KEYS,
  type MemberSource,
  olderCopies,
  turnBackupsOff,
  WITHOUT_BACKUPS,
} from '@flotilla/backups/internal';
import { linkedAbort } from '@flotilla/client/internal';
import type { Gateway } from '@flotilla/gateway';
import type { KvGroups } from '@flotilla/kv';
import { type HostBackups, upkeepValue } from '@flotilla/kv/internal/backup';
import type { Runtime } from '@flotilla/runtime';
import type { MemberBackups } from './member-backups.js';

/** An erasure waits so long for the store, and so long for all facts about the backups (ms). */
const ERASURE_WAIT_MS = { store: 3_000, all: 10_000 };

/** The admin operations. */
export function hostBackupsOf(
  parts: () => {
    readonly gateway: Gateway;
    readonly backups: MemberBackups | undefined;
    readonly source: MemberSource | undefined;
  },
  runtime: Runtime,
): HostBackups {
  return {
    now: async (signal) => await backupNow(await parts().gateway.client({ signal }), runtime, signal),
    write: async (signal) => (await parts().backups?.takePoint(signal)) ?? WITHOUT_BACKUPS,
    off: async (signal) => await turnBackupsOff(await parts().gateway.client({ signal }), signal, parts().source?.keys),
    async afterErasure(given) {
      const { gateway, backups } = parts();
      const [all, store] = [linkedAbort(given), linkedAbort(given)];
      const timers = [
        runtime.setTimer(ERASURE_WAIT_MS.all, () => all.abort()),
        runtime.setTimer(ERASURE_WAIT_MS.store, () => store.abort()),
      ];
      const context = {
        place: backups?.place,
        nowMs: runtime.wallClock(),
        signal: all.signal,
        storeSignal: store.signal,
      };
      try {
        return await olderCopies({ ...context, client: await gateway.client({ signal: all.signal }) });
      } catch {
        // The group of the record has no quorum, which the erasure itself reports. No date is better than a wrong one.
        return {};
      } finally {
        for (const timer of timers) timer.cancel();
        for (const controller of [all, store]) controller.abort();
      }
    },
  };
}

/** The field of the status of a member without the option. Its own replica answers, so nothing is sent. */
export function droppedStatus(
  groups: KvGroups,
  clusterId: string | null,
  source: MemberSource | undefined,
): { readonly droppedBackups?: DroppedBackups } {
  const store = groups.machine(GROUP_OF_KEYS)?.store;
  const dropped =
    source === undefined
      ? store && droppedBackups(clusterId, (prefix) => upkeepValue(store, GROUP_OF_KEYS, prefix))
      : source.dropped();
  return dropped === undefined ? {} : { droppedBackups: dropped };
}
