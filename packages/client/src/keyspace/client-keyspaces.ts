import { CALL_RULES } from '../data/arguments.js';
import type { Caller } from '../data/call.js';
import { callRules, checkCall, DRY_RUN } from '../data/option-rules.js';
import type { CallOptions } from '../data/requests.js';
import { AskedDirectory } from './asked-directory.js';
import { Binding } from './binding.js';
import { boundKeyspace, type KeyspaceParts } from './bound-keyspace.js';
import { Directory, type Entry } from './directory.js';
import type { Keyspace, KeyspaceInfo, Keyspaces } from './keyspace-api.js';
import { checkKeyspaceName } from './keyspace-name.js';
import { type NamedCall, NamedCalls } from './named-calls.js';

const LIST_RULES = callRules('keyspaces.list', CALL_RULES, 'prefix|limit|filter.*|match|pattern|group');
const DROP_RULES = callRules('keyspaces.drop', CALL_RULES, DRY_RUN, 'if.*|only.*|unless.*|keep.*|prefix');

/** The named keyspaces, as one client sees them. */
export class ClientKeyspaces implements Keyspaces {
  readonly #parts: KeyspaceParts;
  readonly #directory: Directory | AskedDirectory;
  readonly #calls: NamedCalls;

  constructor(parts: KeyspaceParts, caller: Caller) {
    this.#parts = parts;
    this.#directory = parts.settings.hasToken
      ? new AskedDirectory(parts.view)
      : new Directory(parts.client, parts, caller);
    this.#calls = new NamedCalls(this.#directory, parts.coordination, parts);
  }

  /** @throws {FlotillaError} InvalidArgument */
  named(name: string): Keyspace {
    checkKeyspaceName(name);
    return boundKeyspace(this.#parts, new Binding(name, (call) => (this.#parts.gate ?? this).runNamed(name, call)));
  }

  runNamed<T>(name: string, call: NamedCall<T>): Promise<T> {
    return this.#calls.run(name, call);
  }

  numbered(id: number): Keyspace {
    const binding = new Binding(String(id), (call) =>
      call.send({ ...call.options, keyspace: id }, { id, revision: 0 }),
    );
    return boundKeyspace(this.#parts, binding);
  }

  async list(options: CallOptions = {}): Promise<readonly KeyspaceInfo[]> {
    checkCall(options, LIST_RULES);
    return this.#directory.list(options);
  }

  /** What a name stands for now. @throws {FlotillaError} InvalidArgument */
  entry(name: string, create: boolean): Promise<Entry | undefined> {
    checkKeyspaceName(name);
    return create ? this.#directory.open(name) : this.#directory.find(name);
  }

  /** Cheaper than `list`, which counts all keys. */
  async names(call: CallOptions): Promise<string[]> {
    return (await this.#directory.entries(call)).map(([name]) => name);
  }

  async drop(name: string, options: CallOptions = {}): Promise<boolean> {
    checkKeyspaceName(name);
    checkCall(options, DROP_RULES);
    return this.#directory.drop(name, options);
  }
}

/** A keyspace by its name or number, for the command line. Keyspace 0 is the client itself. */
export function keyspaceOf(client: KeyspaceParts['client'], keyspace: string | number): Keyspace {
  if (typeof keyspace === 'string') return client.keyspace(keyspace);
  return keyspace === 0 ? client : (client.keyspaces as ClientKeyspaces).numbered(keyspace);
}

export function keyspaceNames(client: KeyspaceParts['client'], call: CallOptions): Promise<string[]> {
  return (client.keyspaces as ClientKeyspaces).names(call);
}

export function keyspaceEntry(
  client: KeyspaceParts['client'],
  name: string,
  create: boolean,
): Promise<Entry | undefined> {
  return (client.keyspaces as ClientKeyspaces).entry(name, create);
}
