import { type ClusterNode, gateRefusal, peersOf } from '@flotilla/cluster/internal';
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
import type { Runtime } from '@flotilla/runtime';
import type { DatabaseHandler } from './databases/tenant-route.js';
import type { ProgramDeploys } from './deploys/program-deploys.js';
import { addressOf } from './instance/instance-address.js';
import { Level3Replay } from './migrations/level-3-replay.js';
import { decodeAnyBatch } from './migrations/member-batch.js';
import type { MachinesByName } from './named-machines.js';
import { applyChange, MachineHandler, TICK_MS, type TimerOptions } from './replica/machine-handler.js';
import type { MemberNode } from './replica/member-node.js';

/** Gives each call and query of a node to the handler for the kind of its machine: typed machine or database. */
export class CallDispatcher implements CallHandler {
  /** Undefined until the node belongs to a cluster. */
  typed: MachineHandler | undefined;
  /** Set once the member keeps files. */
  databases: DatabaseHandler | undefined;
  /** Set if the member takes part in deploys. See `deploysOf`. */
  deploys: ProgramDeploys | undefined;
  readonly level3: Level3Replay;
  readonly machines: MachinesByName;
  readonly #groups: KvGroups;
  readonly #options: TimerOptions;
  #member: MemberNode | undefined;

  constructor(machines: MachinesByName, groups: KvGroups, options: TimerOptions) {
    this.machines = machines;
    this.#groups = groups;
    this.#options = options;
    this.level3 = new Level3Replay(machines, groups, options);
  }

  call(request: CallRequest): void {
    const [instance, batch] = [addressOf(request.operation.key), decodeAnyBatch(request.operation.body)];
    if (this.databases?.ownsCall(request, instance, batch) === true)
      return this.databases.call(request, instance, batch);
    this.#startedTyped().call(request, instance, batch);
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
    this.deploys?.start(node, runtime);
    const tick = (): void => {
      timer = runtime.setTimer(TICK_MS, tick);
      this.#tick(node, runtime);
    };
    let timer = runtime.setTimer(0, tick);
    const unwatch = node.watchLifecycle(() => this.#tick(node, runtime));
    this.level3.noteLevel(node);
    // Timers and effects wait for the gate. A tick runs user code, so it must not come while entries are applied.
    const unwatchLevel = node.watchMetadata(() => {
      this.level3.noteLevel(node);
      if (gateRefusal(node) !== undefined) return;
      unwatchLevel();
      timer.cancel();
      timer = runtime.setTimer(0, tick);
    });
    return () => {
      timer.cancel();
      unwatch();
      unwatchLevel();
      this.typed?.stop();
      this.deploys?.started?.stop();
    };
  }

  report(): MachinesReport | undefined {
    const report = this.typed && { ...this.typed.report(), ...this.deploys?.report() };
    return report && (this.databases?.addToReport(report) ?? report);
  }

  isFollowed(): boolean {
    return this.databases?.isFollowed() === true || this.typed?.followed.polls.isInUse === true;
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
    const [groups, machines] = [this.#groups, this.machines];
    this.#member ??= {
      node,
      peers,
      runtime,
      groups,
      machines,
      tenants: () => this.databases,
      deploys: () => this.deploys?.started,
    };
    // Other members may pass the gate first, and ask this one about its code.
    this.typed ??= new MachineHandler(this.#member, this.level3.formerInstances(node), this.#options);
    if (gateRefusal(node) !== undefined) return;
    this.deploys?.started?.tick();
    this.typed.tick();
    this.level3.tick(this.#member, this.typed);
  }

  /** @throws {FlotillaError} NotReady */
  #startedTyped(): MachineHandler {
    if (this.typed === undefined || this.#member === undefined) throw notReady('this member is starting');
    this.level3.checkUpgraded(this.#member);
    return this.typed;
  }
}
