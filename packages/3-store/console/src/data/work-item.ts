// Effects and messages as the HTTP API sends them, and how they read on the page.
import type { Failure } from '@flotilla/machine-format/internal';

export interface InstanceName {
  readonly machine: string;
  readonly key?: string;
}

/** An effect, or with `to` a message. `args` is missing from a failure if they were too long to keep. */
export interface OutboxItem {
  readonly id: string;
  readonly name: string;
  readonly args?: readonly unknown[];
  readonly to?: InstanceName;
  readonly createdAtMs: number;
  readonly failures: number;
  readonly retryAtMs?: number;
  readonly error?: Failure;
  /** Set for a timer. */
  readonly isCommand?: boolean;
}

export function callText(name: string, args: OutboxItem['args']): string {
  return `${name}(${args ? JSON.stringify(args).slice(1, -1) : '…'})`;
}

export function itemText({ name, args, to }: OutboxItem): string {
  return callText(name, args) + (to === undefined ? '' : ` to ${to.machine} ${to.key ?? ''}`.trimEnd());
}
