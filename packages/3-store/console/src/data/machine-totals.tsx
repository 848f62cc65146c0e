import type { VNode } from 'preact';
import { Dated } from '../view/dated.js';
import { Table } from '../view/table.js';
import type { ApiReader } from './api-reader.js';
import { type Polled, usePolling } from './use-polling.js';

/** A machine, as the HTTP API sums it up. */
interface MachineTotal {
  readonly machine: string;
  readonly indexes: readonly string[];
  readonly instances: number;
  readonly waitingWork: number;
}

/** The machines of the members. There is no answer while it is read, and if the page may not read it. */
type Totals = Polled<{ readonly machines: readonly MachineTotal[] }>;

export function useMachineTotals(api: ApiReader): Totals {
  return usePolling(api, 'machines');
}

/** The machines that the members run. It shows nothing in a cluster without any. */
export function MachineTotals(props: {
  readonly totals: Totals;
  readonly choose: (machine: string) => void;
}): VNode | null {
  const rows = (props.totals.answer?.machines ?? []).map(({ machine, indexes, instances, waitingWork }) => [
    <button type="button" class="link" onClick={() => props.choose(machine)}>
      {machine}
    </button>,
    instances.toLocaleString(),
    waitingWork === 0 ? 'none' : <a href="#work">{waitingWork.toLocaleString()}</a>,
    indexes.join(', ') || '–',
  ]);
  if (rows.length === 0) return null;
  return (
    <Dated ageMs={props.totals.ageMs}>
      <section class="card" aria-label="Machines">
        <Table of="figures" titles={['Machine', 'Instances', 'Waiting work', 'Indexes']} rows={rows} />
      </section>
    </Dated>
  );
}

/** The same, for a view that has no other data. */
export function ApplicationCard(props: {
  readonly api: ApiReader;
  readonly choose: (machine: string) => void;
}): VNode | null {
  return <MachineTotals totals={useMachineTotals(props.api)} choose={props.choose} />;
}
