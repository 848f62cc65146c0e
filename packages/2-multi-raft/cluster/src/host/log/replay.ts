import { type Entry, EntryType } from '@flotilla/raft-core';
import type { StateMachine } from '../state-machine.js';

/** Commands that are applied in one batch. */
const RUN_MAX = 1_024;

/** Applies the commands among some entries to the machine of a replica that does not run. */
export async function replayCommands(machine: StateMachine, entries: readonly Entry[]): Promise<void> {
  const commands = entries.filter(({ type, data }) => type === EntryType.Normal && data.length > 0);
  for (let at = 0; at < commands.length; at += RUN_MAX) await machine.apply(commands.slice(at, at + RUN_MAX));
}
