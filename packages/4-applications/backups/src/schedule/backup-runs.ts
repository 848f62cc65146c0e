import { invalidConfig, isFlotillaError, reasonOf, toFlotillaError } from '@flotilla/errors/internal';
import { isOfKey, isUnreadable } from '../format/backup-errors.js';
import { byName, parseSeriesName, randomToken, seriesName } from '../format/object-names.js';
import { type ListedIndex, listSeries, Series } from '../store/series.js';
import { OpenSeries } from '../writer/open-series.js';
import { RunOutput } from '../writer/run-output.js';
import { type PointContext, writePoint } from '../writer/write-point.js';
import { withFormers } from './backup-notes.js';
import { type BackupState, type HeldRecord, isForeign } from './backup-record.js';
import { type BackupsReport, type BackupSettings, keyIdOf, type LogBackups } from './backup-settings.js';
import { checkListed } from './check-listed.js';
import { type ClockReading, clockOffsetMs } from './clock-offset.js';
import { markPredecessors } from './predecessors.js';
import { deleteSeries, type ListedSeries, planPruning, type Pruning } from './prune.js';
import type { RecordKeys } from './record-keys.js';
import { SeriesChecks, UPKEEP_RETRY_MS } from './series-checks.js';

/** A series also ends with so many indexes, which bounds its listing. */
const INDEXES_MAX = 10_000;
/** A run reads packs back until the next run is due, but at least for so long (ms). */
const CHECK_MS_MIN = 60_000;
const NAMED_TENANTS_MAX = 3;

/** What differs for a cluster without a store. */
export interface BackupSource {
  readonly keys: RecordKeys;
  readonly writePoint: typeof writePoint;
}

export interface RunParts extends Omit<PointContext, 'timeMs'> {
  readonly source?: BackupSource | undefined;
  readonly settings: BackupSettings;
  readonly record: HeldRecord;
  readonly nodeId: number;
  readonly log: LogBackups;
  /** Called when the record has the new point, before pruning. */
  readonly onPoint: () => Promise<void>;
}

/** Makes the runs of a member while it holds the lock. After a failure it must not be used again. */
export class BackupRuns {
  readonly #parts: RunParts;
  readonly #checks: SeriesChecks;
  /** The folders that listings have shown. */
  readonly #listed = new Set<string>();
  #open: OpenSeries | undefined;
  /** That of the last point of these runs. */
  #access: Uint8Array | undefined;
  /** By the monotonic clock. */
  #prunedAt = -Infinity;
  /** From the own clock to the one that most members and the store agree on (ms). */
  #offsetMs = 0;
  #storeClock: ClockReading | undefined;
  /** Those of the other members that have the option, and that answered at the beginning of this run. */
  #others: readonly BackupsReport[] = [];

  constructor(parts: RunParts) {
    this.#parts = parts;
    this.#checks = new SeriesChecks({ ...parts, place: parts.settings.place });
  }

  /** Adds a point, checks it, and prunes. Resolves to whether it had to copy everything. */
  async run(): Promise<boolean> {
    const newest = await this.#findNewest();
    await this.#askOthers();
    const wasFull = await this.#addPointAfter(newest).catch(async (error: unknown) => {
      // A full store takes the next point only after pruning. The first error says more than any that pruning meets.
      this.#open = undefined;
      if (!isSilence(error)) await this.#prune().catch(() => undefined);
      throw error;
    });
    await this.#parts.onPoint();
    await this.#pruneAndNote();
    return wasFull;
  }

  /** Call it between runs, at least every `UPKEEP_RETRY_MS`. @param interruption Postpones a running check */
  async tend(interruption: AbortSignal): Promise<void> {
    const { record, runtime } = this.#parts;
    if (record.notes.pruneFailure !== undefined && runtime.now() >= this.#prunedAt + UPKEEP_RETRY_MS) {
      await this.#askOthers();
      await this.#pruneAndNote();
    }
    await this.#checks.checkIfDue(interruption);
  }

  /** The token keys and revocations in the last point, which another member may have written. Undefined if unknown. */
  async storedAccess(): Promise<Uint8Array | undefined> {
    if (this.#access !== undefined) return this.#access;
    const { settings, record, signal } = this.#parts;
    const [folder = '', series = '', , index = ''] = record.current.lastPoint?.path.split('/') ?? [];
    const name = parseSeriesName(series);
    // The checks and the next run report what is wrong with the store.
    const content =
      name && (await new Series(settings.place, folder, name).readIndex(index, signal).catch(() => undefined));
    return content?.point?.access;
  }

  get #state(): BackupState {
    return { record: this.#parts.record.current, notes: this.#parts.record.notes };
  }

  async #addPointAfter(newest: ListedSeries | undefined): Promise<boolean> {
    // Otherwise a forgotten member would go on with a key that the others have replaced.
    if (2 * this.#othersWithAnotherKey > this.#others.length + 1) throw keyOfMinority();
    await this.#noteStore(newest);
    const continued = newest && (await this.#continue(newest).catch((error: unknown) => this.#giveUpSeries(error)));
    if (continued !== undefined) {
      try {
        await this.#addPoint(continued);
        return false;
      } catch (error) {
        if (!isFlotillaError(error, 'StorageCorrupt')) throw error;
        this.#giveUpSeries(error);
      }
    }
    this.#checkKeyForNewSeries();
    const { settings, record, runtime } = this.#parts;
    const { folder, number } = record.current;
    const name = seriesName({ number: number + 1, timeMs: this.#timeMs(), token: randomToken(runtime) });
    await this.#addPoint(new OpenSeries(new Series(settings.place, folder, name)));
    return true;
  }

  /** The store decides what comes next, and not the memory of a member. So any member can go on at any time. */
  async #findNewest(): Promise<ListedSeries | undefined> {
    const { settings, record, runtime, signal, log } = this.#parts;
    const askedAt = runtime.wallClock();
    const { all, nowMs } = await listSeries(settings.place, record.current.folder, signal);
    this.#storeClock = nowMs === undefined ? undefined : { theirs: nowMs, askedAt, answeredAt: runtime.wallClock() };
    this.#checks.noticeSeries(all.map(({ path }) => path));
    const found: ListedSeries[] = [];
    for (const series of all.toReversed()) {
      // Two writers may have begun a series with the same number.
      if (series.id.number < (found[0]?.series.id.number ?? 0)) break;
      const indexes = await series.listIndexes(signal);
      if (indexes.length > 0) found.push({ series, indexes });
    }
    if (found.some(({ indexes }) => indexes.some((index) => isForeign(record.current, index)))) {
      const from = record.current.folder;
      await record.moveToNewFolder();
      log('warn', 'backup.folder_changed', { from, to: record.current.folder });
      return undefined;
    }
    const newest = found.sort((one, other) => byName(lastIndexOf(one), lastIndexOf(other))).at(-1);
    if (newest !== undefined && lastIndexOf(newest).number > record.current.number)
      await record.confirm(lastIndexOf(newest));
    return newest;
  }

  async #askOthers(): Promise<void> {
    const { client, runtime, signal, nodeId } = this.#parts;
    const askedAt = runtime.wallClock();
    const answers = await client.admin.statuses({ signal });
    const answeredAt = runtime.wallClock();
    this.#others = answers.flatMap((answer) =>
      answer.reachable && answer.report.id !== nodeId
        ? ((answer.report['backups'] as BackupsReport | undefined) ?? [])
        : [],
    );
    const clocks = this.#others.map(({ clockMs }) => ({ theirs: clockMs, askedAt, answeredAt }));
    this.#offsetMs = clockOffsetMs(clocks, this.#storeClock);
  }

  /** One member with a missing or mistyped key must not write points that are open to all, or readable by nobody. */
  #checkKeyForNewSeries(): void {
    if (2 * this.#othersWithAnotherKey > this.#others.length) throw keyOfMinority();
  }

  /** Members may have different names for one store. So it is another one only if it also lacks the last point. */
  async #noteStore(newest: ListedSeries | undefined): Promise<void> {
    const { settings, record } = this.#parts;
    const [{ folder, lastPoint }, { to, formers }] = [record.current, record.notes];
    const hasLastPoint = newest?.indexes.some(({ name }) => newest.series.indexPath(name) === lastPoint?.path) === true;
    if (to === undefined || to === settings.place.store.name || lastPoint === undefined || hasLastPoint) return;
    await record.note({ formers: withFormers(formers, { to, folder }), checkedMs: 0 });
  }

  get #othersWithAnotherKey(): number {
    const own = keyIdOf(this.#parts.settings.place);
    return this.#others.filter(({ keyId }) => keyId !== own).length;
  }

  #timeMs(): number {
    return Math.ceil(this.#parts.runtime.wallClock() + this.#offsetMs);
  }

  /** Resolves to undefined if it is time for a new series. */
  async #continue(newest: ListedSeries): Promise<OpenSeries | undefined> {
    const { settings, signal } = this.#parts;
    const { series, indexes } = newest;
    const isOver =
      Math.abs(this.#timeMs() - series.id.timeMs) >= settings.retention.seriesMs || indexes.length >= INDEXES_MAX;
    // A full run is finished however long it takes.
    if (isOver && indexes.some(({ kind }) => kind !== 'partial')) return undefined;
    const { name } = lastIndexOf(newest);
    const open = this.#open?.entries.indexes.at(-1) === name ? this.#open : await OpenSeries.read(series, name, signal);
    await open.checkListing(indexes, signal);
    return open;
  }

  /** A series that is damaged or archived, has another key, or is from a later release cannot be continued. */
  #giveUpSeries(error: unknown): undefined {
    if (!isOfKey(error) && !isUnreadable(error)) throw error;
    this.#checks.suspect(error);
    this.#parts.log('warn', 'backup.series_abandoned', { error });
    return undefined;
  }

  async #addPoint(open: OpenSeries): Promise<void> {
    const { settings, record, runtime, signal, log } = this.#parts;
    this.#open = open;
    const startedAt = runtime.now();
    // The point must have the notes, so that a cluster that is restored from it knows all its predecessors.
    await record.note({});
    if (!this.#listed.has(record.current.folder)) await markPredecessors(settings.place, this.#state, signal);
    const output = new RunOutput(open, { numbers: record, limits: settings.limits, runtime, signal });
    const write = this.#parts.source?.writePoint ?? writePoint;
    const point = await write({ ...this.#parts, timeMs: () => this.#timeMs() }, output).catch(
      async (error: unknown) => {
        if (!isSilence(error)) await output.packs.discard();
        throw error;
      },
    );
    const [{ index, lacks }, ms] = [point, Math.round(runtime.now() - startedAt)];
    const checkUntil = runtime.now() + Math.max(settings.everyMs, CHECK_MS_MIN);
    while (open.checkedPacks < open.packs && runtime.now() < checkUntil) await open.checkNextPack(signal);
    await checkListed(open.series, index.name, this.#listed, this.#parts);
    await record.note({ to: settings.place.store.name, wasEncrypted: settings.place.encryptionKey !== undefined });
    const [path, lacked] = [open.series.indexPath(index.name), lacks.slice(0, NAMED_TENANTS_MAX)];
    await record.notePoint({ path, timeMs: index.timeMs, lackedCount: lacks.length, lacked });
    this.#access = point.access;
    const { objects, bytes } = output.uploaded;
    const fields = {
      time: new Date(index.timeMs).toISOString(),
      objects,
      bytes,
      ms,
    };
    if (lacks.length > 0) return log('warn', 'backup.incomplete', { ...fields, lackedCount: lacks.length, lacked });
    log('info', 'backup.stored', fields);
    await point.announce();
  }

  /** A store that refuses deletes still has good backups, so this failure is a problem of its own. */
  async #pruneAndNote(): Promise<void> {
    const { record, runtime, signal, log } = this.#parts;
    this.#prunedAt = runtime.now();
    const pruneFailure = await this.#prune().then(
      () => undefined,
      (error: unknown) => {
        signal.throwIfAborted();
        if (record.notes.pruneFailure === undefined) log('warn', 'backup.not_pruned', { error });
        return reasonOf(toFlotillaError(error));
      },
    );
    await record.note({ pruneFailure });
  }

  async #prune(): Promise<void> {
    const { settings, record, signal, log } = this.#parts;
    const { all, nowMs = Infinity } = await listSeries(settings.place, record.current.folder, signal);
    // One member with a mistyped `keepDays` must not delete what the others keep.
    const keepMs = Math.max(settings.retention.keepMs, ...this.#others.map((other) => other.keepMs));
    const plan = await planPruning(all, Math.min(this.#timeMs(), nowMs) - keepMs, signal);
    if (plan === undefined || !(await this.#isWhole(plan.lastGood))) return;
    const failures: unknown[] = [];
    const left = new Set(all.map(({ path }) => path));
    for (const listed of plan.outdated) {
      try {
        if (await deleteSeries(listed, signal)) log('info', 'backup.pruned', { series: listed.series.id.name });
        left.delete(listed.series.path);
      } catch (error) {
        // A legal hold may protect one series alone.
        if (!isFlotillaError(error, 'PermissionDenied')) throw error;
        failures.push(error);
      }
    }
    this.#checks.noticeSeries([...left]);
    if (failures.length > 0) throw failures[0];
  }

  /** Also false while later runs still have to read its packs back, and if it has another key. */
  async #isWhole({ series, indexes, point }: Pruning['lastGood']): Promise<boolean> {
    const { signal } = this.#parts;
    if (this.#open?.entries.indexes.at(-1) === point.name) return this.#open.checkedPacks === this.#open.packs;
    try {
      const open = await OpenSeries.read(series, point.name, signal);
      await open.checkListing(indexes, signal);
      while (open.checkedPacks < open.packs) await open.checkNextPack(signal);
      return true;
    } catch (error) {
      if (isOfKey(error) || isFlotillaError(error, 'StorageCorrupt')) return false;
      throw error;
    }
  }
}

function keyOfMinority(): Error {
  return invalidConfig(
    'encryptionKey',
    'this member does not have the same key as most members, so it writes no backups',
  );
}

/** Cleaning up after such a failure would only delay its report, and the turn of another member. */
function isSilence(error: unknown): boolean {
  return isFlotillaError(error, 'Timeout') || isFlotillaError(error, 'Unreachable');
}

function lastIndexOf({ indexes }: ListedSeries): ListedIndex {
  return indexes.at(-1) as ListedIndex;
}
