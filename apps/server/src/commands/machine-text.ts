// How `flotilla machine` prints calls, effects and messages.
import { inspect, type InspectOptions } from 'node:util';
import type { FailedTimer, Failure, OutboxItem, WorkItem } from '@flotilla/client';
import { printable } from '@flotilla/node/internal';

export const MACHINE_HELP = 'its name in replicate({ machines }), or "default" for that of replicate({ machine })';
export const WHOLE: InspectOptions = { depth: Infinity, maxArrayLength: Infinity, maxStringLength: Infinity };

export function itemText(item: OutboxItem, state: WorkItem['state']): string {
  const { id, name, args, to, createdAtMs, error } = item;
  const kind = to === undefined ? `effect ${id}` : `message ${id} to ${to.machine} ${to.key ?? ''}`.trimEnd();
  const why = error === undefined ? '' : `: ${failureText(error)}`;
  const text = `${kind}: ${callText({ command: name, args })} ${stateText(item, state)}${why}`;
  return `${new Date(createdAtMs).toJSON()}  ${printable(text)}`;
}

function stateText({ failures, interruptions, failed }: OutboxItem, state: WorkItem['state']): string {
  if (state === 'waiting') return failures > 0 ? `waits after ${failures} failed attempts` : 'waits';
  if (state === 'parked') return `is parked after ${interruptions} interrupted attempts`;
  return state === 'handled' ? `failed, and ${failed} was told` : 'failed';
}

function failureText({ name, message, code, cause }: Failure): string {
  const own = `${name}: ${message}${code === undefined ? '' : ` (${code})`}`;
  return cause === undefined ? own : `${own}, caused by ${failureText(cause as Failure)}`;
}

export function callText({ command, args }: Pick<FailedTimer, 'command' | 'args'>): string {
  const shown = args?.map((value) => inspect(value, { ...WHOLE, compact: true, breakLength: Infinity }));
  return `${command}(${shown?.join(', ') ?? '…'})`;
}
