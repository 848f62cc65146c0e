import { mkdirSync, writeFileSync } from 'node:fs';
import { basename, dirname, join, resolve } from 'node:path';
import { answersOk, get, type HttpAnswer } from './http.js';
import { commandLine, program, type RuntimeName, runtimeOfServer, serverPermissions } from './runtimes.js';
import { type ServerStatus, statusAt } from './status.js';
import { type ProcessResult, Subprocess, type SubprocessOptions } from './subprocess.js';

/** Settings in the format of the configuration file of `flotilla serve`. */
export type Settings = Readonly<Record<string, unknown>>;

/** Options for `Server`. */
export interface ServerOptions extends Pick<SubprocessOptions, 'env' | 'logFile' | 'ipc'> {
  /** Holds the configuration and, by default, the data. The server is named after it. */
  readonly folder: string;
  /** The port for peers and clients, and the port for HTTP. */
  readonly ports: readonly number[];
  readonly settings?: Settings | undefined;
  /** Default: the first of `FLOTILLA_E2E_RUNTIMES`. */
  readonly runtime?: RuntimeName | undefined;
  /** Path of the flotilla program. Default: the one of this repository. */
  readonly program?: string | undefined;
  /** Flags for Node, which Deno does not get. */
  readonly nodeFlags?: readonly string[] | undefined;
}

/** One `flotilla serve` that can be started, paused, stopped and killed. It keeps its ports and data over restarts. */
export class Server implements AsyncDisposable {
  readonly name: string;
  readonly folder: string;
  /** The address for peers and clients. */
  readonly listen: string;
  readonly http: string;
  readonly runtime: RuntimeName;
  /** A change takes effect at the next start. */
  program: string;
  /** A change takes effect at the next start. */
  nodeFlags: readonly string[];
  readonly #options: ServerOptions;
  #settings: Settings;
  #process: Subprocess | undefined;
  #isPaused = false;

  constructor(options: ServerOptions) {
    const { folder, ports, settings = {} } = options;
    this.name = basename(folder);
    this.folder = folder;
    // A server whose settings name several addresses is reached by WebSocket.
    const [chosen, ...others] = (settings['listen'] ?? []) as readonly string[];
    const webSocket = `${settings['tlsCa'] === undefined ? 'ws' : 'wss'}://127.0.0.1:${ports[0]}`;
    this.listen = chosen !== undefined && others.length === 0 ? chosen : webSocket;
    this.http = `http://127.0.0.1:${ports[1]}`;
    this.runtime = options.runtime ?? runtimeOfServer(0);
    this.program = resolve(options.program ?? program);
    this.nodeFlags = options.nodeFlags ?? [];
    this.#options = options;
    this.#settings = {
      nodeName: this.name,
      listen: [this.listen],
      http: this.http,
      dataFolder: this.data,
      ...settings,
    };
  }

  /** The default data folder. */
  get data(): string {
    return join(this.folder, 'data');
  }

  /** The process that was started last. */
  get process(): Subprocess {
    if (this.#process === undefined) throw new Error(`${this.name} was never started`);
    return this.#process;
  }

  /** Whether it has a process, paused or not. */
  get isRunning(): boolean {
    return this.#process?.isRunning ?? false;
  }

  get isPaused(): boolean {
    return this.#isPaused;
  }

  /** Whether its process exited without having been sent a signal. */
  get exitedByItself(): boolean {
    return this.#process !== undefined && !this.#process.isRunning && !this.#process.child.killed;
  }

  /** Starts a process. `settings` are added to the earlier ones, and also apply to later starts. */
  start(settings: Settings = {}): Subprocess {
    this.#settings = { ...this.#settings, ...settings };
    const config = join(this.folder, 'flotilla.json');
    mkdirSync(this.folder, { recursive: true });
    const isAlone = String(this.#settings['seeds']) === this.listen;
    writeFileSync(config, JSON.stringify({ ...(isAlone && { founders: 1 }), ...this.#settings }, null, 2));
    const flags = this.runtime === 'node' ? this.nodeFlags : this.#denoPermissions();
    const { command, args } = commandLine(this.runtime, flags, this.program);
    const { env, logFile, ipc } = this.#options;
    this.#process = new Subprocess(command, [...args, 'serve', '--config', config], {
      cwd: this.folder,
      env,
      logFile,
      ipc,
    });
    this.#isPaused = false;
    return this.#process;
  }

  /** Only the permissions that docs/reference/deno-servers.md asks for. */
  #denoPermissions(): string[] {
    const { tlsCa, tlsCert, tlsKey, dataMount, dataFolder, listen } = this.#settings;
    const data = String(dataFolder);
    const files = [tlsCa, tlsCert, tlsKey, dataMount].filter((file) => typeof file === 'string');
    const addresses = listen as readonly string[];
    const quic = addresses.some((address) => address.startsWith('quic:'));
    const hosts = addresses.map((address) => new URL(address).hostname);
    // The server reads the parent folder to create its data folder, and to recognise a mount point.
    const parents = [dirname(data), ...(typeof dataMount === 'string' ? [dirname(dataMount)] : [])];
    const read = [...new Set([this.folder, ...parents, ...files])];
    return serverPermissions({ net: [...new Set(['127.0.0.1', ...hosts])], read, write: [data], quic });
  }

  /** Stops it gracefully, with SIGTERM. */
  async stop(): Promise<ProcessResult> {
    this.resume();
    return await this.process.end('SIGTERM');
  }

  /** Kills it with SIGKILL, as in a crash. Does nothing if it is not running. */
  async kill(): Promise<void> {
    await this.#process?.end('SIGKILL');
  }

  /** Freezes the process with SIGSTOP. */
  pause(): void {
    this.#isPaused = this.isRunning;
    this.#process?.signal('SIGSTOP');
  }

  resume(): void {
    if (this.#isPaused) this.#process?.signal('SIGCONT');
    this.#isPaused = false;
  }

  /** Rejects if the server does not answer. */
  async status(timeoutMs?: number): Promise<ServerStatus> {
    return await statusAt(this.http, timeoutMs);
  }

  /** Requests one of its HTTP paths. */
  async get(path: string): Promise<HttpAnswer> {
    return await get(`${this.http}${path}`);
  }

  /** Waits until `/readyz` answers 200. */
  async ready(timeoutMs?: number): Promise<void> {
    await this.process.until(`${this.name} is ready`, async () => await answersOk(`${this.http}/readyz`), timeoutMs);
  }

  /** Waits until the current process has logged a text. */
  async logs(text: string): Promise<void> {
    await this.process.until(`${this.name} logs ${text}`, () => this.process.stderr.includes(text));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.kill();
  }
}
