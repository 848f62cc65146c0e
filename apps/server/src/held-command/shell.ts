import { type ChildProcess, type ChildProcessByStdio, spawn } from 'node:child_process';
import type { Readable, Writable } from 'node:stream';

/** A running shell script. */
export interface Shell {
  readonly child: ChildProcessByStdio<Writable, Readable, null>;
  readonly pid: number;
  /** Whether it exited with 0. Resolves once its output has been read. */
  readonly succeeded: Promise<boolean>;
}

/**
 * Starts a POSIX shell script. The helpers of a command are scripts, because a shell starts in a millisecond, is the
 * same for a bundled or compiled `flotilla`, and may read /proc, which Deno allows only with all permissions.
 *
 * @param group `own`: signals to the process group of `flotilla` do not reach the script
 * @returns undefined if no shell can be started
 */
export function startShell(script: string, args: readonly string[], group: 'own' | 'same'): Shell | undefined {
  if (process.platform === 'win32') return undefined;
  try {
    const child = spawn('/bin/sh', ['-c', script, 'sh', ...args], {
      stdio: ['pipe', 'pipe', 'ignore'],
      detached: group === 'own',
      env: { PATH: `/usr/bin:/bin:${process.env['PATH'] ?? '/usr/local/bin'}`, LC_ALL: 'C' },
    });
    child.on('error', () => undefined);
    if (child.pid === undefined) return undefined;
    child.stdin.on('error', () => undefined);
    child.stdout.setEncoding('utf8');
    const succeeded = new Promise<boolean>((resolve) => child.once('close', (code) => resolve(code === 0)));
    return { child, pid: child.pid, succeeded };
  } catch {
    // Deno may be allowed to run only the command.
    return undefined;
  }
}

/** Runs a script, and resolves to its trimmed output; undefined if it failed. */
export async function outputOf(script: string, args: readonly string[]): Promise<string | undefined> {
  const shell = startShell(script, args, 'own');
  let output = '';
  shell?.child.stdout.on('data', (text: string) => (output += text));
  return (await shell?.succeeded) === true ? output.trim() : undefined;
}

/** Whether the exit of a child is still to be seen. Until then, no other process can get its id. */
export function isRunning({ exitCode, signalCode }: ChildProcess): boolean {
  return exitCode === null && signalCode === null;
}

/** Sends a signal to a process, or to the group `-pid`. One that has ended or belongs to another user is skipped. */
export function sendSignal(pid: number, signal: NodeJS.Signals): void {
  try {
    process.kill(pid, signal);
  } catch {
    // ESRCH or EPERM.
  }
}
