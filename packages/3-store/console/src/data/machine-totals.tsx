import type { VNode } from 'preact';
import { useMemo } from 'preact/hooks';
import { Table } from '../view/table.js';
import { ApiError, ApiReader } from './api-reader.js';
import { useReading } from './use-reading.js';

/** A machine, as the HTTP API sums it up. */
export interface MachineTotal {
  readonly machine: string;
  readonly indexes: readonly string[];
  readonly instances: number;
  readonly waitingWork: number;
}

/** Empty while it is read, and if the page may not read it. @param period The totals are read again when it changes */
export function useMachineTotals(api: ApiReader, period: number): readonly MachineTotal[] {
  const last = useMemo(() => ({ totals: [] as readonly MachineTotal[], isRefused: false }), [api]);
  // Each refusal would be a line in the server's log.
  const read = async (signal: AbortSignal): Promise<{ machines: MachineTotal[] } | undefined> =>
    last.isRefused ? undefined : api.get('machines', {}, signal);
  const { answer, error } = useReading(read, [api, period]);
  last.isRefused ||= error instanceof ApiError && error.status < 429;
  return (last.totals = answer?.machines ?? last.totals);
}

/** The machines that the members run. It shows nothing in a cluster without any. */
export function MachineTotals(props: {
  readonly totals: readonly MachineTotal[];
  readonly choose: (machine: string) => void;
}): VNode | null {
  const rows = props.totals.map(({ machine, indexes, instances, waitingWork }) => [
    <button type="button" class="link" onClick={() => props.choose(machine)}>
      {machine}
    </button>,
    instances.toLocaleString(),
    waitingWork === 0 ? 'none' : <a href="#work">{waitingWork.toLocaleString()}</a>,
    indexes.join(', ') || '–',
  ]);
  if (rows.length === 0) return null;
  return (
    <section class="card" aria-label="Machines">
      <Table of="figures" titles={['Machine', 'Instances', 'Waiting work', 'Indexes']} rows={rows} />
    </section>
  );
}

/** The same, for a view that has no other data. @param token Empty for none */
export function ApplicationCard(props: {
  readonly token: string;
  readonly period: number;
  readonly choose: (machine: string) => void;
}): VNode | null {
  const api = useMemo(() => new ApiReader(props.token), [props.token]);
  return <MachineTotals totals={useMachineTotals(api, props.period)} choose={props.choose} />;
}
