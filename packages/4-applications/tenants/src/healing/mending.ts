import { equals } from '@flotilla/bytes';
import { type Peers, peersOf } from '@flotilla/cluster/internal';
import { type FlotillaError, invariant, isFlotillaError, notReady, toFlotillaError } from '@flotilla/errors/internal';
import { backoffMs, delay, turn } from '@flotilla/runtime/internal';
import { readPages } from '../files/read-pages.js';
import { writeChecksums } from '../files/received-file.js';
import { type PageChecksums, SMALL_PAGES_MAX } from '../format/page-sums.js';
import { damagedTenant } from '../format/tenant-errors.js';
import type { TenantReplica } from '../replica/tenant-replica.js';
import type { TenantMember } from '../tenant-member.js';
import { FileReading } from './file-reading.js';
import { replaceFile } from './file-replacement.js';

/** The pauses between the attempts to mend a file (ms). */
const PAUSES = { firstMs: 1_000, maxMs: 30_000 };
/** The pause while a large change of the tenant is being finished (ms). */
const UNFINISHED_PAUSE_MS = 100;

type Damage = FlotillaError<'StorageCorrupt'>;

interface Failure {
  readonly replica: TenantReplica;
  readonly error: FlotillaError;
  /** Whether the check has found damage. Otherwise it has not got to its end. */
  readonly isDamaged: boolean;
  readonly count: number;
  readonly retryAt: number;
}

/** Hears that a damaged file was replaced, or why not. */
export type MendingListener = (damage: Damage, failure: FlotillaError | undefined) => void;

/** Checks the files that a replica doubts, and replaces each damaged one alone. */
export class Mending {
  /** Damaged files that were replaced. */
  count: number = 0;
  readonly #member: TenantMember;
  readonly #listener: MendingListener;
  readonly #running = new Map<string, Promise<void>>();
  readonly #failures = new Map<string, Failure>();
  #isSweeping = false;

  constructor(member: TenantMember, listener: MendingListener) {
    this.#member = member;
    this.#listener = listener;
  }

  /** The damaged files that could not be replaced. */
  get failures(): (readonly [key: string, error: FlotillaError])[] {
    return [...this.#failures].flatMap(([key, { error, isDamaged }]) => (isDamaged ? [[key, error] as const] : []));
  }

  /** Starts on the doubted files, one after the other. Call it now and then. */
  sweep(): void {
    for (const [key, { replica }] of this.#failures)
      if (!replica.isOpen || !replica.files.isDoubted(key)) this.#failures.delete(key);
    if (this.#isSweeping) return;
    this.#isSweeping = true;
    void this.#mendAll().then(() => (this.#isSweeping = false));
  }

  /** Never rejects: the next sweep tries again. */
  async #mendAll(): Promise<void> {
    const { node, replicas, signal } = this.#member;
    const mendIn = async (group: number): Promise<void> => {
      const replica = await replicas.caughtUp(node, group, signal);
      for (const key of replica.files.doubted) await Promise.allSettled([this.mend(replica, key)]);
    };
    for (const { group, files } of replicas.all())
      if (files.doubted.length > 0) await Promise.allSettled([mendIn(group)]);
  }

  /**
   * Resolves once a replica that has caught up no longer doubts a file. Rejects with StorageCorrupt if no member that
   * answers has a good copy.
   */
  async mend(replica: TenantReplica, key: string): Promise<void> {
    if (!replica.files.isDoubted(key)) return;
    const failure = this.#failures.get(key);
    if (failure?.replica === replica && this.#member.runtime.now() < failure.retryAt) throw failure.error;
    const running = this.#running.get(key) ?? this.#attempt(replica, key).finally(() => this.#running.delete(key));
    this.#running.set(key, running);
    await running;
    if (replica.files.isDoubted(key)) throw notReady('the file of the tenant is being checked');
  }

  async #attempt(replica: TenantReplica, key: string): Promise<void> {
    const { runtime } = this.#member;
    const earlier = this.#failures.get(key);
    let damage: Damage | undefined;
    try {
      damage = await this.check(replica, key, () => turn(runtime));
      if (damage === undefined) return;
      await this.#fetch(replica, key, damage);
      this.count++;
      this.#listener(damage, undefined);
    } catch (thrown) {
      const [error, count] = [toFlotillaError(thrown), (earlier?.count ?? 0) + 1];
      const retryAt = runtime.now() + backoffMs(PAUSES, count);
      this.#failures.set(key, { replica, error, isDamaged: damage !== undefined, count, retryAt });
      if (damage !== undefined && error.code !== earlier?.error.code) this.#listener(damage, error);
      throw error;
    }
  }

  /**
   * Reads a file of a replica that has caught up whole. Resolves to its damage, and the replica then doubts it; or to
   * undefined.
   *
   * @param pace Called between its steps, with the bytes of the last one
   */
  async check(
    replica: TenantReplica,
    key: string,
    pace: (bytes: number) => Promise<void>,
  ): Promise<Damage | undefined> {
    invariant(replica.isCaughtUp, 'only on a replica that has caught up does a wrong checksum mean damage');
    try {
      while (!(await this.#readWhole(replica, key, pace))) this.#member.signal.throwIfAborted();
    } catch (error) {
      if (isFlotillaError(error, 'StorageCorrupt')) return error;
      throw error;
    }
    return undefined;
  }

  /** Resolves to false if the file was replaced meanwhile. */
  async #readWhole(replica: TenantReplica, key: string, pace: (bytes: number) => Promise<void>): Promise<boolean> {
    const { runtime, signal } = this.#member;
    const pause = (): Promise<void> => delay(runtime, UNFINISHED_PAUSE_MS, signal);
    if (replica.directory.hasLeft(key)) return (replica.files.trust(key), true);
    using reading = new FileReading(replica, key);
    let step = reading.step();
    for (; step.kind === 'pieces' && step.record === undefined; step = reading.step())
      await (step.pieces[0] === undefined ? pause() : pace(step.pieces[0].bytes.length));
    while (replica.isOpen && !signal.aborted && replica.large.isUnfinished(key)) await pause();
    const record = replica.directory.get(key);
    if (record !== undefined) {
      const checksums = reading.presentChecksums();
      if (step.kind !== 'pieces' || !replica.isOpen || checksums.sum(record.pages) !== record.sum) return false;
      renewChecksums(replica, key, checksums, record.pages);
    }
    replica.files.trust(key);
    return true;
  }

  async #fetch(replica: TenantReplica, key: string, { details: { path, reason } }: Damage): Promise<void> {
    const { node } = this.#member;
    const peers = peersOf(node) as Peers;
    const { members, learners } = node.groupStatus(replica.group);
    const others = [...members, ...learners].filter((other) => other !== node.nodeId && peers.isReachable(other));
    let passing: FlotillaError | undefined;
    for (const other of others) {
      try {
        return await replaceFile(this.#member, replica, key, { peers, node: other });
      } catch (error) {
        if (!isFlotillaError(error, 'StorageCorrupt')) passing = toFlotillaError(error);
      }
    }
    const advice = 'and no member that answers has a good copy. Start the others, or replace the tenant from a backup';
    throw passing ?? damagedTenant(key, path, `${reason}, ${advice}`);
  }
}

/** The second file of a large tenant may be the one that is damaged. */
function renewChecksums(replica: TenantReplica, key: string, checksums: PageChecksums, pages: number): void {
  if (pages <= SMALL_PAGES_MAX) return;
  const { files } = replica;
  const [paths, right] = [files.pathsOf(key), checksums.bytes(pages)];
  using file = files.disk.open(paths.checksums);
  if (equals(readPages(file, 1, new Uint8Array(right.length)), right)) return;
  writeChecksums(files.disk, paths, checksums, pages);
  files.rewritten(key);
}
