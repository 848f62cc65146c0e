import type { ClusterNode } from '@flotilla/cluster';
import { notReady } from '@flotilla/errors/internal';
import type { KvGroups, KvStore } from '@flotilla/kv';
import { addressOfStored, type InstanceAddress } from '../instance/instance-address.js';
import { headIn } from '../instance/stored-instance.js';
import { decodeLegacyHead } from './formats.js';

/** Saves the state of one instance through the log. */
type Save = (group: number, store: KvStore, address: InstanceAddress) => Promise<void>;

/** What is left of level 3 in one group. */
interface Remains {
  /** The index of the last call that this process has applied from the log; 0 if none. */
  lastCall: number;
  /** The index up to which the log may hold calls; 0 once it is applied, and undefined until the group is open. */
  logEnd: number | undefined;
  /** Instances that may have stored calls, by their key in the store. */
  readonly instances: Map<string, InstanceAddress>;
  isBusy: boolean;
}

/** Instances that a group saves at a time. */
const SAVES_MAX = 4;

/**
 * Ends the dependence on old calls once the cluster serves. Each replica takes a snapshot, so that no restart
 * replays them from the log. The leader saves the state of each instance that is stored with some.
 */
export class Upgrade {
  readonly #groups: KvGroups;
  readonly #remains = new Map<number, Remains>();
  #expectsCalls = false;

  constructor(groups: KvGroups) {
    this.#groups = groups;
  }

  /** A call from the log has run on the instance with this key of the store. */
  noteLoggedCall(group: number, index: number, store: KvStore, key: string): void {
    this.#remainsOf(group).lastCall = index;
    if (hasCalls(store, key)) this.noteStoredCalls(group, key);
  }

  noteStoredCalls(group: number, key: string): void {
    this.#remainsOf(group).instances.set(key, addressOfStored(key));
  }

  /** The cluster has been at level 3 since this process started. A member is ready before it has replayed its logs. */
  expectCallsInLogs(): void {
    this.#expectsCalls = true;
  }

  /** Whether a restart may still run old calls. */
  isUnfinished(node: ClusterNode): boolean {
    if (this.#expectsCalls)
      for (const { group, lastIndex } of node.groupStatuses()) this.#remainsOf(group).logEnd ??= lastIndex;
    for (const [group, remains] of this.#remains) {
      if (this.#groups.machine(group) === undefined) continue;
      const { logEnd = 0 } = remains;
      if (logEnd > 0 && node.groupStatus(group).appliedIndex < logEnd) return true;
      if (logEnd > 0) remains.logEnd = 0;
      if (remains.instances.size > 0 || this.#needsSnapshot(node, group)) return true;
    }
    return false;
  }

  /** @throws {FlotillaError} NotReady while a new change would rest on calls that a restart replays */
  checkSnapshot(node: ClusterNode, group: number): void {
    if (this.#needsSnapshot(node, group)) throw notReady(`group ${group} is saving the instances of release 0.3`);
  }

  /** Call it periodically. */
  tick(node: ClusterNode, save: Save): void {
    for (const [group, remains] of this.#remains) {
      const store = this.#groups.machine(group)?.store;
      if (store === undefined) this.#remains.delete(group);
      if (store === undefined || remains.isBusy) continue;
      remains.isBusy = true;
      // After a failure, the next tick tries again.
      void Promise.allSettled([this.#advance(node, group, store, save)]).then(() => (remains.isBusy = false));
    }
  }

  async #advance(node: ClusterNode, group: number, store: KvStore, save: Save): Promise<void> {
    if (this.#needsSnapshot(node, group)) await node.snapshotNow(group);
    const { instances } = this.#remainsOf(group);
    const addresses = instances.values();
    const saveEach = async (): Promise<void> => {
      for (const address of addresses) {
        if (!hasCalls(store, address.stored)) instances.delete(address.stored);
        else if (node.groupStatus(group).role === 'leader') await Promise.allSettled([save(group, store, address)]);
        else return;
      }
    };
    await Promise.all(Array.from({ length: Math.min(SAVES_MAX, instances.size) }, saveEach));
  }

  #needsSnapshot(node: ClusterNode, group: number): boolean {
    const lastCall = this.#remains.get(group)?.lastCall ?? 0;
    return lastCall > 0 && lastCall > (node.snapshotMetadata(group)?.index ?? 0);
  }

  #remainsOf(group: number): Remains {
    const remains = this.#remains.get(group) ?? { lastCall: 0, logEnd: undefined, instances: new Map(), isBusy: false };
    this.#remains.set(group, remains);
    return remains;
  }
}

function hasCalls(store: KvStore, key: string): boolean {
  try {
    const { former } = headIn(store, key);
    return former !== undefined && decodeLegacyHead(former).calls > 0;
  } catch {
    // A client has overwritten the head.
    return false;
  }
}
