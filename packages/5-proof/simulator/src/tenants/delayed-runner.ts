import { FlotillaError, isFlotillaError } from '@flotilla/errors';
import { delay, type Runtime } from '@flotilla/runtime';
import type { StartedRunner } from '@flotilla/sqlite-engine/internal/temporary';
import type {
  LoadSpec,
  Run,
  RunSpec,
  RunWatch,
  TenantCode,
  TenantRunner,
  VacuumSpec,
} from '@flotilla/tenants/internal';

/** The share of the pauses that may take up to each time (virtual ms). The longest outlast an election. */
const PAUSES = [
  { share: 0.01, msMax: 3_000 },
  { share: 0.06, msMax: 700 },
  { share: 0.2, msMax: 100 },
  { share: 1, msMax: 3 },
];

/**
 * Lets time pass before a run executes and before it returns, as in a thread, so that elections and other entries
 * happen meanwhile. The real runner gets the paths of the real files.
 */
export class DelayedRunner implements TenantRunner {
  readonly code: TenantCode;
  readonly blocks: boolean = false;
  readonly #inner: StartedRunner;
  readonly #runtime: Runtime;
  /** It turns a simulated path into a real one. */
  readonly #prefix: string;
  readonly #openRuns = new Set<Run>();

  constructor(inner: StartedRunner, runtime: Runtime, prefix: string) {
    this.code = inner.code;
    this.#inner = inner;
    this.#runtime = runtime;
    this.#prefix = prefix;
  }

  /** As with a thread, the file may still change after the last check of the watch. */
  async run(spec: RunSpec, watch?: RunWatch): Promise<Run> {
    watch?.checkBeforeRun();
    return await this.#begin(() => this.#inner.run({ ...spec, paths: this.#realPathsOf(spec) }));
  }

  load(spec: LoadSpec | VacuumSpec): Promise<Run> {
    const real =
      'paths' in spec ? { ...spec, paths: this.#realPathsOf(spec) } : { ...spec, path: this.#prefix + spec.path };
    return this.#begin(() => this.#inner.load(real));
  }

  #realPathsOf({ paths: { folder, file, checksums } }: Pick<RunSpec, 'paths'>): RunSpec['paths'] {
    return { folder: this.#prefix + folder, file: this.#prefix + file, checksums: this.#prefix + checksums };
  }

  release(path: string): void {
    this.#inner.release(this.#prefix + path);
  }

  /** The runs of a process that has died never end by themselves, and would keep real files open. */
  stop(): void {
    for (const run of this.#openRuns) run[Symbol.dispose]();
    this.#openRuns.clear();
    this.#inner.stop();
  }

  async #begin(begin: () => Promise<Run>): Promise<Run> {
    const run = await this.#delayed(async () => {
      const begun = await begin();
      this.#openRuns.add(begun);
      return begun;
    });
    return {
      ...run,
      nextChunk: () => this.#delayed(() => run.nextChunk()),
      [Symbol.dispose]: () => {
        if (this.#openRuns.delete(run)) run[Symbol.dispose]();
      },
    };
  }

  async #delayed<T>(work: () => Promise<T>): Promise<T> {
    await this.#pause();
    try {
      return await work();
    } catch (error) {
      throw this.#withSimulatedPaths(error);
    } finally {
      await this.#pause();
    }
  }

  #pause(): Promise<void> {
    const draw = this.#runtime.random();
    const { msMax } = PAUSES.find(({ share }) => draw < share) as (typeof PAUSES)[number];
    return delay(this.#runtime, this.#runtime.random() * msMax);
  }

  /** An error may get into the log, and the name of the real folder differs from run to run. */
  #withSimulatedPaths(error: unknown): unknown {
    if (!isFlotillaError(error) || !error.message.includes(this.#prefix)) return error;
    const simulated = (text: string): string => text.replaceAll(this.#prefix, '');
    const details = JSON.parse(simulated(JSON.stringify(error.details))) as never;
    return new FlotillaError(error.code, { message: simulated(error.message), details, outcome: error.outcome });
  }
}
