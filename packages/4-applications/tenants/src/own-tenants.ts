import type { CallGate, Tenants, TenantTypes } from '@flotilla/client/internal';
import { ClientCaller, type ClientSource, instancesFrom } from '@flotilla/client/internal/machine';
import { keyInArguments } from '@flotilla/protocol/internal';
import { checkTenantKey } from './format/tenant-record.js';
import type { TenantCode } from './leader/runner.js';

/** How the program of a member reaches one of its databases. */
export interface OwnDatabase {
  readonly name: string;
  readonly code: Pick<TenantCode, 'commands' | 'queries'>;
  readonly client: ClientSource;
  /** The node that serves stale queries; 0 for any. */
  readonly node: () => number;
  /** The id of the program's release. */
  readonly release: () => number;
  readonly gate?: CallGate;
}

/** The tenants as the program of a member calls them: each call carries the id of its release. */
export function ownTenants<T extends TenantTypes>({
  name,
  code,
  client,
  node,
  release,
  gate,
}: OwnDatabase): Tenants<T> {
  const { commands, queries } = code;
  const all = instancesFrom({
    machine: name,
    names: [...commands, ...queries],
    gate,
    client,
    callerOf: (parts) => new ClientCaller(parts, { commands, queries, release, node }),
  });
  const { find: _find, ...shared } = all;
  const of: typeof all.of = (...given) => {
    checkTenantKey(keyInArguments(given));
    return all.of(...given);
  };
  return { ...shared, of } as object as Tenants<T>;
}
