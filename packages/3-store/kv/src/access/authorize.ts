import { FlotillaError } from '@flotilla/errors';
import type { Command, Grant, KeyRange, Operation, PutOperation } from '@flotilla/protocol';
import {
  hasRange,
  isNamedKeyspace,
  isReservedKeyspace,
  mayAddData,
  namesMachines,
  namesReservedKeys,
  type OperationName,
  operationOf,
  reachOf,
  RESERVED_PREFIX,
  reservedKindOf,
  type Rights,
  shownKey,
  spansMachines,
  type TokenRights,
  toOneByteString,
  type Verb,
} from '@flotilla/protocol/internal';
import { allows, isGranted, keyGrantsOf, withoutWideGrants } from './granted-keys.js';
import { InstanceRights, rightsOnStateIn } from './machine-rights.js';
import { keysCovering, type MissingRight, refusalOf } from './missing-right.js';
import { permitCheck, recordedKeyspace, revokesPermit } from './permit-rights.js';
import { isIndexKey, maySearch, toSearch } from './search-rights.js';

/** Everything that a client can ask of a server, apart from a ping and presenting a token. */
export type AccessRequest =
  | { readonly kind: 'command'; readonly command: Command }
  | { readonly kind: 'watch'; readonly keyspace: number; readonly range: KeyRange }
  | { readonly kind: 'admin'; readonly request: { readonly op: OperationName } }
  | { readonly kind: 'keyspace'; readonly name: string }
  | { readonly kind: 'map' | 'session' | 'export' | 'verify' };

/**
 * The one check of every request, before it is proposed or served. It reads no data and no clock. What it does not know
 * is refused. The store checks who owns a lease: see `asOwner`.
 *
 * @throws {FlotillaError} PermissionDenied; Unauthorized for a client that has not said who it is
 */
export function authorize(rights: Rights, request: AccessRequest): void {
  const lacking = lackingRight(rights, request);
  if (lacking !== undefined) throw refusalOf(rights, lacking);
}

export function isAllowed(rights: Rights, request: AccessRequest): boolean {
  return rights.role !== 'anonymous' && lackingRight(rights, request) === undefined;
}

/** What the client would have to be allowed to do; undefined if it lacks nothing. */
function lackingRight(rights: Rights, request: AccessRequest): MissingRight | undefined {
  switch (rights.role) {
    case 'admin':
      return undefined;
    case 'client':
    case 'read-only': {
      const action = lackingForCertificate(rights.role, request);
      return action === undefined ? undefined : { action };
    }
    case 'token':
      return lackingForToken(rights, request);
    default:
      throw new FlotillaError('Unauthorized', {
        message: 'this address needs a token, or the proof of a certificate: connect(address, { token })',
        details: { reason: 'no token' },
      });
  }
}

function lackingForCertificate(role: 'client' | 'read-only', request: AccessRequest): string | undefined {
  switch (request.kind) {
    case 'admin':
      return operationOf(request.request.op).role === 'read-only'
        ? undefined
        : `administer the cluster (${request.request.op})`;
    case 'command':
      return role === 'client' || onlyReads(request.command.operation) ? undefined : 'write';
    case 'keyspace':
      return role === 'client' ? undefined : 'create keyspaces';
    case 'map':
    case 'session':
    case 'watch':
    case 'export':
    case 'verify':
      return undefined;
    default:
      return 'make this request';
  }
}

export function onlyReads(operation: Command['operation']): boolean {
  if (operation.kind === 'txn') return operation.success.every(onlyReads) && operation.failure.every(onlyReads);
  return operation.kind === 'range' || operation.kind === 'query' || operation.kind === 'leaseList';
}

function lackingForToken(rights: TokenRights, request: AccessRequest): MissingRight | undefined {
  switch (request.kind) {
    case 'map':
    case 'session':
      return undefined;
    case 'keyspace':
      if (keyGrantsOf(rights).some(({ keyspace }) => keyspace === request.name)) return undefined;
      return {
        action: `use the keyspace ${JSON.stringify(request.name)}`,
        grant: { keyspace: request.name, prefix: '', allow: ['read', 'write', 'lock'] },
        narrowing: 'It opens the whole keyspace, so name only the prefix and the verbs that are needed',
      };
    case 'watch':
      return new KeyRights(rights, request.keyspace).toRead(request.range);
    case 'command':
      // Where the token has no grant, `asOwner` makes this a check that changes nothing.
      if (revokesPermit(request.command) && mayTakeLocks(rights)) return undefined;
      return new KeyRights(rights, request.command.keyspace).toRun(request.command.operation);
    default:
      return { action: 'administer or export the cluster' };
  }
}

function mayTakeLocks(rights: TokenRights): boolean {
  return keyGrantsOf(rights).some(({ allow }) => allow.includes('lock') || allow.includes('write'));
}

function mayUseLeases(rights: TokenRights, keyspace: number): boolean {
  const has = (verb: Verb): boolean => keyGrantsOf(rights).some((grant) => allows(rights, grant, keyspace, verb));
  return has('write') || has('lock');
}

/** The rights of a token in one keyspace. Each method returns what is lacking. */
class KeyRights {
  readonly #rights: TokenRights;
  readonly #keyspace: number;

  constructor(rights: TokenRights, keyspace: number) {
    this.#rights = rights;
    this.#keyspace = keyspace;
  }

  toRun(operation: Command['operation']): MissingRight | undefined {
    switch (operation.kind) {
      case 'range':
        return this.toRead(reachOf(operation));
      case 'put':
        // `ignoreValue` fails for a missing key, so it reads.
        return this.#toWrite(operation, operation.prevKv || operation.ignoreValue) ?? this.#toRecordPermit(operation);
      case 'deleteRange':
        return this.#toWrite(operation, operation.prevKv);
      case 'number':
        return this.#toWrite(operation, true);
      case 'txn':
        return (
          firstOf(operation.compares, (compare) => this.#toReadInLog(compare)) ??
          firstOf(withLeasesLast([...operation.success, ...operation.failure]), (member) =>
            member.kind === 'range' ? this.#toReadInLog(member) : this.toRun(member),
          )
        );
      case 'leaseGrant':
      case 'leaseRevoke':
      case 'leaseKeepAlive':
      case 'leaseList':
        return this.#toUseLeases();
      case 'call':
      case 'query': {
        const instance = InstanceRights.of(this.#rights, this.#keyspace, operation.key);
        return instance === undefined
          ? { action: 'call a key that does not name an instance' }
          : instance.toRun(operation);
      }
      default:
        return { action: `run a command of the kind ${operation.kind}` };
    }
  }

  toRead(range: KeyRange): MissingRight | undefined {
    const keyspace = this.#keyspace;
    // A grant to read all keys shows no machine.
    const rights = namesMachines(keyspace, range) ? withoutWideGrants(this.#rights, keyspace) : this.#rights;
    if (isGranted(rights, keyspace, 'read', range) || this.#has('lock', range)) return undefined;
    if (maySearch(this.#rights, keyspace, range)) return undefined;
    if (isIndexKey(keyspace, range.key)) return toSearch(range) ?? this.#lackingKeys(['read'], range);
    const instance = rightsOnStateIn(this.#rights, keyspace, range);
    return instance === undefined ? this.#lackingToRead(range) : instance.toFollow();
  }

  #toWrite(operation: Operation & { readonly key: Uint8Array }, alsoReads: boolean): MissingRight | undefined {
    const range = { key: operation.key, end: operation.kind === 'deleteRange' ? operation.end : undefined };
    const keyspace = this.#keyspace;
    const isReserved = namesReservedKeys(keyspace, range);
    const isStep = isReserved && isStepOfLock(keyspace, operation);
    if (isStep && this.#has('lock', range)) return undefined;
    // A grant to write all keys lets its holder take locks in turn, but not break them or overwrite a machine.
    const rights = isReserved && !isStep ? withoutWideGrants(this.#rights, keyspace) : this.#rights;
    const toRead = alsoReads ? this.toRead(range) : undefined;
    if (isGranted(rights, keyspace, 'write', range)) return toRead;
    return (
      (isStep ? this.#lackingLock(range) : undefined) ??
      this.#lackingKeys(toRead === undefined ? ['write'] : ['read', 'write'], range)
    );
  }

  #toUseLeases(): MissingRight | undefined {
    if (mayUseLeases(this.#rights, this.#keyspace)) return undefined;
    return {
      action: `use leases or locks${this.#place}`,
      grant: this.#grantOf({ prefix: '' }, ['lock']),
      narrowing: 'It opens all locks, so name only the lock, or the keys to write, that are needed',
    };
  }

  /** A later holder of the lock would revoke the permit with its own rights. */
  #toRecordPermit(put: PutOperation): MissingRight | undefined {
    const keyspace = recordedKeyspace(this.#keyspace, put);
    if (keyspace === undefined || mayUseLeases(this.#rights, keyspace)) return undefined;
    return { action: `write under a lock into the keyspace ${keyspace}` };
  }

  /** Only a read outside the log can leave the keys of machines out. */
  #toReadInLog(range: KeyRange): MissingRight | undefined {
    if (!spansMachines(this.#keyspace, range)) return this.toRead(range);
    return { action: 'read a range with keys of machines in a transaction' };
  }

  #has(verb: Verb, range: KeyRange): boolean {
    return isGranted(this.#rights, this.#keyspace, verb, range);
  }

  #lackingToRead(range: KeyRange): MissingRight {
    const ofLock = namesReservedKeys(this.#keyspace, range) ? this.#lackingLock(range) : undefined;
    return ofLock ?? this.#lackingKeys(['read'], range);
  }

  /** Undefined unless the range lies in the queue of one lock or election. */
  #lackingLock(range: KeyRange): MissingRight | undefined {
    const { key, prefix } = keysCovering(range);
    const name = /^\{(?:lock|elect)\/([^}]+)\}/
      .exec(key ?? prefix ?? '')?.[1]
      ?.replaceAll(/%(?:25|7D)/g, decodeURIComponent);
    if (name === undefined) return undefined;
    return { action: `lock ${JSON.stringify(name)}${this.#place}`, grant: this.#grantOf({ key: name }, ['lock']) };
  }

  #lackingKeys(allow: readonly Verb[], range: KeyRange): MissingRight {
    const keys = keysCovering(range);
    const what =
      this.#keyspace === 0 && keys.prefix === RESERVED_PREFIX.machine
        ? 'the instances and tenants of all machines'
        : `${range.end === undefined ? 'the key' : 'all of the range that begins at'} ${JSON.stringify(shownKey(range.key))}`;
    return { action: `${allow.join(' and ')} ${what}${this.#place}`, grant: this.#grantOf(keys, allow) };
  }

  /** Undefined if no grant can name this keyspace. */
  #grantOf(keys: Pick<Grant, 'key' | 'prefix'>, allow: readonly Verb[]): Grant | undefined {
    const keyspace = isNamedKeyspace(this.#keyspace) ? this.#rights.nameOf(this.#keyspace) : this.#keyspace;
    if (keyspace === undefined || isReservedKeyspace(this.#keyspace)) return undefined;
    // A grant of all keys must name its keyspace.
    return keyspace === 0 && keys.prefix !== '' ? { ...keys, allow } : { keyspace, ...keys, allow };
  }

  get #place(): string {
    const keyspace = this.#keyspace;
    if (keyspace === 0) return '';
    const name = isNamedKeyspace(keyspace) ? this.#rights.nameOf(keyspace) : undefined;
    return ` in the keyspace ${JSON.stringify(name ?? keyspace)}`;
  }
}

/** Contenders enter a queue with a lease of their own, and leave it by ending that. None can remove another. */
function isStepOfLock(keyspace: number, operation: Operation & { readonly key: Uint8Array }): boolean {
  const key = toOneByteString(operation.key);
  const kind = reservedKindOf(keyspace, key);
  if (operation.kind === 'deleteRange') return operation.end === undefined && kind === 'permit';
  if (operation.kind !== 'put') return false;
  return kind === 'permit' || (kind === 'lock' && operation.lease !== 0 && key.endsWith(`/${operation.lease}`));
}

/** The grant for a key or a lock allows leases too, and is narrower than the one that a refused lease names. */
function withLeasesLast<O extends Command['operation']>(operations: readonly O[]): O[] {
  return operations.toSorted((a, b) => Number(a.kind === 'leaseGrant') - Number(b.kind === 'leaseGrant'));
}

function firstOf<T>(items: readonly T[], lacking: (item: T) => MissingRight | undefined): MissingRight | undefined {
  for (const item of items) {
    const found = lacking(item);
    if (found !== undefined) return found;
  }
  return undefined;
}

/**
 * The command in the name of a token's subject. It can then use no lease of another, visits fewer keys, sees no
 * machine that it does not name, and is under the quota of visitors. Unchanged if none of that matters.
 */
export function asOwner<C extends Command>(rights: TokenRights, command: C): C {
  const { keyspace, operation } = command;
  if (operation.kind === 'leaseRevoke' && revokesPermit(command)) {
    return mayUseLeases(rights, keyspace) ? command : permitCheck(command, operation.lease);
  }
  const needsOwner =
    command.owner !== undefined ||
    command.guard !== undefined ||
    usesLease(operation) ||
    mayAddData(operation) ||
    (operation.kind === 'range' ? spansMachines(keyspace, operation) : hasRange(operation));
  return needsOwner ? { ...command, owner: rights.owner } : command;
}

function usesLease(operation: Command['operation']): boolean {
  if (operation.kind === 'txn') return operation.success.some(usesLease) || operation.failure.some(usesLease);
  return operation.kind === 'put' ? operation.lease !== 0 : operation.kind.startsWith('lease');
}
