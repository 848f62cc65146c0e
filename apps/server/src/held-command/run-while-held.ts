import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { constants } from 'node:os';
import { FlotillaError } from '@flotilla/errors';

/** Signals that this process passes on to the command. */
const PASSED_ON = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const;
/** How long the command has to end after SIGTERM once the lock is lost, in s; then it gets SIGKILL. */
const GRACE_S = 5;
/** What a shell adds to the number of the signal that ended a command. */
const SIGNALLED = 128;

/**
 * A POSIX shell script that reads the command's pid, then a line when the command has ended. If its input ends before
 * that line, `flotilla` was killed, and the command must not outlive the lock.
 */
const GUARD = `read pid || exit; read done && exit; kill -TERM "$pid" || exit; sleep ${GRACE_S}; kill -KILL "$pid"`;

/** What a command runs under. */
export interface Held {
  /** Aborts when it is lost. */
  readonly signal: AbortSignal;
  readonly token: number;
}

/**
 * Runs a command, and stops it if what it runs under is lost, or if this process is killed. Passes signals on. Resolves
 * to the command's exit code, which is 128 + the signal's number if a signal ended it.
 *
 * Rejects with InvalidArgument if the command cannot be started.
 */
export async function runWhileHeld([file = '', ...args]: readonly string[], held: Held): Promise<number> {
  // With a terminal the command stays in its foreground group, and gets Ctrl-C from there.
  const hasTerminal = process.stdin.isTTY;
  const ownGroup = !hasTerminal && process.platform !== 'win32';
  const env = { ...process.env, FLOTILLA_LOCK_TOKEN: String(held.token) };
  const send = (signal: NodeJS.Signals): void => signalTo(target, signal);
  const passOn = (signal: NodeJS.Signals): void => {
    if (!hasTerminal || signal !== 'SIGINT') send(signal);
  };
  for (const signal of PASSED_ON) process.on(signal, passOn);
  // Before the command, which would otherwise run unguarded while the guard starts.
  const guard = startGuard();
  const child = spawn(file, args, { stdio: 'inherit', detached: ownGroup, env });
  const ended = exitOf(child, file);
  const target = child.pid === undefined ? undefined : ownGroup ? -child.pid : child.pid;
  guard?.stdin?.write(`${target ?? ''}\n`);
  let kill: NodeJS.Timeout | undefined;
  const stop = (): void => {
    process.stderr.write(`flotilla: ${(held.signal.reason as Error).message}; stopping the command\n`);
    send('SIGTERM');
    kill = setTimeout(() => send('SIGKILL'), GRACE_S * 1_000);
  };
  held.signal.addEventListener('abort', stop, { once: true });
  try {
    return await ended;
  } finally {
    clearTimeout(kill);
    held.signal.removeEventListener('abort', stop);
    for (const signal of PASSED_ON) process.off(signal, passOn);
    guard?.stdin?.end('done\n');
  }
}

function startGuard(): ChildProcess | undefined {
  if (process.platform === 'win32') return undefined;
  const guard = spawn('/bin/sh', ['-c', GUARD], {
    stdio: ['pipe', 'ignore', 'ignore'],
    detached: true,
  });
  // Without a shell the command is as safe as its fencing token makes it.
  guard.on('error', () => undefined);
  guard.stdin?.on('error', () => undefined);
  guard.unref();
  return guard;
}

function signalTo(target: number | undefined, signal: NodeJS.Signals): void {
  try {
    if (target !== undefined) process.kill(target, signal);
  } catch {
    // It has ended already.
  }
}

async function exitOf(child: ChildProcess, file: string): Promise<number> {
  try {
    const [code, signal] = (await once(child, 'exit')) as [number | null, NodeJS.Signals | null];
    if (signal === null) return code ?? 1;
    return SIGNALLED + constants.signals[signal];
  } catch (cause) {
    const reason = `${file} cannot be started: ${(cause as Error).message}`;
    throw new FlotillaError('InvalidArgument', { message: reason, details: { argument: 'command', reason }, cause });
  }
}
