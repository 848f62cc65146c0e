import type { ScheduledCommand } from '@flotilla/client';
import { shown } from '@flotilla/errors/internal';
import type { InstanceKey } from '@flotilla/protocol';

declare const console: { error(...parts: unknown[]): void };

/**
 * A timer whose command threw, or left a value that cannot be stored. It has changed nothing. It is kept as
 * failed work, and runs again only after `retryWork`.
 */
export interface TimerFailure extends ScheduledCommand {
  readonly machine: string;
  /** The key of the instance. */
  readonly key: InstanceKey;
  readonly error: unknown;
}

export function printTimerFailure({ machine, key, command, error }: TimerFailure): void {
  // The first argument is a format, so the key must not be in it.
  console.error('flotilla: a timer has failed:', `${shown(command)} on ${shown(key)} of ${shown(machine)}:`, error);
}
