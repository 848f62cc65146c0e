import {
  type CommandLine,
  commandLine,
  type ProcessResult,
  runtimeOfServer,
  Subprocess,
  type SubprocessOptions,
  until,
} from '@flotilla/fleet';
import { expect } from 'vitest';

/**
 * Matches the standard error of a command that talks to a cluster and reports no problem. A command that takes longer
 * than a second says what it waits for, and a busy machine can make any command take that long.
 */
export const NO_COMPLAINT: unknown = expect.stringMatching(/^(flotilla: still trying: .*\n)*$/);

/** Options for `start` and `run`. */
export interface CommandOptions extends SubprocessOptions {
  /** Default: the program of this repository, on the runtime of the first server. */
  readonly on?: CommandLine;
}

/** Starts the flotilla command. */
export function start(
  args: readonly string[],
  { on = commandLine(runtimeOfServer(0)), ...options }: CommandOptions = {},
): Subprocess {
  return new Subprocess(on.command, [...on.args, ...args], options);
}

/** Runs the flotilla command to its end. Kills it after `deadlineMs`. */
export async function run(
  args: readonly string[],
  { deadlineMs = 60_000, ...options }: CommandOptions & { readonly deadlineMs?: number } = {},
): Promise<ProcessResult> {
  const command = start(args, options);
  const timer = setTimeout(() => command.signal('SIGKILL'), deadlineMs);
  return await command.ended.finally(() => clearTimeout(timer));
}

/**
 * Runs `flotilla status` until it reaches all of three servers. It waits only 1.5 s for each, and a busy machine can
 * stall a server for longer.
 */
export async function statusOfThree(flags: readonly string[]): Promise<ProcessResult> {
  let ran: ProcessResult | undefined;
  const reachesAll = async (): Promise<ProcessResult | false> => {
    ran = await run(['status', ...flags]);
    return ran.stdout.includes('3 of 3 nodes reachable') && ran;
  };
  return await until('the status reaches all servers', reachesAll, { explain: () => JSON.stringify(ran) });
}
