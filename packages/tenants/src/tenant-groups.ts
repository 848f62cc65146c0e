import { type ReadinessCheck, SessionStateMachine } from '@flotilla/cluster';
import type { KvGroups, KvStateMachine } from '@flotilla/kv';
import { groupsAround } from '@flotilla/kv/internal/endpoint';
import type { TenantDisk } from '@flotilla/storage/internal';
import { PAGE_BYTES } from './format/page-sums.js';
import { Replicas } from './replica/replicas.js';
import { TenantMachine } from './replica/tenant-machine.js';
import { TenantHandler, type TenantOptions } from './tenant-handler.js';
import { readinessOf } from './tenant-report.js';

/** What a server needs to have tenants in its groups. */
export interface TenantGroups {
  readonly groups: KvGroups;
  readonly replicas: Replicas;
  /** Resolves once the member's release has passed its check. Rejects with InvalidConfig, or with Shutdown. */
  readonly accepted: Promise<void>;
  /** The same for `/readyz`. */
  readonly readiness: () => ReadinessCheck;
  /** The size of a replica's folder, without a look at its files. Undefined while it is not open. */
  readonly diskBytesOf: (group: number) => number | undefined;
}

/** Each command gives a record a new version, and nobody watches those. */
export const TENANT_HISTORY = { versions: 256, bytes: 262_144 } as const;

export function tenantGroups(options: TenantOptions): TenantGroups {
  const { disk, runner } = options;
  const replicas = new Replicas();
  const wrap = (keys: KvStateMachine, group: number): SessionStateMachine => {
    const tenants = new TenantMachine(keys, disk, (path) => runner.release(path), replicas.bases);
    const sessions = new SessionStateMachine(tenants);
    replicas.add(group, { tenants, sessions });
    return sessions;
  };
  const handler = new TenantHandler(options, replicas);
  return {
    groups: groupsAround(wrap, handler),
    replicas,
    accepted: handler.accepted,
    readiness: () => readinessOf(handler.releaseState),
    diskBytesOf(group) {
      const replica = replicas.find(group);
      return (
        replica &&
        replica.large.all.reduce((sum, { ends }) => sum + (ends.at(-1) ?? 0), replica.directory.pages * PAGE_BYTES)
      );
    },
  };
}

/** For a member that does not run. Applying a log needs none of its code. */
export function groupsToRecover(disk: TenantDisk): KvGroups {
  return groupsAround((keys) => new SessionStateMachine(new TenantMachine(keys, disk, () => undefined)));
}
