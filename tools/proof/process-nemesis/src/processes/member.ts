import { join } from 'node:path';
import {
  type ProcessResult,
  Server,
  type ServerOptions,
  type ServerStatus,
  type Settings,
  type Subprocess,
  within,
} from '@flotilla/fleet';
import type { Disk } from './disk.js';

/** Time limit for a graceful exit, in ms. */
const STOP_MS = 20_000;
/** Time limit for a status request, in ms. */
const STATUS_MS = 2_000;

/** A slot in the cluster: a server with a disk that can be filled, and a record of its unexpected exits. */
export class Member extends Server {
  /** Its index in the cluster, from 0. */
  readonly place: number;
  readonly disk: Disk;
  /** The log file of all processes at this place. */
  readonly log: string;
  /** Descriptions of unexpected exits. */
  readonly unexpectedExits: string[] = [];
  #exit: 'unexpected' | 'requested' | 'tolerated' = 'unexpected';
  #isTaken = false;
  /** Whether the current process has answered yet. */
  #hasAnswered = false;

  constructor(place: number, disk: Disk, options: ServerOptions) {
    const logFile = join(options.folder, 'server.log');
    const settings = { dataFolder: disk.data, logFormat: 'json', ...options.settings };
    super({ ...options, runtime: 'node', logFile, settings });
    this.place = place;
    this.disk = disk;
    this.log = logFile;
  }

  /** Whether there is a member at this place, running or not. */
  get isTaken(): boolean {
    return this.#isTaken;
  }

  /** The id of the running process. */
  get pid(): number | undefined {
    return this.isRunning ? this.process.pid : undefined;
  }

  /** Starts a process unless one is running. */
  override start(settings: Settings): Subprocess {
    if (this.isRunning) return this.process;
    this.#isTaken = true;
    this.#exit = 'unexpected';
    this.#hasAnswered = false;
    const started = super.start(settings);
    started.child.once('exit', (code, signal) => {
      if (this.#exit !== 'unexpected') return;
      this.unexpectedExits.push(
        `${this.name} (pid ${started.pid}) exited unexpectedly: ${signal ?? `exit code ${code}`}`,
      );
    });
    return started;
  }

  override async kill(): Promise<void> {
    this.#exit = 'requested';
    await super.kill();
  }

  /** Stops it if it is running, and kills it if that takes too long. Anything but a clean exit is recorded. */
  async shutDown(): Promise<void> {
    if (!this.isRunning) return;
    const mustExitCleanly = this.#exit !== 'tolerated';
    const hasAnswered = this.#hasAnswered;
    this.#exit = 'requested';
    let result: ProcessResult;
    try {
      result = await within(`stopping ${this.name} (pid ${this.pid})`, this.stop(), STOP_MS);
    } catch (error) {
      this.unexpectedExits.push((error as Error).message);
      return await this.kill();
    }
    // A process that has not finished starting has no signal handler yet.
    if (mustExitCleanly && result.code !== 0 && (hasAnswered || result.signal !== 'SIGTERM')) {
      this.unexpectedExits.push(
        `${this.name} exited after SIGTERM with ${result.signal ?? `exit code ${result.code}`}`,
      );
    }
  }

  /** Stops the process and deletes its data, so that the place is free. */
  async vacate(): Promise<void> {
    await this.shutDown();
    await this.disk.wipe();
    this.#isTaken = false;
  }

  /** Until its next start, the process may exit by itself: its disk is full, or it is no longer a member. */
  allowExit(): void {
    if (this.#exit === 'unexpected') this.#exit = 'tolerated';
  }

  /** From now on, the process must not exit by itself. */
  forbidExit(): void {
    if (this.#exit === 'tolerated') this.#exit = 'unexpected';
  }

  override async status(timeoutMs: number = STATUS_MS): Promise<ServerStatus> {
    const status = await super.status(timeoutMs);
    this.#hasAnswered = true;
    return status;
  }
}
