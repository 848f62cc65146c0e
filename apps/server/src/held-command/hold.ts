import { once } from 'node:events';
import type { Lock } from '@flotilla/client';
import { isFlotillaError } from '@flotilla/errors';
import { interruption } from '../cli/connection.js';
import { ExitCode } from '../errors/exit-code.js';
import { json, line } from '../output/print.js';
import { runWhileHeld } from './run-while-held.js';

/**
 * Runs a command while a lock is held, or, without a command, holds the lock until interrupted. Sets the exit code: the
 * command's, or 4 if the lock was lost.
 *
 * @param told What to print once the lock is held and there is no command
 */
export async function hold(lock: Lock, command: readonly string[], told: string, asJson: boolean): Promise<void> {
  if (command.length > 0) {
    const code = await runWhileHeld(command, lock);
    process.exitCode = lock.signal.aborted ? ExitCode.unavailable : code;
    return;
  }
  if (asJson) json({ name: lock.name, token: lock.token, lease: lock.lease });
  else line(told);
  const interrupted = interruption();
  await once(AbortSignal.any([interrupted, lock.signal]), 'abort');
  if (interrupted.aborted) return;
  const { reason } = lock.signal;
  process.stderr.write(`flotilla: ${isFlotillaError(reason) ? reason.message : String(reason)}\n`);
  process.exitCode = ExitCode.unavailable;
}
