import { once } from 'node:events';
import { describeLock, type Keyspace, type Lock } from '@flotilla/client/internal';
import { isFlotillaError } from '@flotilla/errors';
import { interruption, withKeyspace } from '../cli/connection.js';
import { ExitCode, exitCodeOf, WithExitCode } from '../errors/exit-code.js';
import { errorLine, json, line } from '../output/print.js';
import { acquire, type Claim } from './acquire.js';
import { commandOf, type HoldOptions } from './hold-options.js';
import { runWhileHeld } from './run-while-held.js';
import { claimTick } from './tick.js';

/**
 * Takes a lock and runs a command under it, or, without a command, holds the lock until interrupted. Sets the exit
 * code: the command's, or the one that the options give for a busy lock, a lost lock and an unavailable cluster.
 */
export async function hold(claim: Claim, words: readonly string[], options: HoldOptions): Promise<void> {
  const command = commandOf(words, options);
  try {
    process.exitCode = await withKeyspace(options, (client) => holdWith(client, claim, command, options));
  } catch (error) {
    const code = exitCodeOf(error);
    const isUnavailable = code === ExitCode.unavailable || code === ExitCode.outcomeUnknown;
    if (!isUnavailable || options.unavailableExitCode === undefined || !isFlotillaError(error)) throw error;
    throw new WithExitCode(error, options.unavailableExitCode);
  }
}

async function holdWith(
  client: Keyspace,
  claim: Claim,
  command: readonly string[],
  options: HoldOptions,
): Promise<number> {
  const { oncePer, ttlMs } = options;
  if (oncePer !== undefined) {
    const tick = { name: claim.name, periodMs: oncePer, startedAt: Date.now() - performance.now() };
    if (!(await claimTick(client, tick))) return ExitCode.ok;
  }
  const interrupted = interruption();
  for (;;) {
    await using lock = await acquire(client, claim, options, interrupted);
    if (lock === undefined) {
      notify(`${claim.name} is held by another`);
      return options.conflictExitCode;
    }
    const end =
      command.length === 0
        ? await holdUntilInterrupted(lock, claim, options, interrupted)
        : await runWhileHeld(command, lock, {
            ttlMs,
            waitsForBackground: options.close !== true,
            interrupted,
            notify,
            variables: { FLOTILLA_LOCK: describeLock(lock) },
          });
    if (end !== 'not started') return end === 'lost' ? options.lostExitCode : end;
  }
}

async function holdUntilInterrupted(
  lock: Lock,
  { election }: Claim,
  options: HoldOptions,
  interrupted: AbortSignal,
): Promise<number | 'lost'> {
  const { name, token, lease } = lock;
  if (options.json === true) json({ name, token, lease });
  else if (election) line(`leading ${name} (token ${token}); Ctrl-C resigns`);
  else line(`holding ${name} (token ${token}); Ctrl-C releases it`);
  const end = AbortSignal.any([interrupted, lock.signal]);
  if (!end.aborted) await once(end, 'abort');
  if (interrupted.aborted) return ExitCode.ok;
  notify((lock.signal.reason as Error).message);
  return 'lost';
}

function notify(text: string): void {
  errorLine(`flotilla: ${text}`);
}
