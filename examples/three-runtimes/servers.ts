// The three servers as processes: their addresses, their certificates, and how they are started and killed.
import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import { X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import type { ServeOptions } from 'flotilla';

const ROOT = join(import.meta.dirname, '../..');
const RUNTIMES = ['node', 'deno', 'deno'];

/** What the page needs to join. `tls` is missing if the servers speak WebSocket. */
export interface PageSettings {
  readonly seeds: readonly string[];
  readonly tls?: { readonly serverHash: string; readonly certificate: string; readonly key: string };
}

/** The last line that server.ts has printed. */
export interface Report {
  readonly runtime: string;
  readonly isReady: boolean;
  readonly leads: readonly number[];
  readonly links: readonly { readonly name: string; readonly address: string | null }[];
}

export interface ServerState {
  readonly name: string;
  readonly isRunning: boolean;
  readonly report?: Report;
  readonly ageMs?: number;
}

export class Server {
  readonly #command: readonly [string, ...string[]];
  #process: ChildProcess | undefined;
  readonly name: string;
  #last: { readonly report: Report; readonly atMs: number } | undefined;

  constructor(runtime: string, folder: string, options: ServeOptions & { readonly nodeName: string }) {
    const program = [join(import.meta.dirname, 'server.ts'), JSON.stringify(options)];
    const permissions = [
      '--allow-net=127.0.0.1',
      `--allow-read=${folder},${ROOT},/usr/bin/ldd`,
      `--allow-write=${folder}`,
      '--allow-sys=statfs,systemMemoryInfo',
      // These are for QUIC and its native library.
      `--allow-ffi=${join(ROOT, 'node_modules')}`,
      '--unstable-net',
      '--ignore-env',
    ];
    const deno = [join(ROOT, 'node_modules/deno/deno'), 'run', '--no-lock', '--no-prompt', ...permissions] as const;
    this.#command = runtime === 'deno' ? [...deno, ...program] : [process.execPath, ...program];
    this.name = options.nodeName;
  }

  get isRunning(): boolean {
    return this.#process !== undefined;
  }

  /** What the running process has last printed, and how long ago. */
  get state(): ServerState {
    const { name, isRunning } = this;
    return {
      name,
      isRunning,
      ...(this.#last && { report: this.#last.report, ageMs: performance.now() - this.#last.atMs }),
    };
  }

  start(): void {
    if (this.isRunning) return;
    const [command, ...args] = this.#command;
    const child = (this.#process = spawn(command, args, { cwd: ROOT, stdio: ['pipe', 'pipe', 'inherit'] }));
    createInterface(child.stdout).on(
      'line',
      (line) => (this.#last = { report: JSON.parse(line) as Report, atMs: performance.now() }),
    );
    child.on('close', () => (this.#process = this.#last = undefined));
  }

  /** As abrupt as a crash. The folder stays. */
  async kill(): Promise<void> {
    const child = this.#process;
    if (child?.kill('SIGKILL') === true) await once(child, 'close');
  }
}

/** Plans three servers on loopback, at the six ports from `firstPort`. */
export function planServers(
  folder: string,
  firstPort: number,
  origin: string,
  hasQuic: boolean,
): [Server[], PageSettings] {
  const addressesOf = (scheme: string, offset: number): string[] =>
    RUNTIMES.map((_, at) => `${scheme}://127.0.0.1:${firstPort + offset + at}`);
  const seeds = addressesOf(hasQuic ? 'quic' : 'ws', 0);
  // A browser speaks QUIC only as WebTransport.
  const forPages = hasQuic ? addressesOf('wt', RUNTIMES.length) : seeds;
  const servers = RUNTIMES.map(
    (runtime, at) =>
      new Server(runtime, folder, {
        nodeName: `server ${at + 1}`,
        folder: join(folder, `${at + 1}`),
        listen: [...new Set([seeds, forPages].flatMap((addresses) => addresses.slice(at, at + 1)))],
        seeds,
        founders: RUNTIMES.length,
        numGroups: 2,
        allowedOrigins: origin,
        ...(hasQuic && { tls: join(folder, 'server') }),
      }),
  );
  return [servers, { seeds: forPages, ...(hasQuic && { tls: issueCertificates(folder) }) }];
}

/** QUIC always has TLS. The browser trusts the servers by a hash, and they trust the page by its certificate. */
function issueCertificates(folder: string): NonNullable<PageSettings['tls']> {
  const cert = (words: string): unknown =>
    execFileSync(process.execPath, [join(ROOT, 'dist/bin/flotilla.js'), 'cert', ...words.split(' ')], { cwd: folder });
  const read = (path: string): string => readFileSync(join(folder, path), 'utf8');
  cert('ca --out ca');
  cert('node --ca ca --out server --host 127.0.0.1 --browser');
  cert('node --ca ca --out page --name page');
  const serverHash = new X509Certificate(read('server/cert.pem')).fingerprint256;
  return { serverHash, certificate: read('page/cert.pem'), key: read('page/key.pem') };
}
