import { mkdtempSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { FlotillaClient } from '@flotilla/client';
import { freePorts, until } from '@flotilla/fleet';
import { connect } from '../processes/local-servers.js';
import { Remote } from '../processes/remote.js';
import type { GrowthServer } from './growth-server.js';
import type { DiskModel } from './slow-disk.js';

const PROGRAM = fileURLToPath(new URL('./growth/growth-server.js', import.meta.url));
/** Voters of each group. */
export const REPLICAS = 3;

/** Server processes with simulated disks and a fixed number of groups, and a client of them. */
export class GrowingCluster implements AsyncDisposable {
  readonly #groups: number;
  readonly #folder = mkdtempSync(join(tmpdir(), 'flotilla-bench-'));
  readonly #servers: Remote<GrowthServer>[] = [];
  readonly #seeds: string[] = [];
  #client: FlotillaClient | undefined;

  constructor(groups: number) {
    this.#groups = groups;
  }

  /** Starts servers until there are `count`. Resolves to the client once replicas are spread evenly. */
  async growTo(count: number): Promise<FlotillaClient> {
    const ports = await freePorts(count - this.#servers.length);
    await Promise.all(ports.map((port) => this.#start(port)));
    this.#client ??= await connect(this.#seeds, { requestTimeoutMs: 120_000 });
    await this.#untilEven('voterOf', REPLICAS);
    return this.#client;
  }

  /** Resolves once all servers lead equally many groups, within one. */
  async leadersSpread(): Promise<void> {
    await this.#untilEven('leaderOf', 1);
  }

  /** Changes the disks of the servers that run now. */
  async useDisks(model: DiskModel | null): Promise<void> {
    await Promise.all(this.#servers.map((server) => server.call('useDisk', model)));
  }

  /** All bytes that the servers have received so far. */
  async bytesReceived(): Promise<number> {
    const counts = await Promise.all(this.#servers.map((server) => server.call('bytesReceived')));
    return counts.reduce((sum, bytes) => sum + bytes, 0);
  }

  async #start(port: number): Promise<void> {
    const listen = [`ws://127.0.0.1:${port}`];
    if (this.#seeds.length === 0) this.#seeds.push(...listen);
    const server = Remote.start<GrowthServer>([PROGRAM]);
    this.#servers.push(server);
    const config = {
      listen,
      seeds: this.#seeds,
      founders: 1,
      numGroups: this.#groups,
      splitBytes: 0,
      splitRequestsPerSecond: 0,
    };
    await server.call('start', join(this.#folder, String(port)), config);
  }

  async #untilEven(role: 'voterOf' | 'leaderOf', perGroup: number): Promise<void> {
    const isEven = async (): Promise<boolean> => {
      const members = (await this.#client?.admin.members.list()) ?? [];
      const held = members.map((member) => member[role].filter((group) => group !== 0));
      const counts = held.map(({ length }) => length);
      const isWhole = members.length === this.#servers.length && held.flat().length === perGroup * this.#groups;
      return isWhole && Math.max(...counts) - Math.min(...counts) <= 1;
    };
    await until('the groups are spread', isEven, { everyMs: 250, timeoutMs: 900_000 });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#client?.close();
    await Promise.all(this.#servers.map((server) => server.kill()));
    await rm(this.#folder, { recursive: true, force: true });
  }
}
