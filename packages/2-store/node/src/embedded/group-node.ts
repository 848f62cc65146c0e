import {
  type CallOptions,
  damageEvent,
  type HealingGuide,
  type NodeSetup,
  ONLY_GROUP,
  type PeerRequests,
  RaftNode,
  type RaftNodeOptions,
  type Readiness,
  type ReadinessCheck,
  type Submitted,
  type WaitOptions,
} from '@flotilla/cluster/internal';
import type { FlotillaError } from '@flotilla/errors';
import { delay, type Runtime } from '@flotilla/runtime';
import type { CertificateReloader } from '../certificates/certificate-reloader.js';
import { closeInOrder } from '../close-in-order.js';
import { inOwnContext } from '../lifecycle/own-context.js';
import type { ServerLifecycle } from '../lifecycle/server-lifecycle.js';
import type { EmbeddedServer } from './embedded-server.js';
import type { FolderWatch } from '../server/folder-watch.js';

/** A member of a single group. Its `stop` lets running calls finish, and hands over leadership. */
export interface GroupServer extends RaftNode, Pick<EmbeddedServer, 'readiness' | 'reloadCertificates'> {}

/** The server around a `GroupNode`. */
interface GroupNodeParts {
  readonly lifecycle: ServerLifecycle;
  readonly folder: FolderWatch | undefined;
  readonly reloader: CertificateReloader | undefined;
  /** Why the node takes no part now; undefined while it does. */
  readonly failure: () => FlotillaError | undefined;
  /** The replica had stopped, and runs again. */
  readonly reopened: () => void;
  /** Tells the program of a failure. */
  readonly report: (error: FlotillaError) => void;
  readonly guide: HealingGuide | undefined;
  /** Closes all that is around the node. */
  readonly close: () => Promise<void>;
}

/** How long a leader that has handed over waits to hear what became of its last entries, in ms. */
const LAST_ENTRIES_MS = 1_000;
const CATCH_UP_RETRY_MS = 100;

/** A `RaftNode` with the life cycle of a server. */
export class GroupNode extends RaftNode implements GroupServer {
  readonly #parts: GroupNodeParts;
  #hasStarted = false;
  #hasCaughtUp = false;
  #diskFull: FlotillaError | undefined;

  constructor(options: RaftNodeOptions, parts: GroupNodeParts) {
    super(options);
    this.#parts = parts;
  }

  override async start(): Promise<void> {
    await super.start();
    this.#hasStarted = true;
    const { logger } = this.#parts.lifecycle;
    this.runningParts().groups.observe({
      groupReopened: (group, source) => this.#reopened(group, source),
      damageFound: (damage, failure) => {
        const { name, ...fields } = damageEvent(damage, failure);
        logger.warn(name, fields);
      },
      filesSetAside: (group, path) => logger.warn('group.files_kept', { group, path }),
      commandsSlowed: (group) => logger.warn('snapshot.commands_slowed', { group }),
    });
    void this.#catchUp();
  }

  #reopened(group: number, source: 'own' | 'peer'): void {
    this.#parts.lifecycle.logger.info(source === 'own' ? 'group.reopened' : 'group.rebuilt', { group });
    this.#parts.reopened();
    this.#hasCaughtUp = false;
    void this.#catchUp();
  }

  override call(command: Uint8Array, options?: CallOptions): Promise<Uint8Array> {
    return this.#run(() => super.call(command, options));
  }

  override propose(command: Uint8Array, options?: CallOptions): Promise<Submitted> {
    return this.#run(() => super.propose(command, options));
  }

  override submit(command: Uint8Array, options?: WaitOptions): Promise<Submitted> {
    return this.#run(() => super.submit(command, options));
  }

  override read(options?: CallOptions): Promise<number> {
    return this.#run(() => super.read(options));
  }

  #run<T>(call: () => Promise<T>): Promise<T> {
    return this.#parts.lifecycle.calls.run(() => inOwnContext(call));
  }

  /** Runs work of an adapter that consists of several calls. A stop refuses it, or waits for all of it. */
  asOneCall<T>(work: () => Promise<T>): Promise<T> {
    return this.#parts.lifecycle.calls.run(() => this.admitCallsOf(work));
  }

  /** Runs work of an adapter that calls of the program wait for. Its own calls pass also during a stop. */
  admitCallsOf<T>(work: () => T): T {
    return this.#parts.lifecycle.calls.admitCallsOf(work);
  }

  /** Resolves when a checkpoint has all that is applied now. */
  async checkpoint(): Promise<void> {
    const { appliedIndex } = this.status();
    // The first call may only join a checkpoint that began earlier.
    for (let index = -1; index < appliedIndex;) ({ index } = await this.runningParts().loop.snapshotNow(ONLY_GROUP));
  }

  /** Starts a checkpoint, unless one is under way. It may be called during `apply`. */
  requestCheckpoint(): void {
    const take = (): Promise<unknown> => this.runningParts().loop.snapshotNow(ONLY_GROUP);
    // It fails if the node stops, or with an error of the disk, which the replica reports itself.
    Promise.resolve()
      .then(take)
      .catch(() => undefined);
  }

  /** Why the replica has stopped; undefined while it runs. */
  get refusal(): FlotillaError | undefined {
    return this.runningParts().groups.set.get(ONLY_GROUP)?.refusal();
  }

  /**
   * Stops the replica, because its state machine has failed outside of `apply`. It is reopened as after any failure.
   */
  fail(error: Error): void {
    this.runningParts().groups.set.get(ONLY_GROUP)?.fail(error, 'using its state');
  }

  /** The cluster level that a member understands; undefined without a connection to it. */
  understoodLevelOf(member: number): number | undefined {
    return this.runningParts().links.understoodLevelOf(member);
  }

  /** Stands for the present connection to a member; undefined without one. */
  connectionTo(member: number): object | undefined {
    return this.runningParts().links.helloOf(member);
  }

  /** For the requests that the adapters of two members exchange. */
  get requests(): Pick<PeerRequests, 'handle' | 'call'> {
    return this.runningParts().requests;
  }

  protected override async openFolder(runtime: Runtime, stopping: AbortSignal): Promise<NodeSetup> {
    return { ...(await super.openFolder(runtime, stopping)), guide: this.#parts.guide };
  }

  /** Tells the program of a failure that leaves the replica running. */
  report(error: FlotillaError): void {
    this.#parts.report(error);
  }

  readiness(): Readiness {
    const { lifecycle, folder, reloader } = this.#parts;
    return lifecycle.readiness(() =>
      [this.#groupCheck(), folder?.check(), reloader?.readiness()].filter((check) => check !== undefined),
    );
  }

  #groupCheck(): ReadinessCheck {
    const problem = (this.#parts.failure() ?? this.#diskFull)?.message;
    if (problem !== undefined) return { name: 'groups', ok: false, detail: problem };
    const { leader } = this.status();
    if (leader === undefined) return { name: 'groups', ok: false, detail: 'no leader is known' };
    const detail = this.#hasCaughtUp ? `member ${leader} leads` : `catching up with member ${leader}`;
    return { name: 'groups', ok: this.#hasCaughtUp, detail };
  }

  /** A replica that has served one linearizable read has all that was acknowledged before its start. */
  async #catchUp(): Promise<void> {
    const { runtime, stopping } = this.runningParts();
    while (!stopping.aborted && this.#parts.failure() === undefined) {
      const [read] = await Promise.allSettled([super.read()]);
      this.#hasCaughtUp = read.status === 'fulfilled';
      if (this.#hasCaughtUp) return;
      await Promise.allSettled([delay(runtime, CATCH_UP_RETRY_MS, stopping)]);
    }
  }

  async reloadCertificates(): Promise<void> {
    await this.#parts.reloader?.reload();
  }

  protected override roomChanged(error: FlotillaError | undefined): void {
    const { logger } = this.#parts.lifecycle;
    this.#diskFull = error;
    if (error === undefined) logger.info('storage.room');
    else logger.warn('storage.full', { error: error.message });
  }

  override stop(): Promise<void> {
    // A start that fails stops the node, and may be repeated with another one.
    if (!this.#hasStarted) return super.stop();
    let hasHandedOver = false;
    return this.#parts.lifecycle.stop({
      canServe: () => this.#parts.failure() === undefined && (this.#hasCaughtUp || this.status().leader !== undefined),
      handOver: async () => {
        if (this.status().role !== 'leader') return { handedOver: [], kept: [] };
        hasHandedOver = await this.#handOver();
        return hasHandedOver ? { handedOver: [ONLY_GROUP], kept: [] } : { handedOver: [], kept: [ONLY_GROUP] };
      },
      // Proposals that other members have forwarded are answered when this replica applies them.
      answerOthers: async (signal) =>
        hasHandedOver && Promise.allSettled([super.read({ signal, timeoutMs: LAST_ENTRIES_MS })]),
      close: () => closeInOrder(() => super.stop(), this.#parts.close),
    });
  }

  /**
   * Asks the connected voter with the longest log to lead (thesis 3.10). If that fails, the others hold an election.
   */
  async #handOver(): Promise<boolean> {
    const { groups } = this.runningParts();
    const matchOf = (id: number): number => groups.matchIndex(ONLY_GROUP, id) ?? 0;
    const [successor] = this.members()
      .filter(({ id, voter, connected }) => voter && connected && id !== this.id)
      .sort((a, b) => matchOf(b.id) - matchOf(a.id));
    if (successor === undefined || this.#parts.failure() !== undefined) return false;
    const [transfer] = await Promise.allSettled([this.transferLeadership(successor.id)]);
    return transfer.status === 'fulfilled';
  }
}
