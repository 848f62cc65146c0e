import { once } from 'node:events';
import { constants } from 'node:os';
import { setTimeout } from 'node:timers/promises';
import type { Lock } from '@flotilla/client';
import { cannotStart } from '../errors/cannot-start.js';
import { CommandProcesses } from './command-processes.js';
import { SignalRelay } from './signal-relay.js';
import { Watchdog } from './watchdog.js';

/** As in a shell, the exit code after a signal is this plus the signal's number. */
const SIGNALLED = 128;
/** The pause between two scans for background processes grows from the first to the longest, in ms. */
const FIRST_PAUSE_MS = 20;
const LONGEST_PAUSE_MS = 500;

/** Options for `runWhileHeld`. */
export interface RunOptions {
  readonly ttlMs: number;
  /** Whether background processes keep the lock after the command has ended. */
  readonly waitsForBackground: boolean;
  /** Aborts if the user no longer wants the command to start. */
  readonly interrupted: AbortSignal;
  /** Added to the command's environment. */
  readonly variables?: Readonly<Record<string, string>>;
  /** Prints a remark for the user. */
  notify(text: string): void;
}

/**
 * Runs a command, and resolves when all its processes have ended: to its exit code as a shell reports it, to `lost` if
 * it was stopped because of the lock, or to `not started` if the lock was lost before.
 *
 * Rejects with InvalidArgument if the command cannot be started.
 */
export async function runWhileHeld(
  command: readonly string[],
  lock: Pick<Lock, 'token' | 'signal' | 'remainingMs'>,
  options: RunOptions,
): Promise<number | 'lost' | 'not started'> {
  const processes = new CommandProcesses();
  using relay = new SignalRelay(processes);
  const [running, marked] = await Promise.all([processes.list(), processes.withMarkedLimit(command), relay.settled()]);
  const canScan = running !== undefined;
  if (!canScan && process.platform !== 'win32') {
    options.notify('cannot list processes with sh, grep and awk; only the first process of the command is guarded');
  }
  await using watchdog = new Watchdog(lock, options.ttlMs, processes, canScan);
  while (!watchdog.hasTime && !lock.signal.aborted) await setTimeout(FIRST_PAUSE_MS);
  const early = relay.received ?? (options.interrupted.aborted ? 'SIGINT' : undefined);
  if (early !== undefined) return SIGNALLED + constants.signals[early];
  if (lock.signal.aborted) return 'not started';

  const { stopping } = watchdog;
  stopping.addEventListener('abort', () =>
    options.notify(`${(stopping.reason as Error).message}; stopping the command`),
  );
  // Before the start, so that the command never runs unguarded, and again with its process id.
  watchdog.arm();
  const exited = exitOf(marked, processes, { ...options.variables, FLOTILLA_LOCK_TOKEN: String(lock.token) });
  watchdog.arm();
  const { code, signal } = await exited;
  if (canScan && (options.waitsForBackground || stopping.aborted)) {
    await waitForBackground(processes, watchdog, relay, options);
  }
  await relay.settled();
  if (stopping.aborted || lock.signal.aborted) return 'lost';
  if (signal === 'SIGINT' && relay.wasCtrlC) process.once('exit', raiseSigint);
  return signal === null ? (code ?? 1) : SIGNALLED + constants.signals[signal];
}

async function exitOf(
  command: readonly string[],
  processes: CommandProcesses,
  variables: Readonly<Record<string, string>>,
): Promise<{ readonly code: number | null; readonly signal: NodeJS.Signals | null }> {
  try {
    const child = processes.start(command, variables);
    const [code, signal] = (await once(child, 'exit')) as [number | null, NodeJS.Signals | null];
    return { code, signal };
  } catch (cause) {
    throw cannotStart(command, cause);
  }
}

/** Waits until the processes that the command left behind have ended, or cannot be killed. */
async function waitForBackground(
  processes: CommandProcesses,
  watchdog: Watchdog,
  relay: SignalRelay,
  options: RunOptions,
): Promise<void> {
  for (let pauseMs = FIRST_PAUSE_MS; ; pauseMs = Math.min(2 * pauseMs, LONGEST_PAUSE_MS)) {
    const { hasFinished } = watchdog;
    const running = await processes.list();
    if (running?.length === 0) return;
    const pids = running?.map(({ pid }) => pid).join(', ') ?? 'unknown';
    if (hasFinished) return options.notify(`processes of the command could not be killed: ${pids}`);
    if (!relay.hasCommandEnded) {
      relay.hasCommandEnded = true;
      watchdog.arm();
      if (process.stderr.isTTY && !watchdog.stopping.aborted) {
        options.notify(`background processes keep the lock until they end: ${pids}; Ctrl-C stops them`);
      }
    }
    await setTimeout(pauseMs);
  }
}

/** A shell ends a loop or script after Ctrl-C only if its child died of the signal. */
function raiseSigint(): void {
  if (process.platform !== 'win32') process.removeAllListeners('SIGINT').kill(process.pid, 'SIGINT');
}
