// The typed machines of the members. They are plain definitions, since each build has its own `defineMachine`.
import type { CommandContext } from 'flotilla';

interface Item {
  readonly id: number;
  owner: number;
  readonly title: string;
}

interface List {
  count: number;
  total: number;
  readonly items: Item[];
}

interface Tables {
  readonly map: Map<string, Item>;
  readonly object: Record<string, Item>;
}

interface Order {
  by: string;
  cents: number;
}

/** The ways to read all items of a list. */
export type Scan = 'filter' | 'find' | 'map' | 'reduce' | 'iteration';

const OWNERS = 50;

const SCANS: Readonly<Record<Scan, (items: readonly Item[]) => number>> = {
  filter: (items) => items.filter(({ owner }) => owner === 1).length,
  find: (items) => items.find(({ id }) => id < 0)?.owner ?? 0,
  map: (items) => items.map(({ title }) => title).length,
  reduce: (items) => items.reduce((total, { owner }) => total + owner, 0),
  iteration: sumOfOwners,
};

function sumOfOwners(items: Iterable<Item>): number {
  let total = 0;
  for (const { owner } of items) total += owner;
  return total;
}

const itemOf = (id: number): Item => ({ id, owner: id % OWNERS, title: `Title ${id}` });

export const list = {
  initial: (): List => ({ count: 0, total: 0, items: [] }),
  commands: {
    add(state: List): void {
      state.items.push(itemOf(state.count++));
    },
    fill(state: List, count: number): void {
      for (let done = 0; done < count; done++) state.items.push(itemOf(state.count++));
    },
    toggle({ items }: List, id: number): void {
      const item = items.find((each) => each.id === id);
      if (item !== undefined) item.owner ^= 1;
    },
    rotate({ items }: List): void {
      items.push(items.shift() as Item);
    },
    scanAndStore(state: List, scan: Scan): void {
      state.total += 1 + SCANS[scan](state.items);
    },
    setTimers(this: CommandContext, _: List, count: number): void {
      for (let done = 0; done < count; done++) this.schedule(this.now, 'tick');
    },
    sendMessages(this: CommandContext, _: List, count: number, to: string): void {
      for (let done = 0; done < count; done++) this.send('list', to, 'tick');
    },
    tick(state: List): void {
      state.count++;
    },
  },
  queries: {
    count: (state: List): number => state.count,
    last: ({ items }: List, count: number): Item[] => items.slice(-count),
    scan: ({ items }: List, scan: Scan): number => SCANS[scan](items),
  },
};

export const tables = {
  initial: (): Tables => ({ map: new Map(), object: {} }),
  commands: {
    fill({ map, object }: Tables, from: number, to: number): void {
      for (let id = from; id < to; id++) map.set(`i${id}`, (object[`i${id}`] = itemOf(id)));
    },
  },
  queries: {
    scan: ({ map, object }: Tables, kind: 'Map' | 'object'): number =>
      sumOfOwners(kind === 'Map' ? map.values() : Object.values(object)),
  },
};

export const order = {
  initial: (): Order => ({ by: '', cents: 0 }),
  commands: {
    place(state: Order, by: string, cents: number): void {
      Object.assign(state, { by, cents });
    },
  },
  queries: {},
  indexes: { by: ({ by, cents }: Order): [string, number] => [by, cents] },
};
