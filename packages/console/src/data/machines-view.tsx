import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import type { ApiReader } from './api-reader.js';
import { Field, Listing, Outcome, type Page, Rows, type Search } from './listing.js';
import { countText, durationText, jsonText, printable } from './shown-text.js';
import { StoredText } from './stored-text.js';
import { useReading } from './use-reading.js';

const STATE_PREVIEW_CHARACTERS = 2_000;

interface InstanceName {
  readonly machine: string;
  readonly key?: string;
}

/** An instance as the HTTP API shows it. */
interface Report {
  readonly state: unknown;
  readonly version: number;
  readonly changedAtMs: number;
  readonly timerCount: number;
  readonly timers: readonly { readonly atMs: number; readonly command: string; readonly args: readonly unknown[] }[];
}

/** The instances of typed machines. Each opens to its state and timers. */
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
      {isOpen ? <StateAndTimers api={api} name={name} /> : null}
    </details>
  );
}

function StateAndTimers({ api, name }: { readonly api: ApiReader; readonly name: InstanceName }): VNode {
  const reading = useReading((signal) => api.get<Report>('instance', { ...name }, signal), []);
  const { answer, atMs: nowMs = 0 } = reading;
  if (answer === undefined) return <Outcome reading={reading}>{null}</Outcome>;
  const { state, version, changedAtMs, timerCount, timers } = answer;
  const rows = timers.map(({ atMs, command, args }) => [
    <StoredText text={`${command}(${JSON.stringify(args).slice(1, -1)})`} />,
    new Date(atMs).toLocaleString(),
    atMs >= nowMs ? `in ${durationText(atMs - nowMs)}` : `${durationText(nowMs - atMs)} ago`,
  ]);
  return (
    <div class="report">
      <p class="note">
        Version {version} · changed {new Date(changedAtMs).toLocaleString()} · {countText(timerCount, 'timer')}
        {timerCount > timers.length ? `, of which the next ${timers.length} are shown` : ''}
      </p>
      <div class="state">
        <StoredText text={jsonText(state)} previewCharacters={STATE_PREVIEW_CHARACTERS} />
      </div>
      {rows.length === 0 ? null : <Rows titles={['Timer', 'Time', 'Due']} rows={rows} />}
    </div>
  );
}
