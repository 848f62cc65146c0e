import { utf8Encode } from '@flotilla/bytes';
import { invalidArgument, shown } from '@flotilla/errors/internal';
import { KvStore } from '@flotilla/kv';
import type { AnyMachine, StateOf } from './define-machine.js';
import { InstanceCalls } from './instance/instance-calls.js';
import { headKeyOf } from './instance/instance-keys.js';
import { StoredInstance } from './instance/stored-instance.js';
import { encodeCall } from './instances.js';
import { settle } from './values/outcome.js';

/** The instances of a machine in one process, without a cluster. It runs them as a replica does. */
export class LocalModel<M extends AnyMachine> {
  readonly #machine: M;
  readonly #calls: InstanceCalls;
  readonly #store: KvStore;

  constructor(machine: M, store: KvStore = new KvStore()) {
    this.#machine = machine;
    this.#calls = new InstanceCalls(machine);
    this.#store = store;
  }

  /** Runs a command or a query, and returns or throws what its caller would get. */
  call(
    key: string | undefined,
    name: string,
    args: readonly unknown[],
    { now, seed }: { readonly now?: number; readonly seed?: number } = {},
  ): unknown {
    const { version, commands, queries } = this.#machine;
    const call = { key: utf8Encode(headKeyOf(key)), body: encodeCall(version, name, args, now, seed) };
    if (Object.hasOwn(queries, name)) return settle(this.#calls.query(this.#store, call));
    if (!Object.hasOwn(commands, name)) throw invalidArgument('name', `the machine has no command ${shown(name)}`);
    const outcome = this.#calls.command(this.#store, call);
    this.#store.commit();
    return settle(outcome);
  }

  /** The state of an instance. The caller must not change it. */
  state(key: string | undefined): StateOf<M> {
    const head = utf8Encode(headKeyOf(key));
    const loaded = this.#calls.load(new StoredInstance(this.#store, head), head);
    return this.#calls.runner.newestState(loaded) as StateOf<M>;
  }
}
