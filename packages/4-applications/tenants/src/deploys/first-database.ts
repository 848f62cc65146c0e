// A member that keeps no files would stop at the first entry of a tenant. So the calls of a database wait until group 0
// has noted that all replicas keep files. Until then, a deploy can be taken back without a trace in the cluster.
import { nothing } from '@flotilla/bytes/internal';
import {
  hasDatabases,
  type MemberServices,
  peersOf,
  recordDatabases,
  replicaHoldersOf,
  RequestId,
  type RequestKind,
  servicesOf,
} from '@flotilla/cluster/internal';
import { notReady, toFlotillaError } from '@flotilla/errors/internal';
import type { TenantMember } from '../tenant-member.js';

/** Only a member that keeps files knows it. It answers once its folder says so. */
const KEEP_FILES: RequestKind<undefined, undefined> = {
  id: RequestId.KeepFiles,
  name: 'ask whether a member keeps files',
  question: nothing,
  answer: nothing,
};
const ASK_MS = 1_000;

/** How a member came to keep files. */
export interface FileKeeping {
  /** Whether its program has a database. */
  readonly hasCode: boolean;
  /** Resolves once any program may open the member's folder, and keeps files then. Idempotent. */
  readonly markFolder: () => Promise<void>;
}

/** Brings a cluster to the point at which it can have tenants. */
export class FirstDatabase {
  readonly #member: TenantMember;
  readonly #keeping: FileKeeping;
  #obstacle = 'the members have not said yet whether they keep files';
  #isAsking = false;

  constructor(member: TenantMember, keeping: FileKeeping) {
    this.#member = member;
    this.#keeping = keeping;
    (servicesOf(member.node) as MemberServices).serveRequests(KEEP_FILES, async () => {
      await keeping.markFolder();
      return undefined;
    });
  }

  /** Why the cluster can have no tenants yet; undefined if it can. */
  get obstacle(): string | undefined {
    return hasDatabases(this.#member.node) || this.#hasFiles ? undefined : this.#obstacle;
  }

  /** @throws {FlotillaError} NotReady */
  check(): void {
    const { obstacle } = this;
    if (obstacle !== undefined) throw notReady(obstacle);
  }

  /** A tenant shows that all members keep files, also where group 0 has not recorded it, as after a restore. */
  get #hasFiles(): boolean {
    return this.#member.replicas.all().some(({ directory }) => !directory.isEmpty);
  }

  /** Call it periodically. Never rejects. */
  async advance(): Promise<void> {
    const [{ node }, { hasCode, markFolder }] = [this.#member, this.#keeping];
    if (hasDatabases(node)) return await markFolder().catch(() => undefined);
    if (this.#isAsking || !(hasCode || this.#hasFiles)) return;
    this.#isAsking = true;
    try {
      await this.#record();
    } catch (error) {
      this.#obstacle = toFlotillaError(error).message;
    }
    this.#isAsking = false;
  }

  async #record(): Promise<void> {
    const { node, signal } = this.#member;
    const [holders, peers] = [replicaHoldersOf(node), peersOf(node)];
    const ask = async (member: number): Promise<unknown> =>
      member === node.nodeId
        ? this.#keeping.markFolder()
        : peers?.call(member, KEEP_FILES, undefined, { timeoutMs: ASK_MS });
    const answers = this.#hasFiles ? [] : await Promise.allSettled(holders.map(ask));
    const missing = holders.filter((_, at) => answers[at]?.status === 'rejected');
    if (missing.length === 0) return await recordDatabases(node, holders, { signal });
    this.#obstacle = `the first database of a cluster waits until all members with replicas run it. Members that lack it, or are down: ${missing.join(', ')}`;
  }
}
