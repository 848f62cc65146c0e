import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import { Table } from '../view/table.js';
import { type ApiReader, keyQuery } from './api-reader.js';
import { Outcome } from './listing.js';
import { printable } from './shown-text.js';
import { useReading } from './use-reading.js';
import { timerCountText, type Work, WorkTables } from './work-tables.js';

/** As the HTTP API gives it. */
interface Rows {
  readonly tables: readonly string[];
  readonly table: string | null;
  readonly columns: readonly string[];
  readonly rows: readonly (readonly (string | null)[])[];
  readonly hasMore: boolean;
}

const PAGE_ROWS = 20;

interface TenantViewProps {
  readonly api: ApiReader;
  /** The parameters that name it in the HTTP API. */
  readonly tenant: { readonly database: string; readonly key: string | undefined };
  readonly title: string;
  readonly close: () => void;
}

/** One tenant, read-only: its tables with their rows in pages, its timers, and its waiting and failed work. */
export function TenantView({ api, tenant, title, close }: TenantViewProps): VNode {
  const [wanted, show] = useState<{ readonly table?: string | undefined; readonly offset: number }>({ offset: 0 });
  const { offset } = wanted;
  const query = {
    ...tenant,
    ...keyQuery(tenant.key),
    table: wanted.table,
    offset: String(offset),
    limit: String(PAGE_ROWS),
  };
  const reading = useReading((signal) => api.get<Rows>('tenant/rows', query, signal), [wanted]);
  const instance = { machine: tenant.database, ...keyQuery(tenant.key) };
  const work = useReading((signal) => api.get<Work>('instance', instance, signal), [wanted]);
  const { tables = [], table, columns = [], rows = [], hasMore = false } = reading.answer ?? {};
  const move = (by: number): void => show({ table: table ?? undefined, offset: offset + by });
  return (
    <section class="card tenant" aria-label="Tenant">
      <h2>
        {title}{' '}
        <button type="button" class="link" onClick={close}>
          Back to all tenants
        </button>
      </h2>
      <Outcome reading={reading}>
        <div class="choices">
          {tables.map((name) => (
            <button
              type="button"
              key={name}
              aria-pressed={name === table}
              onClick={() => show({ table: name, offset: 0 })}
            >
              {printable(name)}
            </button>
          ))}
        </div>
        {rows.length === 0 ? (
          <p class="note empty">No rows.</p>
        ) : (
          <Table of="figures" titles={columns.map(printable)} rows={rows.map((row) => row.map(cellOf))} />
        )}
      </Outcome>
      <div class="pager">
        <p class="note">{rows.length === 0 ? '' : `Rows ${offset + 1} to ${offset + rows.length}`}</p>
        <button type="button" onClick={() => move(0)}>
          Refresh
        </button>
        <button type="button" disabled={offset === 0} onClick={() => move(-PAGE_ROWS)}>
          Previous
        </button>
        <button type="button" disabled={!hasMore} onClick={() => move(PAGE_ROWS)}>
          Next
        </button>
      </div>
      <Outcome reading={work}>
        {work.answer === undefined ? null : (
          <div class="report">
            <h2>Timers and work</h2>
            <p class="note">{timerCountText(work.answer)}</p>
            <WorkTables work={work.answer} nowMs={work.atMs ?? 0} />
          </div>
        )}
      </Outcome>
    </section>
  );
}

function cellOf(text: string | null): VNode {
  return text === null ? <span class="note">NULL</span> : <code class="stored">{printable(text)}</code>;
}
