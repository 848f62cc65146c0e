import { type ClusterNode, raiseLevelNow } from '@flotilla/cluster/internal';
import { incompatibleVersion, notReady } from '@flotilla/errors/internal';
import type { KvGroups, KvStore } from '@flotilla/kv';
import type { CallRequest, LoggedCall } from '@flotilla/kv/internal/endpoint';
import { type Batch, type Call, DEFAULT_MACHINE, FeatureLevel, groupOfKeyspace } from '@flotilla/protocol/internal';
import { delay } from '@flotilla/runtime';
import { type InstanceAddress, storedKeyOf } from '../instance/instance-address.js';
import { KEEP_DEFAULT_MACHINE, type MachinesByName } from '../named-machines.js';
import { IN_ANY_CONTEXT } from '../replica/job-queues.js';
import {
  type EarlierLevel,
  type MachineHandler,
  type MemberNode,
  needsLevel,
  TICK_MS,
  type TimerOptions,
} from '../replica/machine-handler.js';
import { decodeLegacyHead } from './formats.js';
import { InstanceCalls } from './instance-calls.js';
import { callForLog } from './logged-calls.js';
import { shapedCopyOf } from './machine-runner.js';
import { needsLevel4 } from './member-batch.js';
import { StateChecks } from './state-checks.js';
import { Upgrade } from './upgrade.js';

/**
 * How long calls, or a stop, wait for old calls to be saved as state (ms). That goes on in the background afterwards.
 */
const UPGRADE_WAIT_MS = 3_000;

/** The parts that exist once the node belongs to a cluster. */
interface Running extends MemberNode {
  readonly handler: MachineHandler;
  readonly checks: StateChecks;
}

/** Serves cluster level 3, where the log holds calls and each replica runs them, and the upgrade from that level. */
export class Level3Handler {
  readonly #options: TimerOptions;
  readonly #loggedCalls: InstanceCalls | undefined;
  readonly #upgrade: Upgrade;
  #running: Running | undefined;
  /** Set when the first call has to wait for the upgrade. */
  #upgradeWaitEnds = Infinity;

  constructor(machines: MachinesByName, groups: KvGroups, options: TimerOptions) {
    const unnamed = machines.get(DEFAULT_MACHINE);
    this.#options = options;
    this.#loggedCalls = unnamed && new InstanceCalls(unnamed);
    this.#upgrade = new Upgrade(groups);
  }

  /** Whether the cluster is still below the level at which the log holds changes. */
  get isInUse(): boolean {
    return this.#running?.node.mayUse(FeatureLevel.machineChanges) === false;
  }

  start(member: MemberNode, handler: MachineHandler): void {
    const checks = new StateChecks({
      ...member,
      recipients: () => handler.members.withDefaultMachine(),
      hasRunCalls: (group) => this.#upgrade.hasRunCalls(group),
    });
    this.#running = { ...member, handler, checks };
  }

  stop(): void {
    this.#running?.checks.stop();
  }

  tick(): void {
    if (this.#running === undefined) return;
    const { node, handler, checks } = this.#running;
    if (node.mayUse(FeatureLevel.machineChanges)) {
      this.#upgrade.tick(node, (group, store, address) => handler.proposer.save(group, store, address));
    } else {
      if (node.mayUse(FeatureLevel.machineCalls)) this.#upgrade.noteLogs(node);
      // A new or restored cluster would otherwise wait for its absent seeds, and take no call meanwhile.
      raiseLevelNow(node, isHeldBack(this.#running) ? FeatureLevel.machineCalls : FeatureLevel.machineChanges);
    }
    checks.tick();
  }

  earlierLevel(node: ClusterNode): EarlierLevel {
    return {
      stateOf: (store, key) => shapedCopyOf(this.#legacyCalls().stateOf(store, key)),
      surveyed: (group, key, { legacy }) => {
        if (legacy !== undefined && decodeLegacyHead(legacy).calls > 0) this.#upgrade.noteStoredCalls(group, key);
      },
      memberStarted: () => this.#running?.checks.checkAll(),
      checkMayLog: (group) => this.#upgrade.checkSnapshot(node, group),
    };
  }

  /** Level 3 has only the default machine. Without it, a replica stops rather than skip a call of its log. */
  #legacyCalls(): InstanceCalls {
    if (this.#loggedCalls !== undefined) return this.#loggedCalls;
    throw incompatibleVersion('only named machines', 'a machine without a name', KEEP_DEFAULT_MACHINE);
  }

  /** Calls go into the log only during an upgrade. Otherwise the next level is a moment away, and they wait for it. */
  call(request: CallRequest, address: InstanceAddress, batch: Batch): void {
    const running = this.#running as Running;
    const { node, handler, runtime } = running;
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

  apply(store: KvStore, { group, keyspace, call, index }: LoggedCall): Uint8Array {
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
  checkUpgraded(): void {
    const running = this.#running;
    if (running === undefined || !this.#isUpgrading(running)) return;
    const now = running.runtime.now();
    this.#upgradeWaitEnds = Math.min(this.#upgradeWaitEnds, now + UPGRADE_WAIT_MS);
    if (now < this.#upgradeWaitEnds) throw notReady('this member saves its instances for cluster level 4');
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
