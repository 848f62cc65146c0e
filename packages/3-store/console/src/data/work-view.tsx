import { failureText } from '@flotilla/machine-format/internal';
import type { ComponentChildren, VNode } from 'preact';
import { Table } from '../view/table.js';
import type { ApiReader } from './api-reader.js';
import { Field, Listing, type Page, type Search } from './listing.js';
import { countText, dueText, durationText } from './shown-text.js';
import { StoredText } from './stored-text.js';
import { itemText, type OutboxItem } from './work-item.js';

const STATES = ['waiting', 'parked', 'failed', 'handled'] as const;

interface WorkItem extends OutboxItem {
  readonly machine: string;
  readonly key: string | null;
  readonly state: (typeof STATES)[number];
}

/** The failed timers of all instances, and the effects and messages that wait, are parked, or have failed. */
export function WorkView({ api }: { readonly api: ApiReader }): VNode {
  const read = async (
    { machine, prefix, state }: Search,
    _start: unknown,
    signal: AbortSignal,
  ): Promise<Page<WorkItem, never>> => {
    const parameters = { machine: machine || undefined, prefix: prefix || undefined, state: state || undefined };
    const { items, more } = await api.get<{ items: WorkItem[]; more: boolean }>('work', parameters, signal);
    return { entries: items, next: undefined, isCut: more };
  };
  const show = (items: readonly WorkItem[]): VNode => (
    <>
      <Table of="texts" titles={['Work', 'Instance', 'State', 'Ordered', 'Last error']} rows={items.map(cellsOf)} />
      <p class="note">
        The console only reads. <code>flotilla machine retry</code> and <code>flotilla machine drop</code> take the id
        of an item, or <code>--timers</code> for all timers of a machine.
      </p>
    </>
  );
  return (
    <Listing read={read} show={show} ifEmpty="No such timers, effects or messages.">
      <Field label="Machine" name="machine" placeholder="all machines" />
      <Field label="Prefix" name="prefix" placeholder="all keys" />
      <label>
        State
        <select name="state">
          <option value="">all open</option>
          {STATES.map((state) => (
            <option key={state}>{state}</option>
          ))}
        </select>
      </label>
    </Listing>
  );
}

function cellsOf(item: WorkItem): ComponentChildren[] {
  const { id, machine, key, state, failures, retryAtMs, createdAtMs, error } = item;
  const nowMs = Date.now();
  return [
    <div>
      <StoredText text={itemText(item)} />
      <p class="note id">
        {item.isCommand === true ? 'timer' : 'id'} {id}
      </p>
    </div>,
    <div>
      <span class="note">{machine}</span> {key === null ? null : <StoredText text={key} />}
    </div>,
    <div>
      {state === 'parked' || state === 'failed' ? <em>{state}</em> : state}
      {failures === 0 ? null : <p class="note">{countText(failures, 'failed attempt')}</p>}
      {state === 'waiting' && retryAtMs ? <p class="note">due {dueText(retryAtMs, nowMs)}</p> : null}
    </div>,
    `${durationText(Math.max(0, nowMs - createdAtMs))} ago`,
    error && <StoredText text={failureText(error)} />,
  ];
}
