import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import { type ApiReader, keyQuery } from './api-reader.js';
import { Field, Listing, Outcome, type Page, type Search } from './listing.js';
import { MachineTotals, useMachineTotals } from './machine-totals.js';
import { jsonText, printable } from './shown-text.js';
import { StoredText } from './stored-text.js';
import { useReading } from './use-reading.js';
import type { InstanceName } from './work-item.js';
import { timerCountText, type Work, WorkTables } from './work-tables.js';

const STATE_PREVIEW_CHARACTERS = 2_000;

/** An instance as the HTTP API shows it. */
interface Report extends Work {
  readonly state: unknown;
  readonly version: number;
  readonly changedAtMs: number;
}

export interface MachinesViewProps {
  readonly api: ApiReader;
  /** The machines whose instances are tenants. */
  readonly databases: readonly string[];
  /** The machine that the search begins with. Empty for all. */
  readonly chosen: string;
  readonly choose: (machine: string) => void;
}

/**
 * The typed machines, and their instances by key or by an index. One opens beside the list, with its state and its
 * work.
 */
export function MachinesView({ api, databases, chosen, choose }: MachinesViewProps): VNode {
  const polled = useMachineTotals(api);
  const totals = polled.answer?.machines ?? [];
  const [opened, open] = useState<InstanceName>();
  const read = async (
    { machine = chosen, index, equals, prefix }: Search,
    start: string | undefined,
    signal: AbortSignal,
  ): Promise<Page<InstanceName, string>> => {
    const ofIndex = totals.find(({ indexes }) => indexes.includes(index ?? ''))?.machine;
    const search = { index: index || undefined, equals: equals || undefined, prefix: prefix || undefined };
    const parameters = { machine: machine || ofIndex, ...search, cursor: start };
    const page = await api.get<{ instances: InstanceName[]; cursor?: string }>('instances', parameters, signal);
    return { entries: page.instances, next: page.cursor };
  };
  // A state may be large, so it is read only when its instance is opened.
  const show = (names: readonly InstanceName[]): VNode => {
    const isOpened = ({ machine, key }: InstanceName): boolean => machine === opened?.machine && key === opened.key;
    const shown = names.find(isOpened);
    return (
      <div class="instances">
        <div class="names">
          {names.map((name, at) => (
            <button type="button" key={at} aria-pressed={isOpened(name)} onClick={() => open(name)}>
              <span class="note">{name.machine}</span> <code class="stored">{printable(name.key ?? '')}</code>
            </button>
          ))}
        </div>
        {shown === undefined ? (
          <p class="note empty">Choose an instance to see its state.</p>
        ) : (
          <InstanceReport api={api} name={shown} isTenant={databases.includes(shown.machine)} />
        )}
      </div>
    );
  };
  const indexes = totals.filter(({ machine }) => machine === (chosen || machine)).flatMap((total) => total.indexes);
  return (
    <>
      <MachineTotals totals={polled} choose={choose} />
      <Listing key={chosen} read={read} show={show} ifEmpty="No instances.">
        <Field
          label="Machine"
          name="machine"
          placeholder="all machines"
          defaultValue={chosen}
          suggestions={totals.map(({ machine }) => machine)}
        />
        <Field label="Index" name="index" placeholder="none" suggestions={indexes} />
        <Field label="Equals" name="equals" placeholder="any value" />
        <Field label="Prefix" name="prefix" placeholder="any start" />
      </Listing>
    </>
  );
}

interface ReportProps {
  readonly api: ApiReader;
  readonly name: InstanceName;
  readonly isTenant: boolean;
}

function InstanceReport({ api, name, isTenant }: ReportProps): VNode {
  const reading = useReading(
    (signal) => api.get<Report>('instance', { machine: name.machine, ...keyQuery(name.key) }, signal),
    [name],
  );
  const { answer, atMs: nowMs = 0 } = reading;
  if (answer === undefined) return <Outcome reading={reading}>{null}</Outcome>;
  const { state, version, changedAtMs } = answer;
  return (
    <div class="report">
      <p class="note">
        Version {version} · changed {new Date(changedAtMs).toLocaleString()} · {timerCountText(answer)}
      </p>
      <div class="state">
        {isTenant ? (
          <a href="#tenants">Its rows are under Tenants.</a>
        ) : (
          <StoredText text={jsonText(state)} previewCharacters={STATE_PREVIEW_CHARACTERS} />
        )}
      </div>
      <WorkTables work={answer} nowMs={nowMs} />
    </div>
  );
}
