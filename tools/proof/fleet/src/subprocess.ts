import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, openSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type Condition, until } from './wait.js';

/** How much of a process's output an error shows, in characters. */
const SHOWN_OUTPUT = 4_000;

/** How a process ended, and what it printed. */
export interface ProcessResult {
  readonly code: number | null;
  readonly signal: NodeJS.Signals | null;
  readonly stdout: string;
  readonly stderr: string;
  /** Both outputs, in the order of arrival. */
  readonly output: string;
}

/** Options for `Subprocess`. */
export interface SubprocessOptions {
  /** Default: the temporary folder of the system. */
  readonly cwd?: string | undefined;
  readonly env?: Readonly<Record<string, string | undefined>> | undefined;
  /** Whether `env` adds to the environment of this process (default), or replaces it. */
  readonly inheritEnv?: boolean | undefined;
  /** Text for standard input. Default: none. */
  readonly input?: string | undefined;
  /** Leaves standard input open, as `child.stdin`. */
  readonly interactive?: boolean | undefined;
  /** Appends the output to this file instead of keeping it in memory. */
  readonly logFile?: string | undefined;
  /** Starts a process group. Signals then reach the children too, as those from a terminal do. */
  readonly group?: boolean | undefined;
  /** Opens a channel for `child.send`. */
  readonly ipc?: boolean | undefined;
}

/** A running program whose output is collected. It is killed on disposal, and when this process exits. */
export class Subprocess implements AsyncDisposable {
  readonly child: ChildProcess;
  /** Resolves when the process has exited and its output has ended. */
  readonly ended: Promise<ProcessResult>;
  stdout = '';
  stderr = '';
  output = '';
  readonly #isGroup: boolean;
  readonly #cleanup: Disposable | undefined;

  constructor(command: string, args: readonly string[], options: SubprocessOptions = {}) {
    const {
      cwd = tmpdir(),
      env,
      inheritEnv = true,
      input,
      interactive = false,
      logFile,
      group = false,
      ipc = false,
    } = options;
    const output = logFile === undefined ? 'pipe' : openSync(logFile, 'a');
    this.#isGroup = group;
    this.child = spawn(command, args, {
      cwd,
      env: { ...(inheritEnv && inheritedEnv(cwd)), ...env },
      stdio: [interactive || input !== undefined ? 'pipe' : 'ignore', output, output, ...(ipc ? ['ipc' as const] : [])],
      detached: group,
    });
    if (output !== 'pipe') closeSync(output);
    const { pid } = this.child;
    this.#cleanup = pid === undefined ? undefined : killOnExit(group ? -pid : pid);
    for (const name of ['stdout', 'stderr'] as const) {
      this.child[name]?.setEncoding('utf8').on('data', (text: string) => {
        this[name] += text;
        this.output += text;
      });
    }
    if (!interactive) this.child.stdin?.end(input);
    this.ended = new Promise((resolve, reject) => {
      this.child.once('error', reject);
      this.child.once('close', (code, signal) => {
        // A group may have members that outlive its leader.
        if (!group) this.#cleanup?.[Symbol.dispose]();
        resolve({ code, signal, stdout: this.stdout, stderr: this.stderr, output: this.output });
      });
    });
  }

  get isRunning(): boolean {
    return this.child.exitCode === null && this.child.signalCode === null;
  }

  /** @throws if the program could not be started */
  get pid(): number {
    if (this.child.pid === undefined) throw new Error(`${this.child.spawnfile} could not be started`);
    return this.child.pid;
  }

  /** The end of the output, for error messages. */
  get lastOutput(): string {
    return this.output.slice(-SHOWN_OUTPUT);
  }

  signal(signal: NodeJS.Signals): void {
    if (this.#isGroup && this.child.pid !== undefined) sendSignal(-this.child.pid, signal);
    else this.child.kill(signal);
  }

  /** Sends a signal and waits for the exit. */
  async end(signal: NodeJS.Signals): Promise<ProcessResult> {
    this.signal(signal);
    return await this.ended;
  }

  /** Like `until`, but fails as soon as the process exits, and shows its output. */
  async until<T>(what: string, condition: Condition<T>, timeoutMs?: number): Promise<T> {
    return await until(what, condition, {
      timeoutMs,
      isHopeless: () => !this.isRunning,
      explain: () => this.lastOutput,
    });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.signal('SIGKILL');
    this.#cleanup?.[Symbol.dispose]();
    // Not `ended`: a descendant in another session may keep the output open.
    if (this.isRunning) await once(this.child, 'exit');
  }
}

/** The user's endpoints and settings must not affect the program, and it must not write to the user's state. */
function inheritedEnv(cwd: string): NodeJS.ProcessEnv {
  const inherited = Object.entries(process.env).filter(([name]) => !name.startsWith('FLOTILLA_'));
  return { DENO_NO_UPDATE_CHECK: '1', ...Object.fromEntries(inherited), XDG_STATE_HOME: join(cwd, 'state') };
}

const killedOnExit = new Set<number>();
process.once('exit', () => {
  for (const pid of killedOnExit) sendSignal(pid, 'SIGKILL');
});

/**
 * Kills a process when this one exits, so that an interrupted run leaves no server behind. Dispose of the result once
 * the process has exited, because its id may be reused.
 */
export function killOnExit(pid: number): Disposable {
  killedOnExit.add(pid);
  return { [Symbol.dispose]: () => void killedOnExit.delete(pid) };
}

/** Signals a process, or a group if `pid` is negative. Does nothing if it has exited. */
export function sendSignal(pid: number, signal: NodeJS.Signals): void {
  try {
    process.kill(pid, signal);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ESRCH') throw error;
  }
}
