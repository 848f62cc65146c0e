import { invalidConfig, notReady, shown } from '@flotilla/errors/internal';
import type { Runtime, Timer } from '@flotilla/runtime';
import type {
  LoadSpec,
  Run,
  RunSpec,
  RunWatch,
  TenantCode,
  TenantRunner,
  VacuumSpec,
} from '@flotilla/tenants/internal';
import { isSameFunction } from './code/function-text.js';
import { ownFilesOf, type ResolvedImport } from '@flotilla/source-files/internal';
import { type CodeOrigin, releaseOf } from './code/release-of.js';
import { checkGuard } from './files/guard-check.js';
import { ensureTemporaryFolder } from './files/temporary-folder.js';
import { openScaleFor, openTenantsMax, shareOfThreads, threadCountsFor } from './member-limits.js';
import { historyInFile } from './schema-changes/history-in-file.js';
import { differsInOrder } from './running/empty-database.js';
import { TimeSlices } from './running/time-slices.js';
import { checkTriggers } from './running/lost-triggers.js';
import type { TenantFunctions } from './running/tenant-calls.js';
import { connectionNameOf, type EngineSettings, TenantEngine } from './running/tenant-engine.js';
import { ThreadPool } from './threads/thread-pool.js';
import { checkMigrationTexts } from './schema-changes/migration-texts.js';

/** Without a module, so many threads load files. */
const LOADING_THREADS = { usual: 2, most: 2 };
/** In place of the name of a call. */
const [MIGRATION, LOAD] = [' migration', ' load'];
/** A tenant is closed after one to two times this long without a call (ms). */
const IDLE_MS = 30_000;

export interface RunnerSettings extends EngineSettings {
  /** Its clock ends batches and closes idle tenants. Threads use that of the system. */
  readonly runtime: Runtime;
  readonly functions: TenantFunctions;
  /** The URL of the module that has them too. */
  readonly module: string | undefined;
  /** What `module` imports. If the caller knows that, no thread imports it, and the calls run on the event loop. */
  readonly imports?: readonly ResolvedImport[] | undefined;
  /** The option of that name. */
  readonly release?: string | undefined;
  /** See `THREAD_SOURCE`. */
  readonly threadSource: string | undefined;
  /** See `RunnerFactory`. */
  readonly share: number;
}

/** Runs the calls of a member's tenants: in threads if it has their module, and otherwise on the event loop. */
export class SqliteScheduler implements TenantRunner {
  /** With a module, its release is final once `start` has resolved. */
  code: TenantCode;
  readonly blocks: boolean;
  readonly #engine: TenantEngine;
  readonly #functions: TenantFunctions;
  readonly #origin: CodeOrigin;
  readonly #runtime: Runtime;
  readonly #eventLoop: TimeSlices;
  /** Without a module, it only loads files. */
  readonly #pool: ThreadPool | undefined;
  readonly #scratch: string;
  readonly #share: number;
  readonly #openScale: number;
  /** A member starts on a full disk too, since its groups may need its vote. Then the first run tests the guard. */
  #isGuarded = false;
  #timer: Timer | undefined;

  constructor({ runtime, functions, threadSource, release, imports, ...given }: RunnerSettings) {
    this.#openScale = openScaleFor(runtime.memory?.());
    const settings = { ...given, openScale: this.#openScale };
    this.#runtime = runtime;
    this.#eventLoop = new TimeSlices(runtime);
    this.#engine = new TenantEngine(settings, functions, runtime);
    this.#share = this.#engine.share = settings.share;
    const threads =
      settings.module === undefined
        ? LOADING_THREADS
        : shareOfThreads(threadCountsFor(runtime.memory?.()?.totalBytes), settings.share);
    this.#pool = threadSource === undefined ? undefined : new ThreadPool(threadSource, settings, threads);
    this.#scratch = settings.scratch.slice(0, -1);
    this.blocks = settings.module === undefined || imports !== undefined;
    const { commands, queries } = functions;
    const { migrations } = this.#engine;
    this.#functions = functions;
    const { module } = settings;
    this.#origin = {
      name: release,
      module,
      files: module === undefined ? undefined : imports && ownFilesOf(module, imports),
    };
    this.code = {
      commands: Object.keys(commands),
      queries: Object.keys(queries),
      release: releaseOf(migrations.own, functions, this.#origin),
      historyInFile,
      differsInOrder: (order) => differsInOrder(migrations, order),
      checkTexts: (added) => checkMigrationTexts(migrations.own.migrations.filter((_, at) => added.includes(at))),
      checkTriggers: (added) => checkTriggers(migrations, added),
    };
  }

  /** Rejects with InvalidConfig if the guard does not hold, or the module cannot be imported or has other functions. */
  async start(): Promise<void> {
    this.#isGuarded = checkGuard(this.#scratch);
    ensureTemporaryFolder(this.#scratch);
    this.#timer?.cancel();
    this.#closeUnused();
    const openMax = Math.ceil(this.#share * openTenantsMax(this.#scratch, this.#openScale));
    const { module } = this.#origin;
    if (module === undefined || this.blocks) return void (this.#engine.openMax = openMax);
    if (this.#pool === undefined) throw invalidConfig('module', 'threads need a built package of Flotilla');
    const found = await this.#pool.start(openMax);
    for (const kind of ['commands', 'queries'] as const) {
      for (const [name, run] of Object.entries(this.#functions[kind])) {
        const text = found[kind].get(name);
        if (text === undefined)
          throw invalidConfig('module', `it must export the same \`${kind}\`, and lacks ${shown(name)}`);
        if (!isSameFunction(String(run), text))
          throw invalidConfig(
            `${kind}.${name}`,
            'is not the function that `module` exports, and threads would run that one. Wrap or change it within the module',
          );
      }
    }
    const origin = { ...this.#origin, files: ownFilesOf(module, found.imports) };
    this.code = { ...this.code, release: releaseOf(this.#engine.migrations.own, this.#functions, origin) };
  }

  get isDead(): boolean {
    return !this.blocks && this.#pool?.isDead === true;
  }

  get isReleasing(): boolean {
    return this.#pool?.isReleasing === true;
  }

  async run(spec: RunSpec, watch?: RunWatch): Promise<Run> {
    if (!(this.#isGuarded ||= checkGuard(this.#scratch))) throw notReady('the disk of this member is full');
    const name = spec.requests[0]?.calls[0]?.name ?? MIGRATION;
    if (this.blocks || this.#pool === undefined)
      return this.#eventLoop.run(name, () => (watch?.checkBeforeRun(), this.#engine.run(spec)));
    // Arguments are views of whole frames, which would be copied to the thread with them.
    const requests = spec.requests.map(({ caller, origin, calls }) => ({
      caller,
      origin,
      calls: calls.map((call) => ({ name: call.name, args: new Uint8Array(call.args) })),
    }));
    return this.#pool.run({
      question: { kind: 'run', spec: { ...spec, requests } },
      name,
      path: connectionNameOf(spec),
      watch,
    });
  }

  load(spec: LoadSpec | VacuumSpec): Promise<Run> {
    return (
      this.#pool?.run({ question: { kind: 'load', spec }, name: LOAD, path: undefined, watch: undefined }) ??
      this.#eventLoop.run(LOAD, () => this.#engine.load(spec))
    );
  }

  release(path: string): void {
    this.#engine.release(path);
    this.#pool?.release(path);
  }

  stop(): void {
    this.#timer?.cancel();
    this.#engine.release('');
    this.#pool?.stop();
  }

  #closeUnused(): void {
    const time = this.#runtime.now() - IDLE_MS;
    this.#engine.closeUnusedSince(time);
    this.#pool?.endUnusedSince(time);
    this.#timer = this.#runtime.setTimer(IDLE_MS, () => this.#closeUnused());
  }
}

/** The script is large, so it is loaded on demand. See `THREAD_SOURCE`. */
export async function loadThreadSource(): Promise<string | undefined> {
  return (await import('./threads/thread-source.js')).THREAD_SOURCE;
}
