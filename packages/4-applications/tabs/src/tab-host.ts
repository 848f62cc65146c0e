import type { ClusterNode } from '@flotilla/cluster';
import { decodeError, encodeError, type FlotillaError, shutdown, toFlotillaError } from '@flotilla/errors/internal';
import type { AnyMachine } from '@flotilla/machine';
import { onAbort } from '@flotilla/runtime';
import { systemRuntime } from '@flotilla/runtime/system';
import { browserStorageError, lockName } from '@flotilla/storage-browser/internal';
import { type CodeRank, rankOf } from './code-rank.js';
import { whilePageRuns } from './page-lifecycle.js';
import { openReadOnlyCopy } from './read-only-copy.js';
import { type SharedLock, shareLocks } from './shared-locks.js';
import { StoredData } from './stored-data.js';
import { TabActivity } from './tab-activity.js';
import { REPLICAS, type TabNetwork } from './tab-channels.js';
import { TabConnection } from './tab-connection.js';
import { runReplica } from './tab-replica.js';

/** What a tab tells all others: that it has work, or that one of its replicas has failed. */
type Notice =
  | { readonly kind: 'busy' }
  | { readonly kind: 'failed'; readonly replica: number; readonly error: Uint8Array };

/**
 * All that a page runs for one name: its share of the replicas, and a client. The members that `replicate` returns
 * share it, and the replicas run the machine of the latest one, so a hot reload takes effect.
 */
export class TabHost {
  readonly activity: TabActivity = new TabActivity(systemRuntime, () => this.#tell({ kind: 'busy' }));
  readonly connection: TabConnection;
  /** The replicas that run here at the moment. */
  readonly nodes: Set<ClusterNode> = new Set();
  readonly #name: string;
  readonly #data: StoredData;
  readonly #network: TabNetwork;
  readonly #closed = new AbortController();
  /** The machine of each member, by the signal of its stop, in the order in which they came. */
  readonly #members = new Map<AbortSignal, AnyMachine>();
  #machine: AnyMachine;
  #machineReplaced = new AbortController();
  #notices: BroadcastChannel | undefined;

  constructor(name: string, machine: AnyMachine) {
    const { activity, closed } = this;
    const { runtime } = activity;
    this.#name = name;
    this.#machine = machine;
    this.#data = new StoredData(name);
    this.#network = { channel: `flotilla/${name}/ports`, runtime };
    whilePageRuns((running) => this.#listen(running), closed);
    for (const event of ['visibilitychange', 'focus'])
      addEventListener(event, () => activity.wakeAll(), { signal: closed });
    this.#host(machine);
    this.connection = new TabConnection({
      network: this.#network,
      activity,
      openCopy: (until) => openReadOnlyCopy(this.#data, this.#machine, runtime, until),
      closed,
    });
  }

  /** Aborts when the last member has stopped, or the data is deleted. */
  get closed(): AbortSignal {
    return this.#closed.signal;
  }

  addMember(machine: AnyMachine, stopped: AbortSignal): void {
    this.#members.set(stopped, machine);
    this.#hostLatest();
    onAbort(stopped, () => {
      this.#members.delete(stopped);
      this.#hostLatest();
    });
  }

  dataDeleted(): void {
    this.#close(
      shutdown(`the stored data of ${JSON.stringify(this.#name)} was deleted; call replicate to start again`),
    );
  }

  #close(reason: FlotillaError): void {
    // Nodes need their timers to stop.
    this.activity.wakeAll();
    this.#closed.abort(reason);
  }

  #hostLatest(): void {
    const latest = [...this.#members.values()].at(-1);
    if (latest === undefined) this.#close(shutdown('this member has stopped'));
    else if (latest !== this.#machine && !this.closed.aborted) {
      this.#host(latest);
      this.connection.codeChanged();
    }
  }

  #host(machine: AnyMachine): void {
    this.#machine = machine;
    this.#machineReplaced.abort();
    this.#machineReplaced = new AbortController();
    const code = rankOf(machine, systemRuntime.wallClock());
    whilePageRuns(
      (running) =>
        void this.#shareReplicas(code, running).catch((error: unknown) => this.#close(toFlotillaError(error))),
      AbortSignal.any([this.closed, this.#machineReplaced.signal]),
    );
  }

  async #shareReplicas(code: CodeRank, running: AbortSignal): Promise<void> {
    this.activity.wakeAll();
    await this.#data.watch(() => this.dataDeleted(), running);
    if (running.aborted) return;
    const channel = `flotilla/${this.#name}/locks`;
    const locks = REPLICAS.map((replica) => this.#lockOf(replica));
    shareLocks({ channel, locks, code, runtime: this.activity.runtime }, running);
    // No earlier, or the client could reach replicas that are being destroyed.
    this.connection.start();
  }

  #lockOf(replica: number): SharedLock {
    const database = this.#data.databaseOf(replica);
    const report = (error: unknown): void => console.error('flotilla: replica %s:', database, error);
    const onDeleted = (): void => {
      if (this.closed.aborted) return;
      this.dataDeleted();
      // The other replicas would go on serving the data, and copy it back.
      this.#data.stopAllTabs().catch(report);
    };
    return {
      name: lockName(database),
      use: (lost) => {
        this.activity.wakeAll();
        // A tab that loses a lock may have stood at a breakpoint, where it gets no notices.
        onAbort(lost, () => this.activity.wakeAll());
        return runReplica(
          {
            machine: this.#machine,
            network: this.#network,
            replica,
            database,
            nodes: this.nodes,
            activity: this.activity,
            client: () => this.connection.service.client(),
            onDeleted,
          },
          lost,
        );
      },
      onFailure: (cause) => {
        if (!this.connection.hasFailed) report(cause);
        const error = toFlotillaError(browserStorageError('open', database, cause));
        this.activity.wakeAll();
        this.#tell({ kind: 'failed', replica, error: encodeError(error) });
        this.connection.replicaFailed(replica, error);
      },
    };
  }

  #listen(running: AbortSignal): void {
    this.#notices = new BroadcastChannel(`flotilla/${this.#name}/notices`);
    this.#notices.onmessage = ({ data }: MessageEvent<Notice>) => {
      if (data.kind === 'busy') this.activity.stayAwake();
      if (data.kind === 'failed') this.connection.replicaFailed(data.replica, decodeError(data.error));
    };
    onAbort(running, () => {
      this.#notices?.close();
      this.#notices = undefined;
    });
  }

  #tell(notice: Notice): void {
    this.#notices?.postMessage(notice);
  }
}
