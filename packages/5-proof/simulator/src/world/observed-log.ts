import type { Durability, LogBatch, LogEngine, LogEngineStats, LogScrubber, RecoveredGroup } from '@flotilla/storage';
import type { Observer } from '../observation/observation.js';
import type { ShortLogs } from './short-logs.js';

/** The log of one process. It reports each append, and when it becomes durable, to an observer. */
export class ObservedLog implements LogEngine {
  readonly readEntries?: NonNullable<LogEngine['readEntries']>;
  readonly #engine: LogEngine;
  readonly #observer: Observer;
  readonly #node: string;
  readonly #life: number;
  readonly #shortLogs: ShortLogs;

  constructor(engine: LogEngine, observer: Observer, node: string, life: number, shortLogs: ShortLogs) {
    this.#engine = engine;
    this.#observer = observer;
    this.#node = node;
    this.#life = life;
    this.#shortLogs = shortLogs;
    if (engine.readEntries !== undefined) this.readEntries = engine.readEntries.bind(engine);
  }

  get durability(): Durability {
    return this.#engine.durability;
  }

  async recover(): Promise<readonly RecoveredGroup[]> {
    const groups = await this.#engine.recover();
    this.#observer.observe({ kind: 'recovered', node: this.#node, life: this.#life, groups });
    return groups;
  }

  append(batch: LogBatch): Promise<void> {
    const shortLogs = this.#shortLogs.groupsIn(batch);
    this.#observer.observe({ kind: 'append', node: this.#node, life: this.#life, batch, shortLogs });
    const done = this.#engine.append(batch);
    done.then(
      () => this.#observer.observe({ kind: 'durable', node: this.#node, life: this.#life, batch }),
      () => undefined,
    );
    return done;
  }

  async scrub(scrubber: LogScrubber): Promise<void> {
    await this.#engine.scrub?.(scrubber);
  }

  async erase(): Promise<void> {
    await this.#engine.erase?.();
  }

  watchDamage(listener: () => void): void {
    this.#engine.watchDamage?.(listener);
  }

  stats(): LogEngineStats {
    return this.#engine.stats();
  }

  close(): Promise<void> {
    return this.#engine.close();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}
