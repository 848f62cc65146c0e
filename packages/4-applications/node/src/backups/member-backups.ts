import {
  AutomaticBackups,
  type BackupPlace,
  type BackupSettings,
  type BackupsReport,
  type MemberSource,
} from '@flotilla/backups/internal';
import { pause } from '@flotilla/client/internal';
import type { ClusterNode } from '@flotilla/cluster';
import type { Gateway } from '@flotilla/gateway';
import type { HostBackups } from '@flotilla/kv/internal/backup';
import { inOwnContext } from '../lifecycle/own-context.js';
import type { ServerLifecycle } from '../lifecycle/server-lifecycle.js';
import type { MemberFiles } from '../tenants/member-files.js';
import { VERSION } from '../version.js';
import { watchUnsavedAccess } from './unsaved-access.js';

/** A stop waits so long for the release of the writer's lock. Otherwise the lock expires (ms). */
const RELEASE_WAIT_MS = 1_000;

/** The automatic backups of a running server. Disposing ends the current run, which the next writer continues. */
export interface MemberBackups extends AsyncDisposable {
  readonly place: BackupPlace;
  report(): BackupsReport;
  readonly takePoint: HostBackups['write'];
}

interface MemberParts {
  readonly node: ClusterNode;
  readonly gateway: Gateway;
  readonly files: MemberFiles;
  /** Only with state machines over bytes. */
  readonly source: MemberSource | undefined;
}

/** Does not wait for the store, or for the cluster. */
export function startBackups(
  settings: BackupSettings,
  { node, gateway, files, source }: MemberParts,
  { runtime, logger }: ServerLifecycle,
): MemberBackups {
  const backups = new AutomaticBackups(settings, {
    member: async (signal) => {
      await node.whenReady(signal);
      return { client: await gateway.client({ signal }), nodeId: node.nodeId };
    },
    ownPages: async (group, question) => await files.kept?.ownPages(group, question),
    source,
    watchAccess: (stored, changed) => watchUnsavedAccess(node, stored, changed),
    runtime,
    software: VERSION,
    log: (level, event, fields) => logger[level](event, fields),
  });
  const [stop, ended] = [new AbortController(), new AbortController()];
  void inOwnContext(() => backups.run(stop.signal)).finally(() => ended.abort());
  return {
    place: settings.place,
    report: () => backups.report(),
    takePoint: (signal) => backups.takePoint(signal),
    async [Symbol.asyncDispose]() {
      if (stop.signal.aborted) return;
      stop.abort();
      await pause(runtime, RELEASE_WAIT_MS, ended.signal);
    },
  };
}
