import { SessionLayer } from '@flotilla/cluster/internal';
import type { KvGroups } from '@flotilla/kv';
import { extensibleOf } from '@flotilla/kv/internal/endpoint';
import { deploysOf, dispatcherOf } from '@flotilla/machine/internal';
import { type Runtime, turn } from '@flotilla/runtime';
import type { TenantDisk } from '@flotilla/storage/internal';
import type { OwnPages } from './backup/moment-pages.js';
import { PAGE_BYTES } from './format/page-sums.js';
import type { TenantOptions } from './member-tenants.js';
import { Replicas } from './replica/replicas.js';
import { type FileHost, TenantMachine } from './replica/tenant-machine.js';
import { TenantHandler } from './tenant-handler.js';

/** What a server gets when its groups keep files. */
export interface KeptTenants {
  readonly replicas: Replicas;
  /** The size of a replica's folder, without a look at its files. Undefined while it is not open. */
  readonly diskBytesOf: (group: number) => number | undefined;
  readonly ownPages: OwnPages;
}

/** For a cluster of tenants alone. Each command gives a record a new version, and nobody watches those. */
export const TENANT_HISTORY = { versions: 256, bytes: 262_144 } as const;

/** Gives each group that opens from now on a file for each tenant, beside its store. */
export function keepTenants(groups: KvGroups, runtime: Runtime, options: TenantOptions): KeptTenants {
  const { disk, databases, markFolder } = options;
  const [replicas, stores] = [new Replicas(), extensibleOf(groups)];
  const dispatcher = dispatcherOf(groups);
  const deploys = deploysOf(groups);
  for (const [name, { runner }] of databases) deploys.databases.set(name, () => runner.code.release);
  const handler = new TenantHandler(options, replicas, dispatcher, deploys);
  const host: FileHost = {
    disk,
    bases: replicas.bases,
    markFolder,
    pause: () => turn(runtime),
    released: (path) => databases.forEach(({ runner }) => runner.release(path)),
    changing: (key) => handler.started?.followed.changing(key),
    // Not at once: the entries of this batch are still being applied.
    forked: () => runtime.nextTurn(() => handler.started?.followed.polls.tick()),
  };
  stores.wrapWith((keys, group) => {
    const tenants = new TenantMachine(keys, host);
    const sessions = new SessionLayer(tenants);
    replicas.add(group, { tenants, sessions });
    return sessions;
  });
  dispatcher.databases = handler;
  stores.addFileHandler(handler);
  return {
    replicas,
    ownPages: async (group, question) => await handler.started?.pages.answerIfHere(group, question),
    diskBytesOf(group) {
      const replica = replicas.find(group);
      // The checkpoint has the store.
      const bytes = (groups.machine(group)?.bytes ?? 0) + (replica?.directory.pages ?? 0) * PAGE_BYTES;
      return replica?.large.all.reduce((sum, { ends }) => sum + (ends.at(-1) ?? 0), bytes);
    },
  };
}

/** The same for a member that does not run. Applying a log needs none of its code. */
export function keepTenantsForRecovery(groups: KvGroups, disk: TenantDisk): void {
  const [done, ignore] = [(): Promise<void> => Promise.resolve(), (): void => undefined];
  const host = { disk, markFolder: done, pause: done, released: ignore, changing: ignore };
  extensibleOf(groups).wrapWith((keys) => new SessionLayer(new TenantMachine(keys, host)));
}
