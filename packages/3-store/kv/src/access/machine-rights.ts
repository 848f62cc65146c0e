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
import type { MissingRight } from './missing-right.js';
import { grantsEntries, indexAt, missingSearch, searchGrantsOf } from './search-rights.js';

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
  toRun({ kind, body }: CallOperation | QueryOperation): MissingRight | undefined {
    const { machine } = this.#instance;
    const searches = searchGrantsOf(this.#rights, machine);
    const { calls, question, seen, within } = decodeBatch(body);
    const { name } = calls[0] as Call;
    if (question === 'tenant') return { action: 'copy the file of a tenant' };
    if (question === 'migrate') return { action: 'migrate instances' };
    if (kind === 'query' && question === 'index') {
      if (searches.some(({ index }) => index === name)) return undefined;
      return missingSearch(`search the index ${shown(name)}`, { machine, index: name });
    }
    const toCall = this.#toCall(kind, calls, question);
    if (kind !== 'query' || (question !== 'found' && within === undefined)) return toCall;
    // The member answers only if the instance has an entry in this range, or this very entry.
    const entries = within ?? (seen === undefined ? undefined : { key: utf8Encode(seen), end: undefined });
    const found = searches.filter((grant) => entries !== undefined && grantsEntries(grant, entries));
    const isState = name === STATE_CALL.name;
    const isGranted = isState
      ? found.some(({ state }) => state === true)
      : calls.length === 1 && found.some(({ queries }) => queries?.includes(name));
    const lacking = isGranted ? undefined : isState ? this.toFollow() : toCall;
    const index = entries && indexAt(entries.key);
    if (lacking === undefined || index?.machine !== machine || calls.length > 1) return lacking;
    // A grant for this instance would leave the other results of the search refused.
    const more = isState ? { state: true } : { queries: [name] };
    const action = `${isState ? 'read the state of' : `call ${shown(name)} on`} the instances that the index ${shown(index.index)} finds`;
    return found[0] === undefined
      ? missingSearch(action, { ...index, ...more })
      : { action, grant: { ...found[0], ...more } };
  }

  #toCall(kind: 'call' | 'query', calls: Batch['calls'], question: Batch['question']): MissingRight | undefined {
    if (question === 'work') return { action: `retry or drop the effects and messages of ${this.#place}` };
    if (kind === 'query' && question === 'state') return this.toFollow();
    const refused = calls.find((call) => !this.mayCall(kind, call.name, question));
    if (refused === undefined) return undefined;
    const action = `call ${shown(refused.name)} on ${this.#place}`;
    // No function of a machine has this name. As a command, it is the removal of the instance.
    if (refused.name === STATE_CALL.name) return { action };
    const names = [refused.name];
    // A caller without the code does not know yet whether the name is a command or a query. It is only one of them.
    const lists =
      question === 'kind'
        ? { commands: names, queries: names }
        : kind === 'call'
          ? { commands: names }
          : { queries: names };
    return { action, ...this.#grantOf(lists) };
  }

  mayCall(kind: 'call' | 'query', name: string, question?: Batch['question']): boolean {
    const isIn = (list: 'commands' | 'queries'): boolean => this.#grants.some((grant) => grant[list]?.includes(name));
    if (kind === 'call') return isIn('commands');
    return isIn('queries') || (question === 'kind' && isIn('commands'));
  }

  toFollow(): MissingRight | undefined {
    if (this.#grants.some(({ follow }) => follow === true)) return undefined;
    const action = `follow the whole state of ${this.#place} (to follow a query, as a database requires, give the option query)`;
    return { action, ...this.#grantOf({ follow: true }) };
  }

  #grantOf(allowed: Pick<MachineGrant, 'commands' | 'queries' | 'follow'>): Omit<MissingRight, 'action'> {
    const { machine, key } = this.#instance;
    if (key !== undefined) return { grant: { machine, key, ...allowed } };
    return { grant: { machine, all: true, ...allowed }, narrowing: 'It also opens the instances that have keys' };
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
