// What a token may do with typed machines. Only grants of machines count here, never those of keys.
import { compare, concat, utf8Encode } from '@flotilla/bytes/internal';
import { shown } from '@flotilla/errors/internal';
import type { KeyRange, MachineGrant } from '@flotilla/protocol';
import {
  type Batch,
  type Call,
  type CallOperation,
  decodeBatch,
  type InstanceName,
  instanceOfHead,
  isOpenEnd,
  type QueryOperation,
  SHARDED_KEYSPACE,
  STATE_CALL,
  STATE_END,
  type TokenRights,
} from '@flotilla/protocol/internal';
import { grantsEntries, searchGrantsOf } from './search-rights.js';

/** The rights of a token on one instance. Each method returns what is lacking. */
export class InstanceRights {
  readonly #rights: TokenRights;
  readonly #instance: InstanceName;
  readonly #grants: readonly MachineGrant[];

  private constructor(rights: TokenRights, instance: InstanceName) {
    this.#rights = rights;
    const { machine, key = '' } = (this.#instance = instance);
    this.#grants = rights.grants
      .filter((grant) => 'machine' in grant)
      .filter(
        (grant) =>
          grant.machine === machine && (grant.prefix === undefined ? grant.key === key : key.startsWith(grant.prefix)),
      );
  }

  /** Undefined if the key is not that of an instance's head. */
  static of(rights: TokenRights, keyspace: number, key: Uint8Array): InstanceRights | undefined {
    const instance = keyspace === SHARDED_KEYSPACE ? instanceOfHead(key) : undefined;
    return instance && new InstanceRights(rights, instance);
  }

  /** @throws {FlotillaError} MalformedFrame */
  toRun({ kind, body }: CallOperation | QueryOperation): string | undefined {
    const searches = searchGrantsOf(this.#rights, this.#instance.machine);
    if (this.#grants.length + searches.length === 0) return `use ${this.#place}`;
    const { calls, question, seen, within } = decodeBatch(body);
    const { name } = calls[0] as Call;
    if (question === 'tenant') return 'copy the file of a tenant';
    if (question === 'migrate') return 'migrate instances';
    if (kind === 'query' && question === 'index') {
      return searches.some(({ index }) => index === name) ? undefined : `search the index ${shown(name)}`;
    }
    if (kind === 'query' && (question === 'found' || within !== undefined)) {
      // The member answers only if the instance has an entry in this range, or this very entry.
      const entries = within ?? (seen === undefined ? undefined : { key: utf8Encode(seen), end: undefined });
      const found = searches.filter((grant) => entries !== undefined && grantsEntries(grant, entries));
      if (name === STATE_CALL.name) return found.some(({ state }) => state === true) ? undefined : this.toFollow();
      if (calls.length === 1 && found.some(({ queries }) => queries?.includes(name))) return undefined;
    }
    if (question === 'work') return `retry or drop the effects and messages of ${this.#place}`;
    if (kind === 'query' && question === 'state') return this.toFollow();
    const refused = calls.find((call) => !this.mayCall(kind, call.name, question));
    return refused && `call ${shown(refused.name)} on ${this.#place}`;
  }

  mayCall(kind: 'call' | 'query', name: string, question?: Batch['question']): boolean {
    const isIn = (list: 'commands' | 'queries'): boolean => this.#grants.some((grant) => grant[list]?.includes(name));
    if (kind === 'call') return isIn('commands');
    return isIn('queries') || (question === 'kind' && isIn('commands'));
  }

  toFollow(): string | undefined {
    return this.#grants.some(({ follow }) => follow === true)
      ? undefined
      : `follow the whole state of ${this.#place} (to follow a query, as a database requires, give the option query)`;
  }

  get #place(): string {
    const { machine, key } = this.#instance;
    return `the instance ${key === undefined ? 'without a key' : shown(key)} of the machine ${shown(machine)}`;
  }
}

const CLOSING_BRACE = 0x7d;

/** If a range covers only the state of one instance: the rights on that instance. Otherwise undefined. */
export function rightsOnStateIn(
  rights: TokenRights,
  keyspace: number,
  { key, end }: KeyRange,
): InstanceRights | undefined {
  const head = key.subarray(0, key.indexOf(CLOSING_BRACE) + 1);
  const stateEnd = concat([head, utf8Encode(STATE_END)]);
  const isWithin =
    compare(key, stateEnd) < 0 && (end === undefined || (!isOpenEnd(end) && compare(end, stateEnd) <= 0));
  return isWithin ? InstanceRights.of(rights, keyspace, head) : undefined;
}
