import { groupStopped } from '@flotilla/cluster/internal';
import type { FlotillaError } from '@flotilla/errors';
import type { ServeOptions } from '@flotilla/node';
import { type ProgramParts, type StartedNode, startEmbedded } from '@flotilla/node/internal/server';
import { microtask } from '@flotilla/runtime/internal';

/** Starts the server of a member. Its failures and stopped groups go to `onFailed`, or else to the console. */
export async function startMember(
  options: ServeOptions,
  parts: ProgramParts,
  onFailed: (error: FlotillaError) => void = (error) =>
    console.error(`flotilla: the member with the folder ${options.folder} reports:`, error),
): Promise<StartedNode> {
  const started = await startEmbedded(options, {
    ...parts,
    // Outside of the loop's turn, since the program may stop the member.
    observers: [{ groupStopped: (group, cause) => microtask(() => onFailed(groupStopped(group, cause))) }],
  });
  void started.failed.then(onFailed);
  return started;
}
