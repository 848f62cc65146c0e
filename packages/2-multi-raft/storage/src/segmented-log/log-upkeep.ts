import { isFlotillaError } from '@flotilla/errors';
import { needsNextSegment, type OpenLog } from './open-log.js';

/** What the upkeep needs from its engine. */
export interface KeptEngine {
  readonly segmentBytes: number;
  /** Whether it is open, and has not failed. */
  readonly isUsable: () => boolean;
  readonly fail: (operation: string, error: unknown) => void;
}

/** The work beside the appends of a log: preparing the next segment, and compaction. Each runs once at a time. */
export class LogUpkeep {
  readonly #log: OpenLog;
  readonly #engine: KeptEngine;
  #preparing: Promise<void> | undefined;
  #compacting: Promise<void> | undefined;

  constructor(log: OpenLog, engine: KeptEngine) {
    this.#log = log;
    this.#engine = engine;
  }

  get isBusy(): boolean {
    return this.#preparing !== undefined || this.#compacting !== undefined;
  }

  /** Starts both, if there is work for them. */
  start(): void {
    if (!this.#engine.isUsable()) return;
    this.#startPreparing();
    this.#compacting ??= this.#compact();
  }

  /** Resolves when the work that runs now has ended. */
  async ended(): Promise<void> {
    await this.#preparing;
    await this.#compacting;
  }

  /** Resolves when the compactions that are due have ended. */
  async compact(): Promise<void> {
    this.start();
    await this.#compacting;
  }

  /** Resolves to whether a next segment is ready. It prepares one also if the active segment has much room left. */
  async provideNext(): Promise<boolean> {
    const { ready } = this.#log.supply;
    await this.#preparing;
    if (ready.length === 0 && this.#engine.isUsable()) await (this.#preparing ??= this.#prepareNext());
    return ready.length > 0;
  }

  /** Prepares a segment. If the disk is full, waits for a compaction that frees space. @throws StorageFull */
  async prepareOrCompact(capacityBytes: number): Promise<void> {
    const { supply, compactor } = this.#log;
    try {
      await supply.prepare(capacityBytes);
    } catch (error) {
      if (!isFlotillaError(error, 'StorageFull')) throw error;
      const { runs } = compactor;
      await this.compact();
      if (compactor.runs === runs) throw error;
    }
  }

  #startPreparing(): void {
    if (this.#engine.isUsable() && needsNextSegment(this.#log)) this.#preparing ??= this.#prepareNext();
  }

  async #prepareNext(): Promise<void> {
    const { supply } = this.#log;
    await undefined;
    try {
      await supply.prepare(this.#engine.segmentBytes);
      await supply.fillReserve();
    } catch (error) {
      // The append that needs the space will report a full disk.
      if (!isFlotillaError(error, 'StorageFull')) this.#engine.fail('preparation', error);
    }
    this.#preparing = undefined;
  }

  async #compact(): Promise<void> {
    const { compactor, supply, chain } = this.#log;
    await undefined;
    try {
      for (let plan = compactor.plan(); plan !== undefined; plan = compactor.plan()) {
        if (!this.#engine.isUsable() || !(await compactor.run(plan))) break;
      }
      await supply.trim(chain.reduce((bytes, { liveBytes }) => bytes + liveBytes, 0));
    } catch (error) {
      if (!isFlotillaError(error, 'StorageFull')) this.#engine.fail('compaction', error);
    }
    this.#compacting = undefined;
    // The compaction may have freed the space that the next segment needs.
    this.#startPreparing();
  }
}
