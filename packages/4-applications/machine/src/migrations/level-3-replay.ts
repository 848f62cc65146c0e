import type { ClusterNode } from '@flotilla/cluster/internal';
import { incompatibleVersion, notReady } from '@flotilla/errors/internal';
import type { KvGroups, KvStore } from '@flotilla/kv';
import type { LoggedCall } from '@flotilla/kv/internal/endpoint';
import { DEFAULT_MACHINE, groupOfKeyspace } from '@flotilla/protocol/internal';
import { delay } from '@flotilla/runtime';
import { storedKeyOf } from '../instance/instance-address.js';
import { KEEP_DEFAULT_MACHINE, type MachinesByName } from '../named-machines.js';
import { IN_ANY_CONTEXT } from '../replica/job-queues.js';
import { type FormerInstances, type MachineHandler, TICK_MS, type TimerOptions } from '../replica/machine-handler.js';
import type { MemberNode } from '../replica/member-node.js';
import { decodeLegacyHead } from './formats.js';
import { InstanceCalls } from './instance-calls.js';
import { shapedCopyOf } from './machine-runner.js';
import { Upgrade } from './upgrade.js';

/**
 * How long calls, or a stop, wait for old calls to be saved as state (ms). That goes on in the background afterwards.
 */
const UPGRADE_WAIT_MS = 3_000;
/** The only cluster level at which the log holds calls. */
const LOGGED_CALLS_LEVEL = 3;

/** Runs the calls in logs and instances of cluster level 3, until their states are saved in today's format. */
export class Level3Replay {
  readonly #options: TimerOptions;
  readonly #loggedCalls: InstanceCalls | undefined;
  readonly #upgrade: Upgrade;
  /** Undefined until the cluster serves. */
  #member: MemberNode | undefined;
  /** Set when the first call has to wait for the upgrade. */
  #upgradeWaitEnds = Infinity;

  constructor(machines: MachinesByName, groups: KvGroups, options: TimerOptions) {
    const unnamed = machines.get(DEFAULT_MACHINE);
    this.#options = options;
    this.#loggedCalls = unnamed && new InstanceCalls(unnamed);
    this.#upgrade = new Upgrade(groups);
  }

  /** Call it at the start, and whenever the metadata changes. The level may be 3 for only a moment. */
  noteLevel(node: ClusterNode): void {
    if (node.mayUse(LOGGED_CALLS_LEVEL) && !node.mayUse(LOGGED_CALLS_LEVEL + 1)) this.#upgrade.expectCallsInLogs();
  }

  /** Call it periodically, once the cluster serves. */
  tick(member: MemberNode, { proposer }: MachineHandler): void {
    this.#member = member;
    this.#upgrade.tick(member.node, (group, store, address) => proposer.save(group, store, address));
  }

  formerInstances(node: ClusterNode): FormerInstances {
    return {
      stateOf: (store, key) => shapedCopyOf(this.#legacyCalls().stateOf(store, key)),
      surveyed: (group, key, { former }) => {
        if (former !== undefined && decodeLegacyHead(former).calls > 0) this.#upgrade.noteStoredCalls(group, key);
      },
      checkMayLog: (group) => this.#upgrade.checkSnapshot(node, group),
    };
  }

  /** Level 3 has only the default machine. Without it, a replica stops rather than skip a call of its log. */
  #legacyCalls(): InstanceCalls {
    if (this.#loggedCalls !== undefined) return this.#loggedCalls;
    throw incompatibleVersion('only named machines', 'a machine without a name', KEEP_DEFAULT_MACHINE);
  }

  apply(store: KvStore, { group, keyspace, call, index }: LoggedCall): Uint8Array {
    // A call outside keyspace 0 asked the replicas to compare their states. It changes nothing.
    if (groupOfKeyspace(keyspace) !== undefined) return new Uint8Array(0);
    try {
      const { inOwnContext = IN_ANY_CONTEXT } = this.#options;
      return inOwnContext(() => this.#legacyCalls().command(store, call));
    } finally {
      this.#upgrade.noteLoggedCall(group, index, store, storedKeyOf(call.key));
    }
  }

  /** A short program may end right after its first call, and be edited. So calls wait briefly for the upgrade. */
  checkUpgraded({ node, runtime }: MemberNode): void {
    if (!this.#isUpgrading(node)) return;
    const now = runtime.now();
    this.#upgradeWaitEnds = Math.min(this.#upgradeWaitEnds, now + UPGRADE_WAIT_MS);
    if (now < this.#upgradeWaitEnds) throw notReady('this member is saving the instances of release 0.3');
  }

  /** Waits briefly until no restart can run calls of level 3 again. Never rejects. */
  async finishUpgrade(): Promise<void> {
    if (this.#member === undefined) return;
    const { node, runtime } = this.#member;
    for (let waitedMs = 0; waitedMs < UPGRADE_WAIT_MS && this.#isUpgrading(node); waitedMs += TICK_MS) {
      await delay(runtime, TICK_MS);
    }
  }

  #isUpgrading(node: ClusterNode): boolean {
    try {
      return this.#upgrade.isUnfinished(node);
    } catch {
      // The node has failed, or a replica is just being opened or dropped.
      return false;
    }
  }
}
