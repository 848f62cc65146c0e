import type { VNode } from 'preact';
import { Dated, useOldAge } from '../view/dated.js';
import type { Access } from './access.js';
import type { Actions } from './actions.js';
import { ApiError } from './api-reader.js';
import { KeysView } from './keys-view.js';
import { Outcome } from './listing.js';
import { LocksView } from './locks-view.js';
import { MachinesView, type MachinesViewProps } from './machines-view.js';
import { TenantsView } from './tenants-view.js';
import { useReading } from './use-reading.js';
import { WorkView } from './work-view.js';

export type DataTab = 'keys' | 'locks' | 'machines' | 'work' | 'tenants';

interface DataViewProps extends Omit<MachinesViewProps, 'api'> {
  readonly tab: DataTab;
  readonly access: Access;
  readonly actions: Actions;
}

/** The user's data, as far as the HTTP API shows it to this page. */
export function DataView({ tab, access, actions, databases, ...machines }: DataViewProps): VNode | null {
  const { api, hasToken, refusal, setToken } = access;
  const ageMs = useOldAge({ heardAtMs: api.heardAtMs, hasFailed: refusal !== undefined }, Infinity);
  // This first request also shows whether the API is on, and whether it needs a token.
  const reading = useReading((signal) => api.get<{ keyspaces: string[] }>('keyspaces', {}, signal), [api, tab]);
  const status = reading.error instanceof ApiError ? reading.error.status : undefined;
  if (status === 404) {
    return (
      <section class="card" aria-label="Data">
        <h2>The HTTP API is off</h2>
        <p class="note">
          The console reads data only through it. Start this server with <code>--http-api local</code> or{' '}
          <code>--http-api token</code>; in a program, use the option <code>httpApi</code>.
        </p>
      </section>
    );
  }
  // The page shows the form for a token.
  if (status === 401) return null;
  const database = databases.find((name) => name === machines.chosen) ?? databases[0];
  const keyspaces = reading.answer?.keyspaces ?? [];
  return (
    <>
      <Dated ageMs={ageMs}>
        <Outcome reading={reading}>
          {tab === 'keys' ? <KeysView api={api} keyspaces={keyspaces} /> : null}
          {tab === 'locks' ? <LocksView api={api} keyspaces={keyspaces} /> : null}
          {tab === 'machines' ? <MachinesView {...{ api, databases }} {...machines} /> : null}
          {tab === 'tenants' && database !== undefined ? (
            <TenantsView key={database} {...{ api, database, databases, hasToken, actions }} choose={machines.choose} />
          ) : null}
          {tab === 'work' ? <WorkView api={api} /> : null}
        </Outcome>
      </Dated>
      {!hasToken || refusal !== undefined ? null : (
        <p class="note empty">
          You see what your token may read.{' '}
          <button type="button" class="link" onClick={() => setToken('')}>
            Use another token
          </button>
        </p>
      )}
    </>
  );
}
