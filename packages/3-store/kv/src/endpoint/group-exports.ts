import { ByteWriter, encode } from '@flotilla/bytes/internal';
import { type FlotillaError, incompatibleVersion, notReady, overloaded } from '@flotilla/errors/internal';
import {
  encodeExportPage,
  type ExportPage,
  FINGERPRINTS,
  fromOneByteString,
  NO_DEADLINE,
  PairFingerprint,
  type PartRequest,
  RANGE_PAGE_BYTES,
  toOneByteString,
  writeStoredPair,
} from '@flotilla/protocol/internal';
import { type Timer, turn } from '@flotilla/runtime';
import type { MomentPins } from '../backup/moment-pins.js';
import { wholeGroupRefusal } from '../split/ownership.js';
import type { KvStore } from '../store/kv-store.js';
import type { Pin, StoreContents } from '../store/store-contents.js';
import { absentVersion, type Version, versionAt } from '../store/version.js';
import { type EndpointContext } from './endpoint-context.js';
import type { ExpiryKeeper } from './expiry-keeper.js';
import type { Reads } from './reads.js';
import { diskStuck, withCause, groupNotFound } from './refusals.js';

type ExportContext = Pick<EndpointContext, 'node' | 'groups' | 'runtime' | 'limits'>;

/** A revision stays pinned this long after the last request for one of its pages (ms). */
const PINNED_MS = 30_000;

/** A page ends after this many steps, even if it is small. Filling it could take long if most keys were deleted. */
const PAGE_STEPS_MAX = 64;

/** A revision that is being exported. It is pinned against compaction. */
interface PinnedRevision {
  readonly store: KvStore;
  readonly pin: Pin;
  timer: Timer;
}

/** The newest version of each key of a store, in their order. It is valid until the end of the turn. */
interface Walk {
  readonly store: KvStore;
  readonly versions: Iterable<Version>;
}

/**
 * Exports a whole group at one revision, page by page. It keeps no state per reader: each request pins its revision for
 * a while, and any replica that still has the revision can serve the next page.
 */
export class GroupExports {
  readonly #context: ExportContext;
  readonly #reads: Pick<Reads, 'checkReplayed'>;
  readonly #expiry: Pick<ExpiryKeeper, 'presumedTimeOf'>;
  readonly #moments: MomentPins;
  /** By group and revision. */
  readonly #pinned = new Map<string, PinnedRevision>();

  constructor(
    context: ExportContext,
    reads: Pick<Reads, 'checkReplayed'>,
    expiry: Pick<ExpiryKeeper, 'presumedTimeOf'>,
    moments: MomentPins,
  ) {
    this.#context = context;
    this.#reads = reads;
    this.#expiry = expiry;
    this.#moments = moments;
  }

  /**
   * The bytes of a page. Rejects with GroupNotFound, Compacted, FutureRevision, Overloaded, IncompatibleVersion, or as
   * a linearizable read does.
   */
  async page(request: PartRequest, signal: AbortSignal): Promise<Uint8Array> {
    const { group, revision, stale, splits } = request;
    if (this.#moments.find(request) !== undefined) return this.#pageOfMoment(request, signal);
    if (revision === 0) {
      if (stale) this.#reads.checkReplayed(group);
      else await this.#readIndex(group);
    }
    const kept = this.#pinned.get(keyOf(group, revision));
    const store = kept?.store ?? this.#context.groups.machine(group)?.store;
    if (store === undefined) throw groupNotFound(group);
    // A pinned revision stays readable after compaction.
    const at = kept === undefined ? store.readableRevision(revision) : revision;
    this.#pin(store, group, at);
    const page = await this.#read({ ...request, revision: at }, signal, (from) => ({
      store,
      versions: presentVersions(store, from),
    }));
    if (page.next.length === 0 && request.part === undefined) this.#release(keyOf(group, at));
    // Checked last: the group may split between two steps of a page.
    const refusal = wholeGroupRefusal(store.splits, splits);
    if (refusal !== undefined) throw refusal;
    return encodeExportPage(page);
  }

  /** The pin of a moment also keeps the keys that have left in a later split. */
  async #pageOfMoment(request: PartRequest, signal: AbortSignal): Promise<Uint8Array> {
    const page = await this.#read(request, signal, (from) => {
      const pinned = this.#moments.find(request);
      if (pinned === undefined) throw notReady('the moment of the backup was released during a page');
      return { store: pinned.store, versions: pinnedVersions(pinned.contents, from) };
    });
    return encodeExportPage(page);
  }

  /** Resolves once this replica has applied all acknowledged writes. */
  #readIndex(group: number): Promise<void> {
    const { node } = this.#context;
    return new Promise((ready, failed) => {
      if (node.isDiskStuck) throw diskStuck();
      node.submitRead(group, { ready: () => ready(), failed: (_, error) => failed(withCause(node, error)) }, 0);
    });
  }

  async #read(request: PartRequest, signal: AbortSignal, walkFrom: (key: string) => Walk): Promise<ExportPage> {
    const { revision, part } = request;
    if (part?.kind === 'fingerprints') {
      const fingerprints = [];
      for (const [at, end] of part.ends.entries()) {
        const range = { from: toOneByteString(part.ends[at - 1] ?? request.from), end: toOneByteString(end) };
        fingerprints.push(await this.#fingerprintOf(range, revision, signal, walkFrom));
      }
      return { revision, next: new Uint8Array(0), pairs: encode(FINGERPRINTS, fingerprints) };
    }
    const writer = new ByteWriter(4_096);
    let next: string | undefined = toOneByteString(request.from);
    for (let step = 0; next !== undefined && step < PAGE_STEPS_MAX && writer.length < RANGE_PAGE_BYTES; step++) {
      signal.throwIfAborted();
      next = this.#step(walkFrom(next), request, writer);
      // The index may change between two steps: each begins again where the last one stopped.
      if (next !== undefined) await turn(this.#context.runtime);
    }
    return { revision, next: fromOneByteString(next ?? ''), pairs: writer.view() };
  }

  async #fingerprintOf(
    { from, end }: { readonly from: string; readonly end: string },
    revision: number,
    signal: AbortSignal,
    walkFrom: (key: string) => Walk,
  ): Promise<Uint8Array> {
    const fingerprint = new PairFingerprint();
    const step = (start: string): string | undefined => {
      let visits = 0;
      for (const newest of walkFrom(start).versions) {
        if (end !== '' && newest.key >= end) break;
        if (visits++ === this.#context.limits.scanStepKeys) return newest.key;
        const version = versionAt(newest, revision);
        if (version === undefined) continue;
        const wasFull = fingerprint.isFull;
        fingerprint.add(fromOneByteString(newest.key), version.value, version.mod);
        // With this pair it differs from any range of a backup.
        if (wasFull) break;
      }
      return undefined;
    };
    for (let next: string | undefined = from; next !== undefined; next = step(next)) {
      await turn(this.#context.runtime);
      signal.throwIfAborted();
    }
    return fingerprint.encode();
  }

  /** Appends the first pairs of a walk. Returns the next key, or undefined at the end. */
  #step(
    { store, versions }: Walk,
    { group, revision, withExpiry, part }: PartRequest,
    writer: ByteWriter,
  ): string | undefined {
    // Downtime counts, even in a stale backup of a group without a leader. The wall clock is rounded down.
    const groupTime = this.#expiry.presumedTimeOf(group, store);
    const wallClockOffset = this.#context.runtime.wallClock() + 1 - groupTime;
    const end = part?.kind === 'pairs' ? toOneByteString(part.end) : '';
    let visits = 0;
    for (const newest of versions) {
      const { key } = newest;
      if (end !== '' && key >= end) break;
      if (visits++ === this.#context.limits.scanStepKeys || writer.length >= RANGE_PAGE_BYTES) return key;
      const version = versionAt(newest, revision);
      if (version === undefined) continue;
      const expires = version.deadline !== NO_DEADLINE;
      if (expires && withExpiry !== true) throw readerTooOld();
      writeStoredPair(writer, {
        key: fromOneByteString(key),
        value: version.value,
        createRevision: version.create,
        modRevision: version.mod,
        version: version.version,
        lease: version.lease,
        ...(expires && { expiresAt: Math.max(0, Math.ceil(version.deadline + wallClockOffset)) }),
      });
    }
    return undefined;
  }

  #pin(store: KvStore, group: number, revision: number): void {
    const key = keyOf(group, revision);
    const known = this.#pinned.get(key);
    const { scansMax } = this.#context.limits;
    if (known === undefined && this.#pinned.size >= scansMax) throw overloaded('groups being exported', scansMax);
    known?.timer.cancel();
    const timer = this.#context.runtime.setTimer(PINNED_MS, () => this.#release(key));
    if (known === undefined) this.#pinned.set(key, { store, pin: store.pin(revision), timer });
    else known.timer = timer;
  }

  #release(key: string): void {
    const kept = this.#pinned.get(key);
    if (kept === undefined) return;
    this.#pinned.delete(key);
    kept.timer.cancel();
    kept.store.unpin(kept.pin);
  }

  /** Releases all pinned revisions. */
  stop(): void {
    for (const key of this.#pinned.keys()) this.#release(key);
  }
}

function* presentVersions(store: KvStore, from: string): Generator<Version, void, undefined> {
  for (const [, { newest }] of store.ascending(from)) yield newest;
}

/** Keys of earlier splits appear as deleted. Skipping them would defeat the limit of a step. */
function* pinnedVersions({ index, includes }: StoreContents, from: string): Generator<Version, void, undefined> {
  for (const newest of index.newestFrom(from)) yield includes(newest) ? newest : absentVersion(newest.key);
}

/** A client of release 0.11 first asks for pairs without expiry. After this refusal it asks again. */
function readerTooOld(): FlotillaError<'IncompatibleVersion'> {
  const message = 'the group has keys that expire, which this program would copy without their expiry';
  return incompatibleVersion('0.3', '0.2', message);
}

function keyOf(group: number, revision: number): string {
  return `${group}/${revision}`;
}
