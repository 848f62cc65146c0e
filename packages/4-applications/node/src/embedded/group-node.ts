import {
  type CallOptions,
  type CommandCallOptions,
  damageEvent,
  ONLY_GROUP,
  RaftNode,
  type RaftNodeOptions,
  type Readiness,
  type ReadinessCheck,
  type Submitted,
  type WaitOptions,
} from '@flotilla/cluster/internal';
import type { FlotillaError } from '@flotilla/errors';
import { delay } from '@flotilla/runtime';
import { microtask } from '@flotilla/runtime/internal';
import type { CertificateReloader } from '../certificates/certificate-reloader.js';
import { closeInOrder } from '../close-in-order.js';
import type { MemberNotes } from '../lifecycle/member-notes.js';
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
  readonly notes: MemberNotes | undefined;
  /** Why the node takes no part now; undefined while it does. */
  readonly failure: () => FlotillaError | undefined;
  /** The replica had stopped, and runs again. */
  readonly reopened: () => void;
  /** Closes all that is around the node. */
  readonly close: () => Promise<void>;
}

/** How long a leader that has handed over waits to hear what became of its last entries, in ms. */
const LAST_ENTRIES_MS = 1_000;
const CATCH_UP_RETRY_MS = 100;

/** A `RaftNode` with the life cycle of a server. */
export class GroupNode extends RaftNode implements GroupServer {
  readonly #parts: GroupNodeParts;
  /** The addresses of the members, which the node keeps up to date. */
  #members: ReadonlyMap<number, string> = new Map();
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
    this.#members = this.runningParts().setup.members;
    const { logger } = this.#parts.lifecycle;
    this.runningParts().groups.observe({
      groupReopened: (group, source) => this.#reopened(group, source),
      damageFound: (damage, failure) => {
        const { name, ...fields } = damageEvent(damage, failure);
        logger.warn(name, fields);
      },
      // Outside of the loop's turn, after which the list of members has the change.
      confChangeApplied: () => microtask(() => this.#noteMembers()),
      filesSetAside: (group, path) => logger.warn('group.files_kept', { group, path }),
      commandsSlowed: (group) => logger.warn('snapshot.commands_slowed', { group }),
    });
    this.#noteMembers();
    void this.#catchUp();
  }

  #noteMembers(): void {
    if (this.#parts.notes === undefined) return;
    const others = new Map(this.#members);
    const own = others.get(this.id);
    others.delete(this.id);
    this.#parts.notes.update(own, [...others.values()]);
  }

  #reopened(group: number, source: 'own' | 'peer'): void {
    this.#parts.lifecycle.logger.info(source === 'own' ? 'group.reopened' : 'group.rebuilt', { group });
    this.#parts.reopened();
    this.#hasCaughtUp = false;
    void this.#catchUp();
  }

  override call(command: Uint8Array, options?: CommandCallOptions): Promise<Uint8Array> {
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

  readiness(): Readiness {
    const { lifecycle, folder, reloader } = this.#parts;
    return lifecycle.readiness(() =>
      [this.#groupCheck(), folder?.check(), reloader?.readiness()].filter((check) => check !== undefined),
    );
  }

  #groupCheck(): ReadinessCheck {
    // A program shows this to anybody, and the message may quote its data.
    const problem = (this.#parts.failure() ?? this.#diskFull)?.code;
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
