// How `flotilla machine` prints calls, effects and messages.
import { inspect, type InspectOptions } from 'node:util';
import type { FailedTimer, OutboxItem, WorkItem } from '@flotilla/client';
import type { RestoreReport } from '@flotilla/machine';
import { failureText } from '@flotilla/machine-format/internal';
import { printable } from '@flotilla/node/internal';
import { chosenKey } from '@flotilla/protocol/internal';

export const MACHINE_HELP = 'its name in replicate({ machines }), or "default" for that of replicate({ machine })';
export const WHOLE: InspectOptions = { depth: Infinity, maxArrayLength: Infinity, maxStringLength: Infinity };

export function itemText(item: OutboxItem, state: WorkItem['state']): string {
  const { id, name, args, to, createdAtMs, error } = item;
  const own = item.isCommand === true ? `timer ${id}` : `effect ${id}`;
  const kind = to === undefined ? own : `message ${id} to ${to.machine} ${chosenKey(to.key) ?? ''}`.trimEnd();
  const why = error === undefined ? '' : `: ${failureText(error)}`;
  const text = `${kind}: ${callText({ command: name, args })} ${stateText(item, state)}${why}`;
  return `${new Date(createdAtMs).toJSON()}  ${printable(text)}`;
}

export function restoreLines({ backupAtMs, timerCount, setAside, effects }: RestoreReport): string[] {
  const lines = [
    `it is as of ${new Date(backupAtMs).toJSON()}; timers that wait again: ${timerCount}`,
    ...setAside.map((timer) => `set aside: timer ${timer.id}: ${callText(timer)}`),
    ...effects.map(
      ({ id, name, args, hasEnded }) =>
        `${hasEnded ? 'has ended since' : 'still under way'}: effect ${id}: ${callText({ command: name, args })}`,
    ),
  ];
  return lines.map((text) => printable(text));
}

function stateText({ failures, interruptions, failed, isCommand }: OutboxItem, state: WorkItem['state']): string {
  if (isCommand === true && failures === 0) return 'is set aside';
  if (state === 'waiting') return failures > 0 ? `waits after ${failures} failed attempts` : 'waits';
  if (state === 'parked') return `is parked after ${interruptions} interrupted attempts`;
  return state === 'handled' ? `failed, and ${failed} was told` : 'failed';
}

export function callText({ command, args }: Pick<FailedTimer, 'command' | 'args'>): string {
  return `${command}(${args?.map(valueText).join(', ') ?? '…'})`;
}

/** A whole value in one line. */
export function valueText(value: unknown): string {
  return inspect(value, { ...WHOLE, compact: true, breakLength: Infinity });
}
