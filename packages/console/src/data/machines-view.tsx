import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import { Table } from '../view/table.js';
import type { ApiReader } from './api-reader.js';
import { Field, Listing, Outcome, type Page, type Search } from './listing.js';
import { countText, dueText, jsonText, printable } from './shown-text.js';
import { StoredText } from './stored-text.js';
import { useReading } from './use-reading.js';
import { callText, type Failure, type InstanceName, itemText, type OutboxItem } from './work-item.js';

const STATE_PREVIEW_CHARACTERS = 2_000;

/** `args` is missing from a failure if they were too long to keep. */
interface Timer {
  readonly atMs: number;
  readonly command: string;
  readonly args?: readonly unknown[];
}

/** An instance as the HTTP API shows it. */
interface Report {
  readonly state: unknown;
  readonly version: number;
  readonly changedAtMs: number;
  readonly timerCount: number;
  readonly timers: readonly Timer[];
  readonly failedTimers: readonly (Timer & { readonly failedAtMs: number; readonly error: Failure })[];
  readonly outbox: readonly OutboxItem[];
  readonly outboxFailures: readonly OutboxItem[];
}

/** The instances of typed machines. Each opens to its state, timers, effects and messages. */
export function MachinesView({ api }: { readonly api: ApiReader }): VNode {
  const read = async (
    { machine, prefix }: Search,
    start: string | undefined,
    signal: AbortSignal,
  ): Promise<Page<InstanceName, string>> => {
    const parameters = { machine: machine || undefined, prefix, cursor: start };
    const page = await api.get<{ instances: InstanceName[]; cursor?: string }>('instances', parameters, signal);
    return { entries: page.instances, next: page.cursor };
  };
  const show = (names: readonly InstanceName[]): VNode => (
    <div class="instances">
      {names.map((name) => (
        <Instance key={JSON.stringify(name)} api={api} name={name} />
      ))}
    </div>
  );
  return (
    <Listing read={read} show={show} ifEmpty="No instances.">
      <Field label="Machine" name="machine" placeholder="all machines" />
      <Field label="Prefix" name="prefix" placeholder="all keys" />
    </Listing>
  );
}

/** A state may be large, so it is read only when its instance is opened. */
function Instance({ api, name }: { readonly api: ApiReader; readonly name: InstanceName }): VNode {
  const [isOpen, setOpen] = useState(false);
  return (
    <details onToggle={({ currentTarget }) => setOpen(currentTarget.open)}>
      <summary>
        <span class="note">{name.machine}</span> <code class="stored">{printable(name.key ?? '')}</code>
      </summary>
      {isOpen ? <InstanceReport api={api} name={name} /> : null}
    </details>
  );
}

function InstanceReport({ api, name }: { readonly api: ApiReader; readonly name: InstanceName }): VNode {
  const reading = useReading((signal) => api.get<Report>('instance', { ...name }, signal), []);
  const { answer, atMs: nowMs = 0 } = reading;
  if (answer === undefined) return <Outcome reading={reading}>{null}</Outcome>;
  const { state, version, changedAtMs, timerCount, timers, failedTimers, outbox, outboxFailures } = answer;
  const due = timers.map(({ atMs, command, args }) => [
    <StoredText text={callText(command, args)} />,
    atMs === 0 ? '' : new Date(atMs).toLocaleString(),
    dueText(atMs, nowMs),
  ]);
  const failed = [
    ...failedTimers.map(({ command, args, failedAtMs, error }) => rowOf(callText(command, args), failedAtMs, error)),
    ...outboxFailures.map(rowOfItem),
  ];
  return (
    <div class="report">
      <p class="note">
        Version {version} · changed {new Date(changedAtMs).toLocaleString()} · {countText(timerCount, 'timer')}
        {timerCount > timers.length ? `, of which the next ${timers.length} are shown` : ''}
      </p>
      <div class="state">
        <StoredText text={jsonText(state)} previewCharacters={STATE_PREVIEW_CHARACTERS} />
      </div>
      {due.length === 0 ? null : <Table of="texts" titles={['Timer', 'Time', 'Due']} rows={due} />}
      {outbox.length === 0 ? null : (
        <Table of="texts" titles={['Effect or message', 'Since', 'Last error']} rows={outbox.map(rowOfItem)} />
      )}
      {failed.length === 0 ? null : <Table of="texts" titles={['Failed', 'Time', 'Error']} rows={failed} />}
    </div>
  );
}

function rowOfItem(item: OutboxItem): (VNode | string)[] {
  return rowOf(itemText(item), item.createdAtMs, item.error);
}

function rowOf(call: string, atMs: number, error: Failure | undefined): (VNode | string)[] {
  const why = error ? <StoredText text={`${error.name}: ${error.message}`} /> : '';
  return [<StoredText text={call} />, new Date(atMs).toLocaleString(), why];
}
