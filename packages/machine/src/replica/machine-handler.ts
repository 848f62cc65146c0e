import type { ClusterNode } from '@flotilla/cluster';
import { type Peers, peersOf, raiseLevelNow } from '@flotilla/cluster/internal';
import { incompatibleVersion, notReady } from '@flotilla/errors/internal';
import type { KvGroups, KvStore } from '@flotilla/kv';
import {
  type CallHandler,
  type CallRequest,
  groupsWithCalls,
  type LoggedCall,
  type QueryRequest,
} from '@flotilla/kv/internal/endpoint';
import { type Batch, type Call, DEFAULT_MACHINE, FeatureLevel, groupOfKeyspace } from '@flotilla/kv/internal/protocol';
import { decodeHead } from '@flotilla/machine-format/internal';
import { delay, type Runtime } from '@flotilla/runtime';
import type { AnyMachine } from '../define-machine.js';
import { decodeEntry } from '../instance/change-entry.js';
import { addressOf, addressOfStored, type InstanceAddress, storedKeyOf } from '../instance/instance-address.js';
import { applyEntry } from '../instance/stored-instance.js';
import { Leadership } from '../leader/leadership.js';
import { Proposer } from '../leader/proposer.js';
import { decodeLegacyHead } from '../legacy/formats.js';
import { InstanceCalls } from '../legacy/instance-calls.js';
import { callForLog } from '../legacy/logged-calls.js';
import { decodeAnyBatch, needsLevel4 } from '../legacy/member-batch.js';
import { StateChecks } from '../legacy/state-checks.js';
import { Upgrade } from '../legacy/upgrade.js';
import { KEEP_DEFAULT_MACHINE, machinesByName, type MachinesByName } from '../named-machines.js';
import { printTimerFailure, type TimerFailure } from '../timers/timer-failure.js';
import { TimerKeeper } from '../timers/timer-keeper.js';
import { CommittedStates } from './committed-states.js';
import { JobQueues } from './job-queues.js';
import { MachineTable } from './machine-table.js';
import { MemberCode } from './member-code.js';
import { Queries } from './queries.js';
import { visitHeads } from './stored-heads.js';

const TICK_MS = 250;
/** How long calls, or a stop, wait for old calls to be saved as state (ms). That goes on in the background afterwards. */
const UPGRADE_WAIT_MS = 3_000;

/** The stores of one node that runs a machine, for `startKvNode`. @throws {FlotillaError} InvalidArgument */
export function groupsOfMachine(machine: AnyMachine): KvGroups {
  return storesOfMachines(machinesByName({ machine })).groups;
}

interface MachineStores {
  readonly groups: KvGroups;
  /** Waits briefly until no restart can run calls of cluster level 3 again. Never rejects. */
  readonly finishUpgrade: () => Promise<void>;
  /** When the first timer of any replica is due, in ms since 1970; Infinity if there is none. */
  readonly firstTimerMs: () => number;
}

interface TimerOptions {
  /** Default: the failure goes to the console. */
  readonly onTimerFailed?: ((failure: TimerFailure) => void) | undefined;
  /** False for replicas whose writes are not kept (default true). */
  readonly runsTimers?: boolean;
}

/** Like `groupsOfMachine`, for a member with any number of machines. */
export function storesOfMachines(machines: MachinesByName, options: TimerOptions = {}): MachineStores {
  let handler: MachineHandler;
  const groups = groupsWithCalls((own) => (handler = new MachineHandler(machines, own, options)));
  return { groups, finishUpgrade: () => handler.finishUpgrade(), firstTimerMs: () => handler.firstTimerMs };
}

/** The parts that exist once the node belongs to a cluster. */
interface Running {
  readonly node: ClusterNode;
  readonly peers: Peers;
  readonly runtime: Runtime;
  readonly jobs: JobQueues;
  readonly members: MemberCode;
  readonly proposer: Proposer;
  readonly queries: Queries;
  readonly checks: StateChecks;
  readonly machines: MachineTable;
  readonly timers: TimerKeeper;
}

/** Joins machines to the key-value server of one node. */
class MachineHandler implements CallHandler {
  readonly #machines: MachinesByName;
  readonly #options: TimerOptions;
  readonly #groups: KvGroups;
  readonly #loggedCalls: InstanceCalls | undefined;
  readonly #upgrade: Upgrade;
  /** The stores whose instances have been looked at. A snapshot or a split brings a new one. */
  readonly #surveyed = new WeakSet<KvStore>();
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

  get firstTimerMs(): number {
    return this.#running?.timers.firstMs ?? Infinity;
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
      this.#running?.timers.stop();
    };
  }

  #tick(node: ClusterNode, runtime: Runtime): void {
    const peers = peersOf(node);
    if (peers === undefined) return;
    const running = (this.#running ??= this.#partsOf(node, peers, runtime));
    for (const group of this.#groups.groups()) this.#survey(running, group);
    running.machines.survey(this.#groups);
    running.members.refresh();
    if (node.mayUse(FeatureLevel.machineChanges)) {
      this.#upgrade.tick(node, (group, store, address) => running.proposer.saveLegacy(group, store, address));
      if (this.#options.runsTimers !== false) running.timers.check();
    } else {
      if (node.mayUse(FeatureLevel.machineCalls)) this.#upgrade.noteLogs(node);
      // A new or restored cluster would otherwise wait for its absent seeds, and take no call meanwhile.
      raiseLevelNow(node, isHeldBack(running) ? FeatureLevel.machineCalls : FeatureLevel.machineChanges);
    }
    running.checks.tick();
  }

  #partsOf(node: ClusterNode, peers: Peers, runtime: Runtime): Running {
    const members = new MemberCode(this.#machines, peers, () => checks.checkAll());
    const leadership = new Leadership(node, runtime, members);
    const parts = {
      node,
      peers,
      runtime,
      members,
      groups: this.#groups,
      leadership,
      machines: new MachineTable(this.#machines, members, leadership),
      committed: new CommittedStates(() => this.#legacyCalls()),
      jobs: new JobQueues(runtime),
    };
    const checks: StateChecks = new StateChecks({
      ...parts,
      recipients: () => members.withDefaultMachine(),
      hasRunCalls: (group) => this.#upgrade.hasRunCalls(group),
    });
    const proposer = new Proposer(parts);
    const proposerOf = (group: number): Proposer => {
      if (!node.mayUse(FeatureLevel.machineChanges)) throw needsLevel(FeatureLevel.machineChanges);
      this.#upgrade.checkSnapshot(node, group);
      return proposer;
    };
    const timers = new TimerKeeper({
      ...parts,
      run: (group, ...rest) => proposerOf(group).runTimers(group, ...rest),
      onTimerFailed: this.#options.onTimerFailed ?? printTimerFailure,
    });
    const queries = new Queries({ ...parts, migrate: (group, ...rest) => proposerOf(group).migrate(group, ...rest) });
    return { ...parts, checks, proposer, timers, queries };
  }

  /** Level 3 has only the default machine. Without it, a replica stops rather than skip a call of its log. */
  #legacyCalls(): InstanceCalls {
    if (this.#loggedCalls !== undefined) return this.#loggedCalls;
    throw incompatibleVersion('only named machines', 'a machine without a name', KEEP_DEFAULT_MACHINE);
  }

  /** Learns from a new store which versions are in use, and which instances still hold calls. */
  #survey({ jobs, members }: Running, group: number): void {
    const store = this.#groups.machine(group)?.store;
    if (store === undefined || this.#surveyed.has(store)) return;
    this.#surveyed.add(store);
    const steps = visitHeads(store, ({ version, legacy }, key) => {
      if (version > 1) members.noteStored(addressOfStored(key).machine, version);
      if (legacy !== undefined && decodeLegacyHead(legacy).calls > 0) this.#upgrade.noteStoredCalls(group, key);
    });
    jobs.add('survey', steps, () => this.#surveyed.delete(store));
  }

  call(request: CallRequest): void {
    const running = this.#started();
    const { key, body } = request.operation;
    const [address, batch] = [addressOf(key), decodeAnyBatch(body)];
    if (!running.node.mayUse(FeatureLevel.machineChanges)) return logCall(running, request, address, batch);
    this.#upgrade.checkSnapshot(running.node, request.group);
    running.proposer.propose(request, address, batch);
  }

  query(request: QueryRequest): void {
    const { key, body } = request.operation;
    this.#started().queries.answer(request, addressOf(key), decodeAnyBatch(body));
  }

  apply(store: KvStore, logged: LoggedCall): Uint8Array {
    const { key, body, effect } = logged.call;
    if (effect === undefined) return this.#applyLoggedCall(store, logged);
    const entry = decodeEntry(body);
    const reply = applyEntry(store, storedKeyOf(key), entry);
    const last = entry.puts.at(-1);
    const version = last?.suffix === '' ? decodeHead(last.value, 0).version : 0;
    if (version > 1) this.#running?.members.noteStored(addressOf(key).machine, version);
    return reply;
  }

  #applyLoggedCall(store: KvStore, { group, keyspace, call, index }: LoggedCall): Uint8Array {
    if (groupOfKeyspace(keyspace) !== undefined) {
      // Only a leader can log a call outside keyspace 0. It asks for a check of the state.
      this.#running?.checks.applied(group, index, store);
      return new Uint8Array(0);
    }
    try {
      return this.#legacyCalls().command(store, call);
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

/** Whether a member keeps the cluster below the level at which the log holds changes. A voter that is down may be old. */
function isHeldBack({ node, peers }: Running): boolean {
  return [...node.topology().nodes.values()].some(
    ({ id, state, voter }) =>
      state !== 'decommissioned' &&
      (peers.understoodLevelOf(id) ?? (voter ? 0 : Infinity)) < FeatureLevel.machineChanges,
  );
}

/** Calls go into the log only during an upgrade. Otherwise the next level is a moment away, and they wait for it. */
function logCall(running: Running, request: CallRequest, address: InstanceAddress, batch: Batch): void {
  const { node, members, runtime } = running;
  const hasCalls = node.mayUse(FeatureLevel.machineCalls);
  if (!hasCalls || needsLevel4(batch) || address.machine !== DEFAULT_MACHINE || !isHeldBack(running)) {
    throw needsLevel(hasCalls ? FeatureLevel.machineChanges : FeatureLevel.machineCalls);
  }
  running.machines.require(request.group, request.store(), address);
  request.propose({
    ...request.operation,
    body: callForLog(batch.calls[0] as Call, members.choice(DEFAULT_MACHINE), runtime),
  });
}

function needsLevel(level: number): Error {
  const reason = `state machines need cluster level ${level}`;
  return notReady(reason, { message: `${reason}, which a cluster reaches once all its members run this release` });
}
