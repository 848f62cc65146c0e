import { type ClusterNode, failNode } from '@flotilla/cluster/internal';
import { incompatibleVersion, invalidArgument, isFlotillaError, notReady, shown } from '@flotilla/errors/internal';
import type { KvGroups, KvStore } from '@flotilla/kv';
import {
  intactOutboxItem,
  keyWithSuffix,
  MAILBOX,
  type MigrationAnswer,
  thrownBy,
} from '@flotilla/machine-format/internal';
import { instancesPrefix, keyspacePrefix } from '@flotilla/protocol/internal';
import { failureOf } from '../instance/failure.js';
import { addressOfStored, type InstanceAddress } from '../instance/instance-address.js';
import { type MachineCode, removedVersion } from '../instance/machine-code.js';
import type { Proposer } from '../leader/proposer.js';
import type { KeyWalks } from '../replica/key-walks.js';
import type { MachineTable } from '../replica/machine-table.js';
import type { MemberCode } from '../replica/member-code.js';
import { headsOnly } from '../replica/stored-keys.js';
import { type InstanceWalks, type Visited, vshardsByGroup, type Walk } from './instance-walks.js';

interface MigrationParts {
  readonly node: ClusterNode;
  readonly groups: KvGroups;
  readonly machines: MachineTable;
  readonly members: MemberCode;
  readonly walks: KeyWalks;
  readonly instanceWalks: InstanceWalks;
  /** @throws {FlotillaError} NotReady while the group may not log changes */
  readonly proposerFor: (group: number) => Proposer;
}

interface Migration {
  /** The caller's name for it. */
  readonly id: string;
  readonly answer: { -readonly [Name in keyof MigrationAnswer]: MigrationAnswer[Name] };
  /** Never rejects. */
  ended: Promise<void>;
  failure?: { readonly error: unknown };
}

/** Stores all instances in the newest version, so that the earlier ones can leave the code. */
export class Migrations {
  readonly #parts: MigrationParts;
  /** The last one of each machine. */
  readonly #last = new WeakMap<KvStore, Map<string, Migration>>();
  readonly #surveyed = new WeakSet<KvStore>();

  constructor(parts: MigrationParts) {
    this.#parts = parts;
  }

  /**
   * Begins the migration of a group, unless the one with this id has begun. Resolves to its progress when it ends, or
   * when `patience` does. Call it after a read index.
   */
  async progress(
    group: number,
    store: KvStore,
    address: InstanceAddress,
    id: string,
    patience: Promise<void>,
  ): Promise<MigrationAnswer> {
    const { machine } = address;
    const all = this.#last.get(store) ?? new Map<string, Migration>();
    const known = all.get(machine);
    // A walk that is under way serves a second caller too.
    const isCurrent =
      known !== undefined && (known.id === id || (known.answer.finished.length === 0 && !known.failure));
    const migration = isCurrent
      ? known
      : this.#begin({ group, store, machine }, this.#newestCode(group, store, address), id);
    this.#last.set(store, all.set(machine, migration));
    await Promise.race([migration.ended, patience]);
    if (migration.failure === undefined) return migration.answer;
    all.delete(machine);
    throw migration.failure.error;
  }

  /**
   * @throws {FlotillaError} IncompatibleVersion while a member lacks the newest version, and could write old instances
   */
  #newestCode(group: number, store: KvStore, address: InstanceAddress): MachineCode {
    const code = this.#parts.machines.require(group, store, address);
    const versions = Array.from(this.#parts.members.choice(address.machine).members, ([node, { length }]) => ({
      node,
      version: length,
    }));
    const newest = Math.max(...versions.map(({ version }) => version));
    const old = versions.find(({ version }) => version < newest);
    if (old === undefined) return code;
    const message = `member ${old.node} still has version ${old.version} of the machine; migrate once all members have version ${newest}`;
    throw incompatibleVersion(`version ${newest} of the machine`, `version ${old.version} of the machine`, message);
  }

  #begin(walk: Walk, code: MachineCode, id: string): Migration {
    const { node, instanceWalks, proposerFor } = this.#parts;
    const { group, store } = walk;
    const proposer = proposerFor(group);
    const answer: Migration['answer'] = { checked: 0, migrated: 0, finished: [] };
    const visit = (instance: Visited): Promise<unknown> | undefined => {
      answer.checked++;
      if (!needsMigration(code, instance)) return undefined;
      return proposer.migrate(group, store, instance.address, code.version).then(() => answer.migrated++);
    };
    const run = async (): Promise<void> => {
      await instanceWalks.visitAll(walk, visit);
      checkNoOldEffects(walk, code);
      // The instances that a split has taken meanwhile were not visited.
      const finished = vshardsByGroup(node.routing())
        .get(group)
        ?.filter((vshard) => !store.splits.hasLeft(vshard));
      if (finished === undefined || finished.length === 0)
        throw notReady(`this member does not know group ${group} yet`);
      answer.finished = finished;
    };
    const migration: Migration = {
      id,
      answer,
      ended: run().catch((error: unknown) => void (migration.failure = { error })),
    };
    return migration;
  }

  /** Call it periodically. It makes the member fail if a store has an instance whose version has left the code. */
  refuseRemovedVersions(): void {
    const { node, groups, machines, walks } = this.#parts;
    if (machines.names.every((name) => machines.codeOf(name)?.oldestVersion === 1)) return;
    for (const group of groups.groups()) {
      const store = groups.machine(group)?.store;
      if (store === undefined || this.#surveyed.has(store)) continue;
      this.#surveyed.add(store);
      const failed = (): void => void this.#surveyed.delete(store);
      // The rest of the log may migrate the instances of a snapshot.
      node.readIndex(group).then(() => walks.add(store, { visit: this.#refusingVisit(), failed }), failed);
    }
  }

  #refusingVisit(): ReturnType<typeof headsOnly> {
    const { node, machines } = this.#parts;
    return headsOnly(({ version }, key) => {
      const { machine, userKey } = addressOfStored(key);
      const oldest = machines.codeOf(machine)?.oldestVersion ?? 1;
      if (version >= oldest || node.lifecycle.phase === 'failed') return;
      failNode(
        node,
        removedVersion(oldest, version, `the instance ${shown(userKey)} of the machine ${shown(machine)}`),
      );
    });
  }
}

/** Without their version, they would run the next one's code with arguments that it may misread. */
function checkNoOldEffects({ store, machine }: Walk, code: MachineCode): void {
  const mailboxes = keyWithSuffix(keyspacePrefix(0) + instancesPrefix(machine), MAILBOX);
  for (const [key, { newest }] of store.ascending(mailboxes, 'live')) {
    if (!key.startsWith(mailboxes)) break;
    const item = newest.deleted || !key.includes('}/out/effect/') ? undefined : intactOutboxItem(newest.value);
    if (item?.version === undefined || !code.needsEarlierVersion(item.name, item.version)) continue;
    const message = `the effect ${shown(item.name)} with the id ${item.id} still needs the code of version ${item.version}; migrate again when it has ended`;
    throw incompatibleVersion(
      `version ${code.version} of the machine`,
      `version ${item.version} of the machine`,
      message,
    );
  }
}

/** @throws {FlotillaError} InvalidArgument if `migrate` throws */
function needsMigration(code: MachineCode, { address, state }: Visited): boolean {
  try {
    // A state without a note of its deleted fields gets one.
    return code.stateIn(code.version, state) !== state.current || state.current.deleted === undefined;
  } catch (error) {
    if (isFlotillaError(error, 'IncompatibleVersion')) throw error;
    const { name, message } = failureOf(thrownBy(error));
    throw invalidArgument(
      'migrate',
      `the instance ${shown(address.userKey)} cannot be migrated: ${name}: ${message}`.toWellFormed(),
    );
  }
}
