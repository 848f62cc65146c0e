import type { FollowOptions, FollowQueryOptions, Live, QueryResult } from '@flotilla/client';
import { liveOf } from '@flotilla/client/internal/machine';
import { check, isFlotillaError, SIGNAL, withOutcome } from '@flotilla/errors/internal';
import type {
  AnyMachine,
  Instance,
  InstanceOptions,
  InstanceReport,
  Instances,
  Listing,
  ListWorkOptions,
  MigrateAllOptions,
  MigrationProgress,
  RetryWorkOptions,
  Search,
  StateOf,
  WorkItem,
} from '@flotilla/machine';
import { decodeValue, encodeForMember, instancesOf, isEqual } from '@flotilla/machine/internal';
import { type InstanceKey, keyInArguments, NO_KEY } from '@flotilla/protocol/internal';
import type { Service } from './tab-connection.js';
import type { TabHost } from './tab-host.js';

type Methods = Readonly<Record<string, (...args: unknown[]) => Promise<unknown>>>;
type Follow<M extends AnyMachine> = (instances: Instances<M>, options: FollowOptions) => AsyncIterable<unknown>;
type Call<M extends AnyMachine, T> = (instances: Instances<M>, signal: AbortSignal, service: Service) => Promise<T>;

/** The instances of a member while one service lasts. `ended` also aborts when the member stops. */
interface Served<M extends AnyMachine> {
  readonly service: Service;
  readonly instances: Instances<M>;
  readonly ended: AbortSignal;
}

/** The calls of one member. They keep the tabs awake, and end as soon as the replicas fail or the member stops. */
export class TabInstances<M extends AnyMachine> implements Instances<M> {
  readonly #machine: M;
  readonly #host: TabHost;
  readonly #stopped: AbortSignal;
  #served: Served<M> | undefined;

  constructor(machine: M, host: TabHost, stopped: AbortSignal) {
    this.#machine = machine;
    this.#host = host;
    this.#stopped = stopped;
  }

  of(...given: Parameters<Instances<M>['of']>): Instance<M> {
    const [key = NO_KEY, options] = given;
    const methods = Object.keys(this.#current().instances.of(...given)).map((name) => {
      const isCommand = Object.hasOwn(this.#machine.commands, name);
      const method = async (...passed: unknown[]): Promise<unknown> => {
        // The call may wait for a leading tab, or be repeated, and its caller may change the arguments meanwhile.
        const args = decodeValue(encodeForMember(passed, 'arguments')) as unknown[];
        const call: Call<M, unknown> = async (instances, signal) =>
          (instances.of(key, { ...options, signal }) as Methods)[name]?.(...args);
        return isCommand ? this.#write(call, options?.signal) : this.read(call, options?.signal);
      };
      return [name, method];
    });
    return Object.fromEntries(methods) as Instance<M>;
  }

  follow<Name extends keyof M['queries'] & string>(
    key: InstanceKey,
    options: FollowQueryOptions<M, Name>,
  ): Live<QueryResult<M, Name>>;
  follow(key?: InstanceKey, options?: FollowOptions): Live<Readonly<StateOf<M>>>;
  follow(...given: [key?: InstanceKey, options?: FollowOptions]): Live<unknown> {
    const [key, options = {}] = [keyInArguments(given) ?? NO_KEY, given[1]];
    // Only checks the arguments, since nothing iterates it.
    this.#current().instances.follow(key, options);
    return this.#live((instances, own) => instances.follow(key, own), options);
  }

  async remove(...given: Parameters<Instances<M>['remove']>): Promise<boolean> {
    const [key, options] = [keyInArguments(given) ?? NO_KEY, given[1]];
    return await this.#write((instances, signal) => instances.remove(key, { ...options, signal }), options?.signal);
  }

  readonly list: Instances<M>['list'] = (options) =>
    this.#listing((instances, signal) => instances.list({ ...options, signal } as never), options?.signal);

  readonly find: Instances<M>['find'] = (index, options) => {
    const open = (instances: Instances<M>, signal: AbortSignal | undefined): Search<unknown> =>
      instances.find(index, { ...options, signal } as never);
    const follow = (given: FollowOptions = {}): Live<never> => {
      // Only checks the arguments, since nothing iterates it.
      open(this.#current().instances, options?.signal).follow(given);
      const signals = [given.signal, options?.signal].filter((each) => each !== undefined);
      const pagesOf: Follow<M> = (instances, own) => open(instances, undefined).follow(own);
      return this.#live(pagesOf, { ...given, signal: AbortSignal.any(signals) }) as Live<never>;
    };
    return { ...this.#listing(open, options?.signal), follow };
  };

  migrateAll(options?: MigrateAllOptions): Promise<MigrationProgress> {
    return this.read((instances, signal) => instances.migrateAll({ ...options, signal }), options?.signal);
  }

  #listing(
    open: (instances: Instances<M>, signal: AbortSignal) => Listing<unknown>,
    given: AbortSignal | undefined,
  ): Listing<never> {
    const listing: Listing<unknown> = {
      page: () => this.read((instances, signal) => open(instances, signal).page(), given),
      count: () => this.read((instances, signal) => open(instances, signal).count(), given),
      [Symbol.asyncIterator]: () => this.#readAll(open, given)[Symbol.asyncIterator](),
    };
    return listing as Listing<never>;
  }

  listWork(options?: ListWorkOptions): AsyncIterable<WorkItem> {
    return this.#readAll((instances, signal) => instances.listWork({ ...options, signal }), options?.signal);
  }

  retryWork(key: InstanceKey, id: string, options?: RetryWorkOptions): Promise<boolean> {
    return this.#write((instances, signal) => instances.retryWork(key, id, { ...options, signal }), options?.signal);
  }

  dropWork(key: InstanceKey, id: string, options?: Omit<InstanceOptions, 'consistency'>): Promise<boolean> {
    return this.#write((instances, signal) => instances.dropWork(key, id, { ...options, signal }), options?.signal);
  }

  /** A list is read at once, since the tabs may rest while the page uses it. */
  async *#readAll<T>(
    list: (instances: Instances<M>, signal: AbortSignal) => AsyncIterable<T>,
    given: AbortSignal | undefined,
  ): AsyncIterable<T> {
    yield* await this.read(async (instances, signal) => {
      const items = [];
      for await (const item of list(instances, signal)) items.push(item);
      return items;
    }, given);
  }

  async show(...given: Parameters<Instances<M>['show']>): Promise<InstanceReport<StateOf<M>> | undefined> {
    const [key, options] = [keyInArguments(given) ?? NO_KEY, given[1]];
    return await this.read((instances, signal) => instances.show(key, { ...options, signal }), options?.signal);
  }

  /** A read changes nothing, so it starts again when its service ends. */
  async read<T>(call: Call<M, T>, signal: AbortSignal | undefined): Promise<T> {
    for (;;) {
      if (this.#stopped.aborted) throw withOutcome(this.#stopped.reason, 'definite');
      const { instances, ended, service } = this.#current();
      try {
        return await this.#host.activity.during(() => call(instances, either(ended, signal), service));
      } catch (error) {
        if (!ended.aborted) throw error;
      }
    }
  }

  async #write<T>(call: Call<M, T>, signal: AbortSignal | undefined): Promise<T> {
    const { instances, ended, service } = this.#current();
    const refusal: unknown = ended.reason ?? service.failure;
    if (refusal !== undefined) throw withOutcome(refusal, 'definite');
    try {
      return await this.#host.activity.during(() => call(instances, either(ended, signal), service));
    } catch (error) {
      throw ended.aborted && isFlotillaError(error) ? withOutcome(ended.reason, error.outcome) : error;
    }
  }

  #live(follow: Follow<M>, options: FollowOptions): Live<unknown> {
    const owner = { runtime: this.#host.activity.runtime, closing: () => this.#stopped };
    return liveOf(
      (given) => this.#valuesOf(follow, given),
      options,
      () => owner,
    );
  }

  /** Ends without an error if the page asks for it, as the clean-up of a component does. */
  async *#valuesOf(follow: Follow<M>, options: FollowOptions): AsyncGenerator {
    const { signal } = options;
    let last: { readonly value: unknown } | undefined;
    while (!this.#stopped.aborted && signal?.aborted !== true) {
      const { instances, ended } = this.#current();
      const interrupted = either(ended, signal);
      this.#host.activity.wakeAll();
      try {
        // The first value from another tab's replica may be the last one from the former's.
        let mayRepeat = true;
        for await (const value of follow(instances, { ...options, signal: interrupted })) {
          if (interrupted.aborted) break;
          if (!mayRepeat || last === undefined || !isEqual(value, last.value)) yield (last = { value }).value;
          mayRepeat = false;
        }
        if (!interrupted.aborted) return;
      } catch (error) {
        if (!interrupted.aborted) throw error;
      }
    }
  }

  #current(): Served<M> {
    const { connection, nodes } = this.#host;
    const { service } = connection;
    if (this.#served?.service !== service) {
      const instances = instancesOf(this.#machine, () => service.client(), { node: () => [...nodes][0]?.nodeId ?? 0 });
      this.#served = { service, instances, ended: AbortSignal.any([this.#stopped, service.ended]) };
    }
    return this.#served;
  }
}

function either(ours: AbortSignal, callers: AbortSignal | undefined): AbortSignal {
  if (callers === undefined) return ours;
  check('signal', callers, SIGNAL);
  return AbortSignal.any([ours, callers]);
}
