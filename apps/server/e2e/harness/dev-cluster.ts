import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import {
  killOnExit,
  type ProcessResult,
  sendSignal,
  type ServerStatus,
  statusAt,
  statusesAt,
  type Subprocess,
} from '@flotilla/fleet';
import type { ClusterFile } from '../../src/dev/cluster-file.js';
import { start } from './program.js';

/** A local cluster that `flotilla dev` runs in `.flotilla` below a folder, as `npm start` does. */
export class DevCluster implements AsyncDisposable {
  /** Where the commands are typed. */
  readonly cwd: string;
  readonly process: Subprocess;
  readonly file: ClusterFile;
  /** The servers have sessions of their own, so they would outlive `flotilla dev`. */
  readonly #servers = new DisposableStack();

  private constructor(cwd: string, running: Subprocess, file: ClusterFile, pids: readonly number[]) {
    this.cwd = cwd;
    this.process = running;
    this.file = file;
    for (const pid of pids) this.#servers.use(killOnExit(pid));
  }

  /** Starts on six consecutive ports from `basePort`, and waits until the cluster is ready. */
  static async start(cwd: string, basePort: number): Promise<DevCluster> {
    const running = start(['dev', '--base-port', String(basePort), '--http-base-port', String(basePort + 3)], { cwd });
    const place = join(cwd, '.flotilla', 'local-cluster.json');
    try {
      await running.until('flotilla dev is ready', () => running.stdout.includes('Ctrl-C stops the cluster'), 90_000);
    } catch (error) {
      await running.end('SIGTERM');
      throw error;
    }
    const file = JSON.parse(await readFile(place, 'utf8')) as ClusterFile;
    const statuses = await Promise.all(file.nodes.map(async ({ http }) => await statusAt(http)));
    return new DevCluster(
      cwd,
      running,
      file,
      statuses.map((status) => status.pid),
    );
  }

  /** Addresses for clients. */
  get endpoints(): string[] {
    return this.file.nodes.map((node) => node.listen);
  }

  /** The statuses of all servers that answer. */
  async statuses(): Promise<ServerStatus[]> {
    return await statusesAt(this.file.nodes.map((node) => node.http));
  }

  /** Interrupts, as Ctrl-C does, and waits for the end. */
  async stop(): Promise<ProcessResult> {
    return await this.process.end('SIGINT');
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.stop();
    // Kills the servers that `flotilla dev` no longer supervises.
    for (const { pid } of await this.statuses()) sendSignal(pid, 'SIGKILL');
    this.#servers.dispose();
  }
}
