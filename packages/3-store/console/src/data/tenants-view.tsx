import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import { Table } from '../view/table.js';
import type { Act, Actions } from './actions.js';
import { type ApiReader, keyQuery } from './api-reader.js';
import { Field, Listing, type Page, type Search } from './listing.js';
import { ReleasesView } from './releases-view.js';
import { printable, sizeText } from './shown-text.js';
import { TenantView } from './tenant-view.js';

/** As the HTTP API lists it. */
interface Tenant {
  readonly key: string | null;
  readonly bytes: number;
  readonly migrations: number;
  readonly changedAtMs: number;
}

/** The browser must have begun to save a file before its address ends (ms). */
const SAVE_MS = 60_000;

interface OfDatabase {
  readonly api: ApiReader;
  readonly database: string;
}

interface TenantsViewProps extends OfDatabase {
  readonly databases: readonly string[];
  readonly choose: (database: string) => void;
  /** No token may make a backup. */
  readonly hasToken: boolean;
  readonly actions: Actions;
}

/** The tenants of one database with their sizes, and what an operator can do with them. */
export function TenantsView({ api, database, databases, choose, hasToken, actions }: TenantsViewProps): VNode {
  const { act, step, count } = actions;
  const [opened, open] = useState<Tenant>();
  const read = async (
    { prefix }: Search,
    cursor: string | undefined,
    signal: AbortSignal,
  ): Promise<Page<Tenant, string>> => {
    const page = await api.get<{ tenants: Tenant[]; cursor?: string }>('tenants', { database, prefix, cursor }, signal);
    return { entries: page.tenants, next: page.cursor };
  };
  const show = (tenants: readonly Tenant[]): VNode => (
    <Table
      of="figures"
      titles={['Tenant', 'File size', 'Migrations', 'Changed', 'Actions']}
      rows={tenants.map((tenant) => rowOf(tenant, { api, database }, act, () => open(tenant)))}
    />
  );
  if (opened !== undefined) {
    const title = opened.key === null ? 'The tenant without a key' : printable(opened.key);
    return (
      <TenantView
        api={api}
        tenant={{ database, key: opened.key ?? undefined }}
        title={title}
        close={() => open(undefined)}
      />
    );
  }
  return (
    <fieldset class="tenants" disabled={step?.state === 'running'}>
      {databases.length === 1 ? null : (
        <div class="choices" role="group" aria-label="Database">
          {databases.map((name) => (
            <button type="button" key={name} aria-pressed={name === database} onClick={() => choose(name)}>
              {name}
            </button>
          ))}
        </div>
      )}
      <ReleasesView {...{ api, database }} />
      <Listing read={read} show={show} ifEmpty="No tenants." changes={count}>
        <Field label="Prefix" name="prefix" placeholder="any start" />
      </Listing>
      <p class="card note">
        <code>flotilla tenant top</code> shows the busiest tenants, and with <code>--sort bytes</code> the largest.
      </p>
      <CopyFrom {...{ api, database, act }} />
      <section class="card" aria-label="Backup">
        <h2>Backup</h2>
        <p class="note">
          {hasToken ? (
            <>
              No token may make a backup. Run <code>flotilla backup FILE</code>.
            </>
          ) : (
            <a href="/v1/backup" download="flotilla.backup">
              Download a backup of the whole cluster.
            </a>
          )}{' '}
          A restore makes the folder of a new cluster: <code>flotilla restore FILE --data-folder FOLDER</code>. To take
          one tenant back, copy the backup in above, with its key.
        </p>
      </section>
    </fieldset>
  );
}

function rowOf(
  { key, bytes, migrations, changedAtMs }: Tenant,
  { api, database }: OfDatabase,
  act: Act,
  open: () => void,
): (VNode | string)[] {
  const [name, query] = [nameOf(key), { database, ...keyQuery(key) }];
  const copyOut = async (): Promise<string> => {
    const href = URL.createObjectURL(await (await api.send('GET', 'tenant', query)).blob());
    Object.assign(document.createElement('a'), { href, download: `${key ?? 'tenant'}.sqlite` }).click();
    setTimeout(() => URL.revokeObjectURL(href), SAVE_MS);
    return `Copied ${name} out.`;
  };
  const remove = (): void => {
    if (!confirm(`Remove ${name}, which has ${sizeText(bytes)}? That cannot be undone.`)) return;
    act(`Removing ${name}`, () => api.send('DELETE', 'tenant', query).then(() => `Removed ${name}.`));
  };
  return [
    key === null ? <span class="note">without a key</span> : <code class="stored">{printable(key)}</code>,
    sizeText(bytes),
    String(migrations),
    new Date(changedAtMs).toLocaleString(),
    <span class="actions">
      <button type="button" class="link" onClick={open}>
        Open
      </button>
      <button type="button" class="link" onClick={() => act(`Copying ${name} out`, copyOut)}>
        Copy out
      </button>
      <button type="button" class="link" onClick={remove}>
        Remove
      </button>
    </span>,
  ];
}

function CopyFrom({ api, database, act }: OfDatabase & { readonly act: Act }): VNode {
  const submit = (event: Event): void => {
    event.preventDefault();
    const form = new FormData(event.currentTarget as HTMLFormElement);
    const [key, file] = [(form.get('key') as string) || undefined, form.get('file') as File];
    const query = { database, ...keyQuery(key), baseline: (form.get('baseline') as string) || undefined };
    const name = nameOf(key ?? null);
    if (!confirm(`Make ${printable(file.name)} ${name}? If that exists, it is replaced.`)) return;
    act(`Copying to ${name}`, () =>
      api.send('PUT', 'tenant', query, file).then(async (answer) => {
        const { warning } = (await answer.json()) as { readonly warning?: string };
        return `Copied the file to ${name}.${warning === undefined ? '' : ` Warning: ${printable(warning)}.`}`;
      }),
    );
  };
  return (
    <section class="card" aria-label="Copy in">
      <h2>Create or replace a tenant</h2>
      <form class="search" onSubmit={submit}>
        <label>
          SQLite file or backup
          <input name="file" type="file" required />
        </label>
        <Field label="Key" name="key" placeholder="none" />
        <Field label="Migrations that it has" name="baseline" placeholder="as it says" />
        <button class="primary">Copy in</button>
      </form>
    </section>
  );
}

function nameOf(key: string | null): string {
  return key === null ? 'the tenant without a key' : `the tenant "${printable(key)}"`;
}
