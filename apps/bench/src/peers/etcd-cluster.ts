import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { freePorts, Subprocess } from '@flotilla/fleet';
import { elapsedMs } from '../figures/load.js';
import { buildGoProgram, type GoProgram, type Unmeasured } from './go-program.js';

const READY_MS = 120_000;
const NAMES = ['a', 'b', 'c'] as const;

/** For each server: where it listens for clients and for peers, and where its peers dial it. */
type Urls = Readonly<Record<'clients' | 'peers' | 'advertised', readonly string[]>>;

/** Three etcd servers with a temporary folder, and the program that puts load on them. */
export class EtcdCluster implements AsyncDisposable {
  readonly isMeasured = true;
  readonly program: string;
  readonly endpoints: string;
  readonly #built: GoProgram;
  readonly #words: readonly string[][];
  readonly #children: Subprocess[];

  private constructor(built: GoProgram, urls: Urls) {
    const { folder, path: program } = built;
    this.#built = built;
    this.program = program;
    this.endpoints = urls.clients.join();
    const members = NAMES.map((name, at) => `${name}=${urls.advertised[at]}`).join();
    this.#words = NAMES.map((name, at) => {
      const [client = '', peer = '', advertised = ''] = [urls.clients[at], urls.peers[at], urls.advertised[at]];
      const flags = [
        ['--name', name],
        ['--data-dir', join(folder, name)],
        ['--listen-client-urls', client],
        ['--advertise-client-urls', client],
        ['--listen-peer-urls', peer],
        ['--initial-advertise-peer-urls', advertised],
        ['--initial-cluster', members],
        ['--log-level', 'error'],
      ];
      return ['serve', ...flags.flat()];
    });
    this.#children = this.#words.map((words) => new Subprocess(program, words));
  }

  /**
   * Builds etcd in a temporary folder and starts it. Requires Go.
   *
   * @param advertise Resolves to the URLs that the servers dial in place of those at which their peers listen
   */
  static async start(advertise?: (urls: readonly string[]) => Promise<string[]>): Promise<EtcdCluster | Unmeasured> {
    const built = buildGoProgram('etcd');
    if (!built.isMeasured) return built;
    const urls = (await freePorts(2 * NAMES.length)).map((port) => `http://127.0.0.1:${port}`);
    const [clients, peers] = [urls.slice(0, NAMES.length), urls.slice(NAMES.length)];
    return new EtcdCluster(built, { clients, peers, advertised: (await advertise?.(peers)) ?? peers });
  }

  /** Runs a command of go/etcd/main.go, and resolves to its output. */
  async run(command: string, args: readonly (string | number)[], endpoints: string = this.endpoints): Promise<string> {
    return (await promisify(execFile)(this.program, [command, endpoints, ...args.map(String)])).stdout;
  }

  get pids(): number[] {
    return this.#children.map(({ pid }) => pid);
  }

  /** Kills a server and starts it again. Resolves to the time from the start until it is ready, in ms. */
  async restart(at: number): Promise<number> {
    await this.#children[at]?.end('SIGKILL');
    const child = new Subprocess(this.program, this.#words[at] ?? []);
    this.#children[at] = child;
    const isReady = (): Promise<boolean> =>
      fetch(`${this.endpoints.split(',')[at]}/readyz`).then(
        ({ ok }) => ok,
        () => false,
      );
    return elapsedMs(() => child.until('etcd is ready', isReady, READY_MS));
  }

  /** Total CPU time of all servers, in seconds. */
  async cpuSeconds(): Promise<number> {
    let sum = 0;
    for (const endpoint of this.endpoints.split(',')) {
      const metrics = await (await fetch(`${endpoint}/metrics`)).text();
      sum += Number(/^process_cpu_seconds_total (\S+)/m.exec(metrics)?.[1]);
    }
    return sum;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.#children.map((child) => child.end('SIGKILL')));
    this.#built[Symbol.dispose]();
  }
}
