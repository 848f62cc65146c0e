import { Agent, type IncomingMessage, request } from 'node:http';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { fileURLToPath } from 'node:url';
import {
  freePorts,
  repository,
  serverPermissions,
  Subprocess,
  type TemporaryFolder,
  temporaryFolder,
} from '@flotilla/fleet';
import type { FlotillaClient } from 'flotilla';
import { Remote } from '../processes/remote.js';
import type { MemberProcess, Settings } from './member/member.js';
import type { Side } from './side.js';

const PROGRAM = fileURLToPath(new URL('./features/member/member.js', import.meta.url));
/** Each tenant that is copied in would print this warning. */
const NODE_FLAGS = ['--disable-warning=FLOTILLA_TIMERS'];
const MEMBERS = [0, 1, 2];

/** Three member processes of one side, and each interface to them. */
export class Cluster implements AsyncDisposable {
  readonly side: Side;
  /** The members that run, by their numbers from 0. */
  readonly members: Map<number, Remote<MemberProcess>> = new Map();
  client!: FlotillaClient;
  readonly #settings: Settings;
  readonly #folder: TemporaryFolder;
  readonly #seeds: string[];
  readonly #httpAddresses: string[];
  readonly #agent = new Agent({ keepAlive: true });
  readonly #made = new Set<string>();
  readonly #cleanup = new AsyncDisposableStack();
  #deploys = 0;

  private constructor(side: Side, settings: Settings, folder: TemporaryFolder, ports: readonly number[]) {
    this.side = side;
    this.#settings = settings;
    this.#folder = this.#cleanup.use(folder);
    this.#seeds = ports.slice(0, MEMBERS.length).map((port) => `ws://127.0.0.1:${port}`);
    this.#httpAddresses = ports.slice(MEMBERS.length).map((port) => `http://127.0.0.1:${port}`);
    this.#cleanup.defer(() => this.kill());
    this.#cleanup.defer(() => this.#agent.destroy());
  }

  static async start(side: Side, settings: Settings): Promise<Cluster> {
    await using onFailure = new AsyncDisposableStack();
    const ports = await freePorts(2 * MEMBERS.length);
    const cluster = onFailure.use(new Cluster(side, settings, await temporaryFolder(), ports));
    await cluster.restart();
    // The client of an engine would have nothing to ask.
    if (settings.runs === 'application') cluster.client = cluster.#cleanup.use(await cluster.connect());
    onFailure.move();
    return cluster;
  }

  /** The member that makes its own calls, and answers those over HTTP. */
  get member(): Remote<MemberProcess> {
    return this.members.get(0) as Remote<MemberProcess>;
  }

  /** A path that the members may read and write. */
  pathOf(name: string): string {
    return join(this.#folder.path, name);
  }

  /** Makes an input that several trials share, unless an earlier trial has made it. Resolves to its name. */
  async shared(name: string, make: (name: string) => Promise<unknown>): Promise<string> {
    if (!this.#made.has(name)) await make(name);
    this.#made.add(name);
    return name;
  }

  connect(): Promise<FlotillaClient> {
    return this.side.library.connect(this.#seeds, { requestTimeoutMs: 30_000 });
  }

  /** Sends a request below `/v1/`. It does not use `fetch`, whose own time would hide that of the member. */
  async http(method: 'GET' | 'POST' | 'PUT', path: string, body?: Uint8Array | string): Promise<Buffer> {
    const response = await new Promise<IncomingMessage>((resolve, reject) => {
      request(`${this.#httpAddresses[0]}/v1/${path}`, { method, agent: this.#agent }, resolve)
        .on('error', reject)
        .end(body);
    });
    const bytes = await buffer(response);
    if ((response.statusCode ?? 0) >= 300) throw new Error(`${method} /v1/${path} failed: ${bytes.toString()}`);
    return bytes;
  }

  /** Runs the command `flotilla`. */
  async command(...words: readonly string[]): Promise<void> {
    const program = join(this.side.clone, 'apps/server/bin/flotilla.js');
    const options = { cwd: this.#folder.path, env: { FLOTILLA_ENDPOINTS: this.#seeds.join() } };
    const { code, stderr } = await new Subprocess(process.execPath, [program, ...words], options).ended;
    if (code !== 0) throw new Error(`flotilla ${words.join(' ')} failed: ${stderr}`);
  }

  /** Resolves when the member is ready. */
  async startMember(number: number): Promise<void> {
    const { clone, runtime } = this.side;
    const access = { net: ['127.0.0.1'], read: [this.#folder.path, repository, clone], write: [this.#folder.path] };
    const member = Remote.start<MemberProcess>(
      [PROGRAM],
      runtime,
      runtime === 'deno' ? serverPermissions(access) : NODE_FLAGS,
    );
    this.members.set(number, member);
    const [listen, http] = [this.#seeds[number] as string, this.#httpAddresses[number] as string];
    const place = { listen, http, seeds: this.#seeds, folder: this.pathOf(`member-${number}`) };
    await member.call('start', clone, this.#settings, place, this.#deploys);
  }

  async stopMember(number: number): Promise<void> {
    const member = this.members.get(number);
    await member?.call('stop');
    await member?.kill();
    this.members.delete(number);
  }

  async restart(): Promise<void> {
    await Promise.all(MEMBERS.map((number) => this.stopMember(number)));
    await Promise.all(MEMBERS.map((number) => this.startMember(number)));
  }

  /** Restarts the members with one more migration of the database `moving`. */
  async deploy(): Promise<void> {
    this.#deploys++;
    await this.restart();
  }

  async kill(): Promise<void> {
    await Promise.all(this.members.values().map((member) => member.kill()));
    this.members.clear();
  }

  /** The total of the members that run, with their threads. */
  async cpuSeconds(): Promise<number> {
    const seconds = await Promise.all(this.members.values().map((member) => member.call('cpuSeconds')));
    return seconds.reduce((sum, each) => sum + each, 0);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#cleanup.disposeAsync();
  }
}
