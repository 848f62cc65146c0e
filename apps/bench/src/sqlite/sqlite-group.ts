import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { until } from '@flotilla/fleet';
import { elapsedMs } from '../figures/load.js';
import { Remote } from '../processes/remote.js';
import type { SqliteProcess } from './sqlite-member.js';

const PROGRAM = fileURLToPath(new URL('./sqlite/sqlite-member.js', import.meta.url));
export const FOUNDERS = [1, 2, 3] as const;
export const NEWCOMER = 4;

interface Running {
  readonly id: number;
  readonly process: Remote<SqliteProcess>;
}

/** The processes of one replicated SQLite database. */
export class SqliteGroup implements AsyncDisposable {
  readonly #folder: string;
  readonly #ports: readonly number[];
  readonly #running = new Map<number, Running>();

  constructor(folder: string, ports: readonly number[]) {
    this.#folder = folder;
    this.#ports = ports;
  }

  get processes(): Remote<SqliteProcess>[] {
    return Array.from(this.#running.values(), ({ process }) => process);
  }

  addressOf(id: number): string {
    return `ws://127.0.0.1:${this.#ports[id - 1]}`;
  }

  /** Starts a process, and resolves when it answers queries. */
  async start(id: number): Promise<void> {
    const process = Remote.start<SqliteProcess>([PROGRAM]);
    this.#running.set(id, { id, process });
    const members = Object.fromEntries([...FOUNDERS, id].map((each) => [each, this.addressOf(each)]));
    await process.call('start', { id, members, folder: join(this.#folder, `${id}`), join: id === NEWCOMER });
    await process.call('ready');
  }

  async kill(id: number): Promise<void> {
    await this.#running.get(id)?.process.kill();
    this.#running.delete(id);
  }

  find(role: 'leader' | 'follower'): Promise<Running> {
    return until(`a ${role}`, async () =>
      (await this.#statuses()).find(({ isLeader }) => isLeader === (role === 'leader')),
    );
  }

  async highest(field: 'term' | 'peakMiB'): Promise<number> {
    return Math.max(...(await this.#statuses()).map((status) => status[field]));
  }

  /** Ends a follower that has caught up, and measures its next start, in ms. */
  async restartMs(end: 'stop' | 'kill'): Promise<number> {
    const { id, process } = await this.find('follower');
    await process.call('ready');
    if (end === 'stop') await process.call('stop');
    await this.kill(id);
    return await elapsedMs(() => this.start(id));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([...this.#running.keys()].map((id) => this.kill(id)));
  }

  #statuses(): Promise<(Running & ReturnType<SqliteProcess['status']>)[]> {
    return Promise.all(
      [...this.#running.values()].map(async (each) => ({ ...each, ...(await each.process.call('status')) })),
    );
  }
}
