import type { ClusterNode } from '@flotilla/cluster';
import { peersOf, raiseLevelNow } from '@flotilla/cluster/internal';
import { incompatibleVersion, notReady } from '@flotilla/errors/internal';
import type { KvGroups, KvStore } from '@flotilla/kv';
import type {
  CallHandler,
  CallRequest,
  LoggedCall,
  MachinesReport,
  QueryRequest,
  RewriteBudget,
} from '@flotilla/kv/internal/endpoint';
import { type Batch, type Call, DEFAULT_MACHINE, FeatureLevel, groupOfKeyspace } from '@flotilla/protocol/internal';
import { delay, type Runtime } from '@flotilla/runtime';
import type { TenantRoute } from '../databases/tenant-route.js';
import { addressOf, storedKeyOf } from '../instance/instance-address.js';
import { KEEP_DEFAULT_MACHINE, type MachinesByName } from '../named-machines.js';
import { IN_ANY_CONTEXT } from '../replica/job-queues.js';
import {
  applyChange,
  type EarlierLevel,
  MachineHandler,
  type MemberNode,
  needsLevel,
  type TimerOptions,
} from '../replica/machine-handler.js';
import { decodeLegacyHead } from './formats.js';
import { InstanceCalls } from './instance-calls.js';
import { callForLog } from './logged-calls.js';
import { shapedCopyOf } from './machine-runner.js';
import { decodeAnyBatch, needsLevel4 } from './member-batch.js';
import { StateChecks } from './state-checks.js';
import { Upgrade } from './upgrade.js';

const TICK_MS = 250;
/**
 * How long calls, or a stop, wait for old calls to be saved as state (ms). That goes on in the background afterwards.
 */
const UPGRADE_WAIT_MS = 3_000;

/** The parts that exist once the node belongs to a cluster. */
interface Running extends MemberNode {
  readonly handler: MachineHandler;
  readonly checks: StateChecks;
}

/**
 * Stands before the `MachineHandler` of a node. It serves cluster level 3 and the upgrade from there, and passes on the
 * rest.
 */
export class Level3Handler implements CallHandler {
  /** Set once the member keeps files. */
  tenants: TenantRoute | undefined;
  readonly #machines: MachinesByName;
  readonly #options: TimerOptions;
  readonly #groups: KvGroups;
  readonly #loggedCalls: InstanceCalls | undefined;
  readonly #upgrade: Upgrade;
  #running: Running | undefined;
  /** Set when the first call has to wait for the upgrade. */
  #upgradeWaitEnds = Infinity;

  constructor(machines: MachinesByName, groups: KvGroups, options: TimerOptions) {
    const unnamed = machines.get(DEFAULT_MACHINE);
    this.#machines = machines;
    this.#options = options;
    this.#groups = groups;
    this.#loggedCalls = unnamed && new InstanceCalls(unnamed);
    this.#upgrade = new Upgrade(groups);
  }

  isFollowed(): boolean {
    return this.next?.followed.polls.isInUse === true;
  }

  async dropOverwritten(group: number, budget: RewriteBudget, signal: AbortSignal): Promise<string | undefined> {
    return await this.next?.dropOverwritten(group, budget, signal);
  }

  awaitsLevel(): boolean {
    return (
      this.next?.awaitsLevel() ??
      [...this.#machines.values()].some(({ indexes = {} }) => Object.keys(indexes).length > 0)
    );
  }

  /** Undefined until the node belongs to a cluster. */
  get next(): MachineHandler | undefined {
    return this.#running?.handler;
  }

  start(node: ClusterNode, runtime: Runtime): () => void {
    const tick = (): void => {
      timer = runtime.setTimer(TICK_MS, tick);
      this.#tick(node, runtime);
    };
    let timer = runtime.setTimer(0, tick);
    const unwatch = node.watchLifecycle(() => this.#tick(node, runtime));
    return () => {
      timer.cancel();
      unwatch();
      this.#running?.checks.stop();
      this.next?.stop();
    };
  }

  #tick(node: ClusterNode, runtime: Runtime): void {
    const peers = peersOf(node);
    if (peers === undefined) return;
    this.#running ??= this.#partsOf({
      node,
      peers,
      runtime,
      groups: this.#groups,
      machines: this.#machines,
      tenants: () => this.tenants,
    });
    const { handler, checks } = this.#running;
    handler.tick();
    if (node.mayUse(FeatureLevel.machineChanges)) {
      this.#upgrade.tick(node, (group, store, address) => handler.proposer.save(group, store, address));
    } else {
      if (node.mayUse(FeatureLevel.machineCalls)) this.#upgrade.noteLogs(node);
      // A new or restored cluster would otherwise wait for its absent seeds, and take no call meanwhile.
      raiseLevelNow(node, isHeldBack(this.#running) ? FeatureLevel.machineCalls : FeatureLevel.machineChanges);
    }
    checks.tick();
  }

  #partsOf(member: MemberNode): Running {
    const earlier: EarlierLevel = {
      stateOf: (store, key) => shapedCopyOf(this.#legacyCalls().stateOf(store, key)),
      surveyed: (group, key, { legacy }) => {
        if (legacy !== undefined && decodeLegacyHead(legacy).calls > 0) this.#upgrade.noteStoredCalls(group, key);
      },
      memberStarted: () => checks.checkAll(),
      checkMayLog: (group) => this.#upgrade.checkSnapshot(member.node, group),
    };
    const handler = new MachineHandler(member, earlier, this.#options);
    const checks: StateChecks = new StateChecks({
      ...member,
      recipients: () => handler.members.withDefaultMachine(),
      hasRunCalls: (group) => this.#upgrade.hasRunCalls(group),
    });
    return { ...member, handler, checks };
  }

  /** Level 3 has only the default machine. Without it, a replica stops rather than skip a call of its log. */
  #legacyCalls(): InstanceCalls {
    if (this.#loggedCalls !== undefined) return this.#loggedCalls;
    throw incompatibleVersion('only named machines', 'a machine without a name', KEEP_DEFAULT_MACHINE);
  }

  call(request: CallRequest): void {
    const running = this.#started();
    const batch = decodeAnyBatch(request.operation.body);
    if (running.node.mayUse(FeatureLevel.machineChanges)) running.handler.call(request, batch);
    else logCall(running, request, batch);
  }

  query(request: QueryRequest): void {
    this.#started().handler.query(request, decodeAnyBatch(request.operation.body));
  }

  report(): MachinesReport | undefined {
    return this.next?.report();
  }

  apply(store: KvStore, { group, keyspace, call, index }: LoggedCall): Uint8Array {
    this.next?.followed.polls.changing(call.key);
    if (call.effect !== undefined) return applyChange(store, call, this.next?.members);
    if (groupOfKeyspace(keyspace) !== undefined) {
      // Only a leader can log a call outside keyspace 0. It asks for a check of the state.
      this.#running?.checks.applied(group, index, store);
      return new Uint8Array(0);
    }
    try {
      const { inOwnContext = IN_ANY_CONTEXT } = this.#options;
      return inOwnContext(() => this.#legacyCalls().command(store, call));
    } finally {
      this.#upgrade.noteLoggedCall(group, index, store, storedKeyOf(call.key));
    }
  }

  /** A short program may end right after its first call, and be edited. So calls wait briefly for the upgrade. */
  #started(): Running {
    const running = this.#running;
    if (running === undefined) throw notReady('this member is starting');
    if (!this.#isUpgrading(running)) return running;
    const now = running.runtime.now();
    this.#upgradeWaitEnds = Math.min(this.#upgradeWaitEnds, now + UPGRADE_WAIT_MS);
    if (now < this.#upgradeWaitEnds) throw notReady('this member saves its instances for cluster level 4');
    return running;
  }

  /** Waits briefly until no restart can run calls of level 3 again. Never rejects. */
  async finishUpgrade(): Promise<void> {
    const running = this.#running;
    if (running === undefined) return;
    for (let waitedMs = 0; waitedMs < UPGRADE_WAIT_MS && this.#isUpgrading(running); waitedMs += TICK_MS) {
      await delay(running.runtime, TICK_MS);
    }
  }

  #isUpgrading(running: Running): boolean {
    const { node } = running;
    try {
      return this.#upgrade.isUnfinished(node) && (node.mayUse(FeatureLevel.machineChanges) || !isHeldBack(running));
    } catch {
      // The node has failed, or a replica is just being opened or dropped.
      return false;
    }
  }
}

/**
 * Whether a member keeps the cluster below the level at which the log holds changes. A voter that is down may be old.
 */
function isHeldBack({ node, peers }: Running): boolean {
  return [...node.topology().nodes.values()].some(
    ({ id, state, voter }) =>
      state !== 'decommissioned' &&
      (peers.understoodLevelOf(id) ?? (voter ? 0 : Infinity)) < FeatureLevel.machineChanges,
  );
}

/** Calls go into the log only during an upgrade. Otherwise the next level is a moment away, and they wait for it. */
function logCall(running: Running, request: CallRequest, batch: Batch): void {
  const { node, handler, runtime } = running;
  const address = addressOf(request.operation.key);
  const hasCalls = node.mayUse(FeatureLevel.machineCalls);
  if (!hasCalls || needsLevel4(batch) || address.machine !== DEFAULT_MACHINE || !isHeldBack(running)) {
    throw needsLevel(hasCalls ? FeatureLevel.machineChanges : FeatureLevel.machineCalls);
  }
  handler.machines.require(request.group, request.store(), address);
  request.propose({
    ...request.operation,
    body: callForLog(batch.calls[0] as Call, handler.members.choice(DEFAULT_MACHINE), runtime),
  });
}
