// A member of a cluster with a typed machine, as a child process of the benchmark. It makes its own load.
import { setTimeout as delay } from 'node:timers/promises';
import type { FlotillaClient } from '@flotilla/client';
import { startKvNode } from '@flotilla/kv/endpoint';
import { defineMachine, groupsOfMachine, type Instances, instancesOf } from '@flotilla/machine/internal';
import { systemRuntime as runtime } from '@flotilla/runtime/system';
import { openNodeStorage } from '@flotilla/storage-node';
import { webSocketTransport } from '@flotilla/transport-ws';
import { type Load, runLoad } from '../figures/load.js';
import { connect } from '../processes/local-servers.js';
import { answerCalls } from '../processes/remote.js';

export type Write = 'command' | 'put';
export type FollowedQuery = 'shared' | 'own';

/** The calls that the benchmark makes to this process. */
export interface MachineMember {
  start(folder: string, listen: string, seeds: readonly string[]): Promise<void>;
  /** Writes once to each of the keys from `from` to before `to`. */
  fill(write: Write, from: number, to: number): Promise<void>;
  /** Writes to random ones of the first `keys` keys. */
  load(write: Write, keys: number, callers: number, seconds: number): Promise<Load>;
  /** Creates the first `keys` instances, each with this many timers that are due in a day. */
  remind(keys: number, timers: number): Promise<void>;
  /**
   * In place of `start`: connects clients that follow a query of the first instance, and waits for their first results.
   */
  follow(endpoints: readonly string[], query: FollowedQuery, clients: number): Promise<void>;
  /** How many results they have got after those. */
  results(): Promise<number>;
  /** Starts effects on random ones of the first `keys` instances, one at a time. */
  notify(keys: number, effects: number): Promise<void>;
  /** For each effect that has started here since the last call: the time since its call was made, in ms. */
  effectDelays(): Promise<number[]>;
  /** Creates an instance with this many users. */
  enrol(users: number): Promise<void>;
  /** The mean processor time of a call about a random user of that instance, in µs. */
  cost(name: 'credit' | 'user', users: number, calls: number): Promise<number>;
}

interface User {
  readonly name: string;
  readonly email: string;
  credits: number;
}

/** The processes of one computer share this clock. In ms. */
const sharedNow = (): number => Number(process.hrtime.bigint() / 1_000n) / 1_000;
const effectDelays: number[] = [];

const warehouse = defineMachine({
  initial: (): { stock: Map<string, number>; users?: Map<string, User> } => ({ stock: new Map() }),
  commands: {
    add(state, item: string, count: number) {
      state.stock.set(item, (state.stock.get(item) ?? 0) + count);
    },
    remind(_state, timers: number) {
      for (let n = 0; n < timers; n++) this.schedule(this.now + 86_400_000, 'add', 'apple', 1);
    },
    notify(_state, calledAt: number) {
      this.effect('mail', [calledAt]);
    },
    enrol(state, count: number) {
      state.users = new Map();
      for (let n = 0; n < count; n++)
        state.users.set(`user-${n}`, { name: `Person number ${n}`, email: `person${n}@example.org`, credits: 0 });
    },
    credit(state, id: string) {
      const user = state.users?.get(id);
      return user && ++user.credits;
    },
  },
  queries: {
    user: (state, id: string) => state.users?.get(id),
    shared: (state) => state.stock,
    own(state) {
      return { caller: this.caller, stock: state.stock };
    },
  },
  effects: { mail: (calledAt: number) => effectDelays.push(sharedNow() - calledAt) },
});

const ITEMS = ['apple', 'pear', 'plum', 'cherry'];
/** About the size of a stored warehouse. */
const VALUE = new Uint8Array(64);
const FILLERS = 128;

let results = 0;
let instances: Instances<typeof warehouse>;
let writes: Record<Write, (key: number) => Promise<unknown>>;

function writesOf(client: FlotillaClient): typeof writes {
  let count = 0;
  return {
    command: (key) => instances.of(`warehouse-${key}`).add(ITEMS[count++ % ITEMS.length] as string, 1),
    put: (key) => client.put(`warehouse-${key}`, VALUE),
  };
}

async function forEachKey(from: number, to: number, write: (key: number) => Promise<unknown>): Promise<void> {
  let next = from;
  const filler = async (): Promise<void> => {
    while (next < to) await write(next++);
  };
  await Promise.all(Array.from({ length: FILLERS }, filler));
}

answerCalls<MachineMember>({
  start: async (folder, listen, seeds) => {
    const { node } = await startKvNode({
      config: { listen: [listen], seeds },
      transports: [webSocketTransport({ runtime })],
      storage: await openNodeStorage({ folder, runtime }),
      groups: groupsOfMachine(warehouse),
    });
    await node.whenReady();
    const client = await connect([listen]);
    instances = instancesOf(warehouse, client);
    writes = writesOf(client);
  },
  follow: (endpoints, query, clients) =>
    forEachKey(0, clients, async () => {
      const live = (await connect(endpoints)).machine<typeof warehouse>().follow('warehouse-0', { query });
      const iterator = live[Symbol.asyncIterator]();
      await iterator.next();
      void (async () => {
        while ((await iterator.next()).done !== true) results++;
      })();
    }),
  results: async () => results,
  enrol: (users) => instances.of(`${users} users`, { timeoutMs: 60_000 }).enrol(users),
  cost: async (name, users, calls) => {
    const instance = instances.of(`${users} users`);
    const before = process.cpuUsage();
    for (let call = 0; call < calls; call++) await instance[name](`user-${Math.floor(runtime.random() * users)}`);
    const { user, system } = process.cpuUsage(before);
    return (user + system) / calls;
  },
  notify: async (keys, effects) => {
    for (let n = 0; n < effects; n++)
      await instances.of(`warehouse-${Math.floor(runtime.random() * keys)}`).notify(sharedNow());
  },
  effectDelays: async () => effectDelays.splice(0),
  fill: (write, from, to) => forEachKey(from, to, writes[write]),
  remind: (keys, timers) =>
    forEachKey(0, keys, (key) => instances.of(`warehouse-${key}`, { timeoutMs: 60_000 }).remind(timers)),
  load: (write, keys, callers, seconds) =>
    runLoad(callers, delay(1_000 * seconds), () => writes[write](Math.floor(runtime.random() * keys))),
});
