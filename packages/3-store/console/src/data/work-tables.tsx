import { type Failure, failureText } from '@flotilla/machine-format/internal';
import type { VNode } from 'preact';
import { Table } from '../view/table.js';
import { countText, dueText } from './shown-text.js';
import { StoredText } from './stored-text.js';
import { callText, itemText, type OutboxItem } from './work-item.js';

/** `args` is missing from a failure if they were too long to keep. */
interface Timer {
  readonly atMs: number;
  readonly command: string;
  readonly args?: readonly unknown[];
}

/** The work of an instance or a tenant, as the HTTP API shows it. */
export interface Work {
  readonly timerCount: number;
  readonly timers: readonly Timer[];
  readonly failedTimers: readonly (Timer & { readonly failedAtMs: number; readonly error: Failure })[];
  readonly outbox: readonly OutboxItem[];
  readonly outboxFailures: readonly OutboxItem[];
}

export function timerCountText({ timerCount, timers }: Work): string {
  const count = countText(timerCount, 'timer');
  return timerCount > timers.length ? `${count}, of which the next ${timers.length} are shown` : count;
}

/** The timers, the waiting effects and messages, and what has failed. A table without rows is left out. */
export function WorkTables({ work, nowMs }: { readonly work: Work; readonly nowMs: number }): VNode {
  const { timers, failedTimers, outbox, outboxFailures } = work;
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
    <>
      {due.length === 0 ? null : <Table of="texts" titles={['Timer', 'Time', 'Due']} rows={due} />}
      {outbox.length === 0 ? null : (
        <Table of="texts" titles={['Effect or message', 'Since', 'Last error']} rows={outbox.map(rowOfItem)} />
      )}
      {failed.length === 0 ? null : <Table of="texts" titles={['Failed', 'Time', 'Error']} rows={failed} />}
    </>
  );
}

function rowOfItem(item: OutboxItem): (VNode | string)[] {
  return rowOf(itemText(item), item.createdAtMs, item.error);
}

function rowOf(call: string, atMs: number, error: Failure | undefined): (VNode | string)[] {
  const why = error ? <StoredText text={failureText(error)} /> : '';
  return [<StoredText text={call} />, new Date(atMs).toLocaleString(), why];
}
