import { mkdir, writeFile } from 'node:fs/promises';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { answersOk, freePort, Subprocess } from '@flotilla/fleet';
import { build } from 'esbuild';

/** Relative to `dist`. */
const WORKER = fileURLToPath(new URL('../workerd/application.js', import.meta.url));
const READY_MS = 30_000;
/** So many objects are created in one request, which would otherwise time out. */
const CREATED_AT_ONCE = 500;
const CREATORS = 50;

/** Calls to the objects from `from` to before `to`. */
interface Calls extends Readonly<Record<'from' | 'to' | 'callers', number>> {
  readonly kind: 'create' | 'command' | 'query';
}

/** One workerd with Durable Objects, each with a SQLite database. It keeps one copy, on the local disk. */
export class DurableObjects implements AsyncDisposable {
  readonly #url: string;
  readonly #process: Subprocess;

  private constructor(url: string, running: Subprocess) {
    this.#url = url;
    this.#process = running;
  }

  /** @param settings The worker gets them as `env.SETTINGS` */
  static async start(folder: string, settings: object): Promise<DurableObjects> {
    const address = `127.0.0.1:${await freePort()}`;
    await mkdir(join(folder, 'data'), { recursive: true });
    const outfile = join(folder, 'worker.js');
    await build({ entryPoints: [WORKER], outfile, bundle: true, format: 'esm', external: ['cloudflare:workers'] });
    await writeFile(join(folder, 'settings.json'), JSON.stringify(settings));
    await writeFile(join(folder, 'config.capnp'), configuration(address));
    // The path of the program itself: what npm links is a script that starts it.
    const { default: program } = createRequire(import.meta.url)('workerd') as { readonly default: string };
    const running = new Subprocess(program, ['serve', 'config.capnp'], { cwd: folder });
    await running.until('workerd answers', () => answersOk(`http://${address}`), READY_MS);
    return new DurableObjects(`http://${address}`, running);
  }

  async create(count: number): Promise<void> {
    for (let from = 0; from < count; from += CREATED_AT_ONCE)
      await this.#work({ kind: 'create', from, to: Math.min(count, from + CREATED_AT_ONCE), callers: CREATORS }, 0);
  }

  /** Calls objects at random, and resolves to the calls per second. */
  async load(calls: Calls, seconds: number): Promise<number> {
    const begin = performance.now();
    const made = await this.#work(calls, 1_000 * seconds);
    return (1_000 * made) / (performance.now() - begin);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#process.end('SIGKILL');
  }

  async #work(calls: Calls, ms: number): Promise<number> {
    const response = await fetch(this.#url, { method: 'POST', body: JSON.stringify({ ...calls, ms }) });
    if (!response.ok) throw new Error(`workerd answered ${response.status}: ${this.#process.stderr.slice(-1_000)}`);
    return Number(await response.text());
  }
}

function configuration(address: string): string {
  return `using Workerd = import "/workerd/workerd.capnp";
const config :Workerd.Config = (
  services = [
    (name = "main", worker = .main),
    (name = "data", disk = (path = "data", writable = true)),
    (name = "internet", network = (allow = [])),
  ],
  sockets = [(name = "http", address = "${address}", http = (), service = "main")],
);
const main :Workerd.Worker = (
  modules = [(name = "worker.js", esModule = embed "worker.js")],
  compatibilityDate = "2026-11-01",
  bindings = [(name = "SETTINGS", json = embed "settings.json"), (name = "TENANTS", durableObjectNamespace = "Tenant")],
  # Otherwise it would close its objects while the others have their turns, and every call would be a first one.
  durableObjectNamespaces = [(className = "Tenant", uniqueKey = "tenants", enableSql = true, preventEviction = true)],
  durableObjectStorage = (localDisk = "data"),
);`;
}
