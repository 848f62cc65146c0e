import { type ClusterNode, peersOf } from '@flotilla/cluster/internal';
import { notReady } from '@flotilla/errors/internal';
import type { KvGroups, KvStore } from '@flotilla/kv';
import type {
  CallHandler,
  CallRequest,
  LoggedCall,
  MachinesReport,
  QueryRequest,
  RewriteBudget,
} from '@flotilla/kv/internal/endpoint';
import { FeatureLevel } from '@flotilla/protocol/internal';
import type { Runtime } from '@flotilla/runtime';
import type { DatabaseHandler } from './databases/tenant-route.js';
import { addressOf } from './instance/instance-address.js';
import { Level3Handler } from './legacy/level-3-handler.js';
import { decodeAnyBatch } from './legacy/member-batch.js';
import type { MachinesByName } from './named-machines.js';
import { applyChange, MachineHandler, TICK_MS, type TimerOptions } from './replica/machine-handler.js';

/** Gives each call and query of a node to the handler for the kind of its machine: typed machine or database. */
export class CallDispatcher implements CallHandler {
  /** Undefined until the node belongs to a cluster. */
  typed: MachineHandler | undefined;
  /** Set once the member keeps files. */
  databases: DatabaseHandler | undefined;
  /** Takes the calls of typed machines only while the cluster has members of release 0.3. */
  readonly level3: Level3Handler;
  readonly #machines: MachinesByName;
  readonly #groups: KvGroups;
  readonly #options: TimerOptions;

  constructor(machines: MachinesByName, groups: KvGroups, options: TimerOptions) {
    this.#machines = machines;
    this.#groups = groups;
    this.#options = options;
    this.level3 = new Level3Handler(machines, groups, options);
  }

  call(request: CallRequest): void {
    const [instance, batch] = [addressOf(request.operation.key), decodeAnyBatch(request.operation.body)];
    if (this.databases?.ownsCall(request, instance, batch) === true)
      return this.databases.call(request, instance, batch);
    this.databases?.checkLevelForKeys();
    const typed = this.#startedTyped();
    if (this.level3.isInUse) this.level3.call(request, instance, batch);
    else typed.call(request, instance, batch);
  }

  query(request: QueryRequest): void {
    const [instance, batch] = [addressOf(request.operation.key), decodeAnyBatch(request.operation.body)];
    if (this.databases?.ownsQuery(request, instance, batch) === true) this.databases.query(request, instance, batch);
    else this.#startedTyped().query(request, instance, batch);
  }

  /** The entries of tenants do not come here: their own state machine applies them. */
  apply(store: KvStore, logged: LoggedCall): Uint8Array {
    const { call } = logged;
    this.typed?.followed.polls.changing(call.key);
    return call.effect === undefined ? this.level3.apply(store, logged) : applyChange(store, call, this.typed?.members);
  }

  start(node: ClusterNode, runtime: Runtime): () => void {
    const tick = (): void => {
      timer = runtime.setTimer(TICK_MS, tick);
      this.#tick(node, runtime);
    };
    let timer = runtime.setTimer(0, tick);
    const unwatch = node.watchLifecycle(() => this.#tick(node, runtime));
    // Timers and effects wait for this level. A tick runs user code, so it must not come while entries are applied.
    const unwatchLevel = node.watchMetadata(() => {
      if (!node.mayUse(FeatureLevel.machineChanges)) return;
      unwatchLevel();
      timer.cancel();
      timer = runtime.setTimer(0, tick);
    });
    return () => {
      timer.cancel();
      unwatch();
      unwatchLevel();
      this.level3.stop();
      this.typed?.stop();
    };
  }

  report(): MachinesReport | undefined {
    const report = this.typed?.report();
    return report && (this.databases?.addToReport(report) ?? report);
  }

  isFollowed(): boolean {
    return this.databases?.isFollowed() === true || this.typed?.followed.polls.isInUse === true;
  }

  awaitsLevel(): boolean {
    return (
      this.typed?.awaitsLevel() ??
      [...this.#machines.values()].some(({ indexes = {} }) => Object.keys(indexes).length > 0)
    );
  }

  async dropOverwritten(group: number, budget: RewriteBudget, signal: AbortSignal): Promise<string | undefined> {
    return await this.typed?.dropOverwritten(group, budget, signal);
  }

  get keepFiles(): CallHandler['keepFiles'] {
    return this.databases?.keepFiles.bind(this.databases);
  }

  #tick(node: ClusterNode, runtime: Runtime): void {
    const peers = peersOf(node);
    if (peers === undefined) return;
    if (this.typed === undefined) {
      const [groups, machines] = [this.#groups, this.#machines];
      const member = { node, peers, runtime, groups, machines, tenants: () => this.databases };
      this.typed = new MachineHandler(member, this.level3.earlierLevel(node), this.#options);
      this.level3.start(member, this.typed);
    }
    this.typed.tick();
    this.level3.tick();
  }

  /** @throws {FlotillaError} NotReady */
  #startedTyped(): MachineHandler {
    if (this.typed === undefined) throw notReady('this member is starting');
    this.level3.checkUpgraded();
    return this.typed;
  }
}
