import type { VNode } from 'preact';
import { useMemo } from 'preact/hooks';
import { ApiError, ApiReader } from './api-reader.js';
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
  /** Empty for none. */
  readonly token: string;
  readonly setToken: (token: string) => void;
}

/** The user's data, as far as the HTTP API shows it to this page. */
export function DataView({ tab, token, setToken, databases, ...machines }: DataViewProps): VNode {
  const api = useMemo(() => new ApiReader(token), [token]);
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
  if (status === 401 && token === '') return <TokenForm use={setToken} />;
  const database = databases.find((name) => name === machines.chosen) ?? databases[0];
  const keyspaces = reading.answer?.keyspaces ?? [];
  return (
    <>
      <Outcome reading={reading}>
        {tab === 'keys' ? <KeysView api={api} keyspaces={keyspaces} /> : null}
        {tab === 'locks' ? <LocksView api={api} keyspaces={keyspaces} /> : null}
        {tab === 'machines' ? <MachinesView {...{ api, databases }} {...machines} /> : null}
        {tab === 'tenants' && database !== undefined ? (
          <TenantsView
            key={database}
            {...{ api, database, databases }}
            choose={machines.choose}
            period={machines.period}
            hasToken={token !== ''}
          />
        ) : null}
        {tab === 'work' ? <WorkView api={api} /> : null}
      </Outcome>
      {token === '' ? null : (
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

function TokenForm({ use }: { readonly use: (token: string) => void }): VNode {
  const submit = (event: Event): void => {
    event.preventDefault();
    use((new FormData(event.currentTarget as HTMLFormElement).get('token') as string).trim());
  };
  return (
    <section class="card" aria-label="Data">
      <h2>This server shows data only to a token</h2>
      <form class="search" onSubmit={submit}>
        <label>
          Token
          <input name="token" type="password" autocomplete="off" required />
        </label>
        <button class="primary">Use</button>
      </form>
      <p class="note">
        This one reads all of the default keyspace:{' '}
        <code>flotilla token create --key token-key.json --subject me --all read --read _machine/</code>
      </p>
    </section>
  );
}
