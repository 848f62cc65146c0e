import type { CallGate, Tenants, TenantTypes } from '@flotilla/client/internal';
import { ClientCaller, type ClientSource, instancesFrom } from '@flotilla/client/internal/machine';
import { checkTenantKey } from './format/tenant-record.js';
import type { TenantCode } from './leader/runner.js';

/** How the program of a member reaches one of its databases. */
export interface OwnDatabase {
  readonly name: string;
  readonly code: TenantCode;
  readonly client: ClientSource;
  /** The node that serves stale queries; 0 for any. */
  readonly node: () => number;
  readonly gate?: CallGate;
}

/** The tenants as the program of a member calls them: each call carries the id of its release. */
export function ownTenants<T extends TenantTypes>({ name, code, client, node, gate }: OwnDatabase): Tenants<T> {
  const { commands, queries } = code;
  const all = instancesFrom({
    machine: name,
    names: [...commands, ...queries],
    gate,
    client,
    callerOf: (parts) => new ClientCaller(parts, { commands, queries, release: code.release.id, node }),
  });
  const { find: _find, ...shared } = all;
  const of: typeof all.of = (...given) => {
    checkTenantKey(given[0]);
    return all.of(...given);
  };
  return { ...shared, of } as object as Tenants<T>;
}
