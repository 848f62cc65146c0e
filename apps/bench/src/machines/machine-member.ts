// A member of a cluster with a typed machine, as a child process of the benchmark. It makes its own load.
import { setTimeout as delay } from 'node:timers/promises';
import type { FlotillaClient } from '@flotilla/client';
import { startKvNode } from '@flotilla/kv/endpoint';
import { defineMachine } from '@flotilla/machine';
import { groupsOfMachine, instancesOf } from '@flotilla/machine/internal';
import { systemRuntime as runtime } from '@flotilla/runtime/system';
import { openNodeStorage } from '@flotilla/storage-node';
import { webSocketTransport } from '@flotilla/transport-ws';
import { type Load, runLoad } from '../figures/load.js';
import { connect } from '../processes/local-servers.js';
import { answerCalls } from '../processes/remote.js';

export type Write = 'command' | 'put';

/** The calls that the benchmark makes to this process. */
export interface MachineMember {
  start(folder: string, listen: string, seeds: readonly string[]): Promise<void>;
  /** Writes once to each of the keys from `from` to before `to`. */
  fill(write: Write, from: number, to: number): Promise<void>;
  /** Writes to random ones of the first `keys` keys. */
  load(write: Write, keys: number, callers: number, seconds: number): Promise<Load>;
}

const warehouse = defineMachine({
  initial: () => ({ stock: new Map<string, number>() }),
  commands: {
    add(state, item: string, count: number) {
      state.stock.set(item, (state.stock.get(item) ?? 0) + count);
    },
  },
});

const ITEMS = ['apple', 'pear', 'plum', 'cherry'];
/** About the size of a stored warehouse. */
const VALUE = new Uint8Array(64);
const FILLERS = 128;

let writes: Record<Write, (key: number) => Promise<unknown>>;

function writesOf(client: FlotillaClient): typeof writes {
  const instances = instancesOf(warehouse, client);
  let count = 0;
  return {
    command: (key) => instances.of(`warehouse-${key}`).add(ITEMS[count++ % ITEMS.length] as string, 1),
    put: (key) => client.put(`warehouse-${key}`, VALUE),
  };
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
    writes = writesOf(await connect([listen]));
  },
  fill: async (write, from, to) => {
    let next = from;
    const filler = async (): Promise<void> => {
      while (next < to) await writes[write](next++);
    };
    await Promise.all(Array.from({ length: FILLERS }, filler));
  },
  load: (write, keys, callers, seconds) =>
    runLoad(callers, delay(1_000 * seconds), () => writes[write](Math.floor(runtime.random() * keys))),
});
