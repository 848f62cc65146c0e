import { type ChildProcess, spawn } from 'node:child_process';
import { closeSync, mkdirSync, openSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { NodeReport } from '@flotilla/client';
import type { Disk } from './disk.js';

/** Settings in the format of the configuration file of `flotilla serve`. */
export type Settings = Readonly<Record<string, unknown>>;

/** How a process ended. */
export interface ProcessEnd {
  readonly code: number | null;
  readonly signal: NodeJS.Signals | null;
}

/** Options for `ServerProcess`. */
export interface ServerProcessOptions {
  readonly place: number;
  /** Folder for its configuration and log. */
  readonly folder: string;
  readonly disk: Disk;
  /** Path of the flotilla program. */
  readonly program: string;
  /** A module that the process loads first. */
  readonly preload: string | undefined;
  readonly listenPort: number;
  readonly httpPort: number;
  /** Ports to use in place of others when connecting. */
  readonly dials: Readonly<Record<number, number>>;
  readonly settings: Settings;
}

/** Time limit for a graceful exit, in ms. */
const STOP_MS = 20_000;

const children = new Set<ChildProcess>();
// Kills all servers when the run is interrupted.
process.once('exit', () => {
  for (const child of children) child.kill('SIGKILL');
});

/** A place in the cluster: one address, one disk, and the server process that runs there, if any. */
export class ServerProcess {
  readonly place: number;
  readonly name: string;
  readonly listen: string;
  readonly http: string;
  readonly disk: Disk;
  /** Descriptions of unexpected exits. */
  readonly unexpectedEnds: string[] = [];
  readonly #options: ServerProcessOptions;
  #child: ChildProcess | undefined;
  #ended: Promise<ProcessEnd> | undefined;
  #end: 'unexpected' | 'wanted' | 'tolerated' = 'unexpected';
  #isPaused = false;
  #isTaken = false;
  /** Whether the current process has answered yet. */
  #hasAnswered = false;

  constructor(options: ServerProcessOptions) {
    this.#options = options;
    this.place = options.place;
    this.name = `node-${options.place + 1}`;
    this.listen = `ws://127.0.0.1:${options.listenPort}`;
    this.http = `http://127.0.0.1:${options.httpPort}`;
    this.disk = options.disk;
  }

  /** The log file of all processes at this place. */
  get log(): string {
    return join(this.#options.folder, 'server.log');
  }

  get isRunning(): boolean {
    return this.#child !== undefined && this.#child.exitCode === null && this.#child.signalCode === null;
  }

  get isPaused(): boolean {
    return this.#isPaused;
  }

  /** Whether there is a member at this place, running or not. */
  get isTaken(): boolean {
    return this.#isTaken;
  }

  /** The id of the running process. */
  get pid(): number | undefined {
    return this.isRunning ? this.#child?.pid : undefined;
  }

  /** Starts the process unless it is running. */
  start(seeds: readonly string[]): void {
    if (this.isRunning) return;
    this.#isTaken = true;
    const { folder, program, preload, dials, settings } = this.#options;
    mkdirSync(folder, { recursive: true });
    const config = join(folder, 'flotilla.json');
    const whole = {
      nodeName: this.name,
      listen: [this.listen],
      http: this.http,
      dataFolder: this.disk.data,
      seeds,
      logFormat: 'json',
      ...settings,
    };
    writeFileSync(config, JSON.stringify(whole, null, 2));
    const log = openSync(this.log, 'a');
    // Settings in the environment of the user must not affect the servers.
    const inherited = Object.fromEntries(Object.entries(process.env).filter(([name]) => !name.startsWith('FLOTILLA_')));
    const imports = preload === undefined ? [] : ['--import', preload];
    const child = spawn(process.execPath, [...imports, program, 'serve', '--config', config], {
      cwd: folder,
      env: { ...inherited, NEMESIS_DIALS: JSON.stringify(dials) },
      stdio: ['ignore', log, log],
    });
    closeSync(log);
    children.add(child);
    this.#child = child;
    this.#end = 'unexpected';
    this.#isPaused = false;
    this.#hasAnswered = false;
    this.#ended = new Promise((resolve, reject) => {
      child.once('error', reject);
      child.once('exit', (code, signal) => {
        children.delete(child);
        if (this.#end === 'unexpected') {
          this.unexpectedEnds.push(
            `${this.name} (pid ${child.pid}) exited unexpectedly: ${signal ?? `exit code ${code}`}`,
          );
        }
        resolve({ code, signal });
      });
    });
  }

  /** Kills it with SIGKILL, as in a crash. */
  async kill(): Promise<void> {
    if (!this.isRunning) return;
    this.#end = 'wanted';
    this.#child?.kill('SIGKILL');
    await this.#ended;
  }

  /**
   * Stops it with SIGTERM. If it does not exit in time, it is killed. Anything but a clean exit is recorded as
   * unexpected.
   */
  async stop(): Promise<void> {
    if (!this.isRunning) return;
    const isGoodOrderDue = this.#end !== 'tolerated';
    const hasAnswered = this.#hasAnswered;
    this.#end = 'wanted';
    this.resume();
    this.#child?.kill('SIGTERM');
    const deadline = Promise.withResolvers<'late'>();
    const timer = setTimeout(() => deadline.resolve('late'), STOP_MS);
    const end = await Promise.race([this.#ended, deadline.promise]);
    clearTimeout(timer);
    if (end === 'late') {
      this.unexpectedEnds.push(`${this.name} (pid ${this.pid}) did not exit within ${STOP_MS} ms after SIGTERM`);
      await this.kill();
    } else if (isGoodOrderDue && end !== undefined && end.code !== 0 && (hasAnswered || end.signal !== 'SIGTERM')) {
      // A process that has not finished starting need not exit cleanly.
      this.unexpectedEnds.push(`${this.name} exited after SIGTERM with ${end.signal ?? `exit code ${end.code}`}`);
    }
  }

  /** Stops the process and deletes its data, so that the place is free. */
  async vacate(): Promise<void> {
    await this.stop();
    await this.disk.wipe();
    this.#isTaken = false;
  }

  /** Until its next start, the process may exit by itself: its disk is full, or it is no longer a member. */
  tolerateEnd(): void {
    if (this.#end === 'unexpected') this.#end = 'tolerated';
  }

  /** From now on, the process must not exit by itself. */
  expectLife(): void {
    if (this.#end === 'tolerated') this.#end = 'unexpected';
  }

  pause(): void {
    this.#isPaused = this.#child?.kill('SIGSTOP') ?? false;
  }

  resume(): void {
    if (!this.#isPaused) return;
    this.#isPaused = false;
    this.#child?.kill('SIGCONT');
  }

  /** The status report of the process. Rejects if it does not answer. */
  async report(timeoutMs = 2_000): Promise<NodeReport> {
    const response = await fetch(`${this.http}/status`, { signal: AbortSignal.timeout(timeoutMs) });
    const report = (await response.json()) as NodeReport;
    this.#hasAnswered = true;
    return report;
  }
}
