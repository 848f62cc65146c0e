import { isFlotillaError, toFlotillaError } from '@flotilla/errors/internal';
import {
  type Consistency,
  DIRECTORY_KEYSPACE,
  groupOfKeyspace,
  type KeyspaceOperation,
  NAMED_ORDINAL_MAX,
  namedKeyspace,
  rangeOperation,
  RESERVED_PREFIX,
  reservedKindOf,
} from '@flotilla/protocol/internal';
import type { KeyAccess } from '../client-api.js';
import { withOutcome } from '../client-errors.js';
import type { Coordination } from '../coordination.js';
import { groupAnswer, type GroupAnswer, readGet } from '../data/answers.js';
import { groupWide } from '../data/destination.js';
import { rangeOf } from '../data/key-selector.js';
import type { CallOptions } from '../data/requests.js';
import { compare, missing, op } from '../data/txn-builder.js';
import type { KeyspaceInfo } from './keyspace-api.js';

/** `name/NAME` holds an {@link Entry} as JSON. */
const NAMES = 'name/';
/** `group/ID` holds the number of named keyspaces that began in that group. */
const GROUPS = 'group/';
const IN_DIRECTORY = { keyspace: DIRECTORY_KEYSPACE };
/** Keyspaces whose keys `list` counts at a time. */
const COUNTS_AT_ONCE = 32;

const DROPPED = Symbol('dropped');

/** What a name stands for. No id is used twice, so an entry is never right again once its keyspace is dropped. */
export interface Entry {
  readonly id: number;
  /** The revision of its group at which the keyspace was created. */
  readonly revision: number;
}

/**
 * The names of keyspaces, which the cluster stores in a keyspace of their own. An id is usable before its name is
 * registered, and unusable before its name is removed. So any client can finish a drop that another has begun.
 */
export class Directory {
  readonly #parts: Coordination;
  /** Creations under way, by group. The stored counts do not show them yet. */
  readonly #creating = new Map<number, number>();

  constructor(parts: Coordination) {
    this.#parts = parts;
  }

  /** The entry as any replica has it. Needs no quorum. */
  peek(name: string): Promise<Entry | undefined> {
    return this.#read(name, {}, 'stale');
  }

  /** The entry of a keyspace that is usable; undefined if there is none. */
  async find(name: string): Promise<Entry | undefined> {
    const entry = await this.#read(name, {});
    if (entry === undefined) return undefined;
    const probe = requireNotDropped(this.#parts.client, entry.id);
    return (await this.#unlessDropped(name, entry, {}, probe)) === DROPPED ? this.find(name) : entry;
  }

  /** Finds a keyspace, or creates it. */
  async open(name: string): Promise<Entry> {
    for (;;) {
      const entry = (await this.find(name)) ?? (await this.#create(name));
      if (entry !== undefined) return entry;
    }
  }

  async #read(name: string, call: CallOptions, consistency: Consistency = 'linearizable'): Promise<Entry | undefined> {
    const command = { ...IN_DIRECTORY, operation: rangeOperation(rangeOf(NAMES + name)) };
    const to = groupWide(groupOf(DIRECTORY_KEYSPACE));
    return (
      await this.#parts.caller.send(
        { mode: consistency, name: 'lookup of a keyspace', command, to, options: call },
        readGet,
      )
    )?.json<Entry>();
  }

  /** Undefined if another client was first. */
  async #create(name: string): Promise<Entry | undefined> {
    const counts = new Map<string, number>();
    for await (const pair of this.#parts.client.scan({ prefix: GROUPS }, IN_DIRECTORY))
      counts.set(pair.keyText(), pair.json());
    const { view, runtime } = this.#parts;
    // The random part breaks ties, so that clients which create at the same time spread out.
    const loadOf = (group: number): number =>
      (counts.get(GROUPS + group) ?? 0) + (this.#creating.get(group) ?? 0) + runtime.random();
    const { group } = view
      .dataGroups()
      .map((each) => ({ group: each, load: loadOf(each) }))
      .reduce((best, each) => (each.load < best.load ? each : best));
    this.#creating.set(group, (this.#creating.get(group) ?? 0) + 1);
    try {
      return await this.#register(name, namedKeyspace(group, 1 + Math.floor(runtime.random() * NAMED_ORDINAL_MAX)));
    } finally {
      this.#creating.set(group, (this.#creating.get(group) ?? 1) - 1);
    }
  }

  async #register(name: string, id: number): Promise<Entry | undefined> {
    const { answer, revision } = await this.#send('keyspaceCreate', 'creating a keyspace', id, {});
    if (!answer.created) return undefined;
    const entry = { id, revision };
    const { succeeded } = await this.#parts.client
      .txn()
      .if(missing(NAMES + name))
      .do(op.put(NAMES + name, JSON.stringify(entry)), op.add(GROUPS + groupOf(id), 1))
      .commit(IN_DIRECTORY);
    if (succeeded) return entry;
    await this.#dropStep(id, {});
    return undefined;
  }

  /** Resolves to false if there is no such keyspace. */
  async drop(name: string, call: CallOptions): Promise<boolean> {
    const entry = await this.#read(name, call);
    if (entry === undefined) return false;
    await this.#dropStep(entry.id, call);
    await this.#finishDrop(name, entry, call).catch((error: unknown) => {
      throw withOutcome(toFlotillaError(error), 'unknown');
    });
    return true;
  }

  async #finishDrop(name: string, entry: Entry, call: CallOptions): Promise<void> {
    for (let more = true; more;) more = await this.#dropStep(entry.id, call);
    await this.#parts.client
      .txn()
      .if(compare(NAMES + name, 'value', '=', JSON.stringify(entry)))
      .do(op.delete(NAMES + name), op.add(GROUPS + groupOf(entry.id), -1))
      .commit({ ...call, ...IN_DIRECTORY });
  }

  /** Resolves to whether keys are left. */
  async #dropStep(id: number, call: CallOptions): Promise<boolean> {
    return (await this.#send('keyspaceDrop', 'dropping a keyspace', id, call)).answer.more;
  }

  async entries(call: CallOptions): Promise<(readonly [name: string, entry: Entry])[]> {
    const found: (readonly [name: string, entry: Entry])[] = [];
    for await (const pair of this.#parts.client.scan({ prefix: NAMES }, { ...call, ...IN_DIRECTORY })) {
      found.push([pair.keyText().slice(NAMES.length), pair.json<Entry>()]);
    }
    return found;
  }

  async list(call: CallOptions): Promise<KeyspaceInfo[]> {
    const found = await this.entries(call);
    const infos: KeyspaceInfo[] = [];
    for (let at = 0; at < found.length; at += COUNTS_AT_ONCE) {
      const counted = found.slice(at, at + COUNTS_AT_ONCE).map(async ([name, entry]) => {
        const keyCount = await this.#unlessDropped(name, entry, call, this.#countUserKeys(entry.id, call));
        return keyCount === DROPPED
          ? []
          : [{ name, group: this.#parts.view.groupOfKeyspace(entry.id) as number, keyCount }];
      });
      infos.push(...(await Promise.all(counted)).flat());
    }
    return infos;
  }

  /** All keys but those of locks, at one revision. */
  async #countUserKeys(keyspace: number, call: CallOptions): Promise<number> {
    const all = await this.#parts.client.range({ prefix: '' }, { ...call, keyspace, countOnly: true });
    const options = { ...call, keyspace, keysOnly: true, revision: all.revisions[0]?.revision ?? 0 };
    const countReserved = async (prefix: string, from: { readonly cursor?: string } = {}): Promise<number> => {
      const { kvs, more, cursor = '' } = await this.#parts.client.range({ prefix }, { ...options, ...from });
      const found = kvs.filter(({ key }) => reservedKindOf(keyspace, key) !== undefined).length;
      return more ? found + (await countReserved(prefix, { cursor })) : found;
    };
    const [locks, elections] = await Promise.all([
      countReserved(RESERVED_PREFIX.lock),
      countReserved(RESERVED_PREFIX.elect),
    ]);
    return all.count - locks - elections;
  }

  /**
   * The result of a read. If the read shows that a drop has begun, finishes that instead.
   *
   * @param read Must be linearizable: a replica that is behind the creation refuses the id in the same way
   */
  async #unlessDropped<T>(
    name: string,
    entry: Entry,
    call: CallOptions,
    read: Promise<T>,
  ): Promise<T | typeof DROPPED> {
    try {
      return await read;
    } catch (error) {
      if (!isFlotillaError(error, 'KeyspaceDropped')) throw error;
      await this.#finishDrop(name, entry, call);
      return DROPPED;
    }
  }

  #send<K extends KeyspaceOperation['kind']>(
    kind: K,
    operation: string,
    keyspace: number,
    call: CallOptions,
  ): Promise<GroupAnswer<K>> {
    const command = { keyspace, operation: { kind } as KeyspaceOperation & { readonly kind: K } };
    return this.#parts.caller.send<K, GroupAnswer<K>>(
      { mode: 'write', name: operation, command, to: groupWide(groupOf(keyspace)), options: call },
      groupAnswer,
    );
  }
}

/** The group in which a keyspace began. */
function groupOf(id: number): number {
  return groupOfKeyspace(id) as number;
}

/** Only the keyspace's own group is asked. It refuses the read of any key with KeyspaceDropped. */
export async function requireNotDropped(client: KeyAccess, keyspace: number): Promise<void> {
  await client.get(Uint8Array.of(0), { keyspace, keysOnly: true });
}
