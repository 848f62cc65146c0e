// Random programs of ordinary JavaScript, for comparing a machine with plain values.
import { copyOf } from '@flotilla/machine-format/internal';
import * as fc from 'fast-check';

const recordOf = (n: number, padding: number) => ({
  n,
  at: new Date(n),
  bytes: Uint8Array.of(n),
  text: 'x'.repeat(padding),
  nested: { tags: [n, { n }], kinds: new Set([n]), byName: new Map([['n', { n }]]) },
});

/** With a padding of 900, each container is large. */
export function initialOf(padding: number) {
  const records = () => [0, 1, 2, 3, 4, 5].map((n) => recordOf(n, padding));
  return {
    map: new Map(records().map((record) => [record.n, record])),
    list: records(),
    fields: Object.fromEntries(records().map((record) => [`f${record.n}`, record])),
    set: new Set<unknown>(records().map(({ n, text }) => text + n)),
    objects: new Set(records()),
    other: undefined as unknown,
  };
}

type State = ReturnType<typeof initialOf>;

const clone = structuredClone;
const fresh = (n: number) => recordOf(n, 0);

const SCANS = ['forEach', 'some', 'every', 'find', 'findIndex', 'filter', 'map', 'findLast'] as const;
type Item = State['list'][number];

/** What a callback may do to the array that it visits. */
function disturb(list: Item[], n: number): void {
  if (n % 4 === 1) list.pop();
  else if (n % 4 === 2) list.shift();
  else if (n % 4 === 3 && list.length < 12) list.unshift(fresh(n));
}

const scanWith = (name: (typeof SCANS)[number]) => (state: State, n: number) => {
  const seen: unknown[] = [];
  const visit = function (this: unknown, item: Item | undefined, at: number, list: Item[]) {
    seen.push([this, at, item?.n, item === list[at], list === state.list]);
    if (item !== undefined && at === n) item.nested.byName.get('n')!.n++;
    disturb(list, n);
    return name === 'every' ? at < n : at >= n && at % 2;
  };
  const result: unknown = Reflect.apply(state.list[name], state.list, [visit, n]);
  return [seen, copyOf(result), Array.isArray(result) && Object.keys(result)];
};

function errorOf(code: () => unknown): unknown {
  try {
    return copyOf(code());
  } catch (error) {
    return (error as Error).name;
  }
}

const EDITS: Record<string, (state: State, n: number) => unknown> = {
  set: ({ map }, n) => map.set(n, fresh(n)).size,
  unset: ({ map }, n) => [map.delete(n), map.has(n), map.get(n)],
  touch: ({ map, list }, n) => map.get(n)?.at.setTime(n * 1_000 + list.length),
  moveToEnd({ map }, n) {
    const entry = map.get(n);
    if (entry !== undefined && map.delete(n)) map.set(n, entry);
    return [...map.keys()];
  },
  changeWhileIterating({ map }, n) {
    const seen = [];
    for (const [key] of map) {
      seen.push(key);
      map.delete(key + 2);
      if (key === n) map.set(key + 10, fresh(n));
    }
    return seen;
  },
  continueIterating({ map }) {
    const keys = map.keys();
    const [first] = keys;
    return [first, ...keys];
  },
  clear: ({ map }, n) => n === 0 && map.clear(),
  forEach: ({ map }, n) => map.forEach((record, key, own) => (record.n += n + key + own.size)),
  borrowedMethod: ({ map }, n) => Map.prototype.has.call(map, n),
  push: ({ list }, n) => list.push(fresh(n), fresh(n + 1)),
  pop: ({ list }) => list.pop()?.n,
  rotate: ({ list }) => list.length > 0 && list.push(list.shift()!),
  unshift: ({ list }, n) => list.unshift(fresh(n)),
  splice: ({ list }, n) => list.splice(n - 3, n % 3, ...(n % 2 === 0 ? [fresh(n)] : [])).length,
  cut: ({ list }, n) => (n % 2 === 0 ? list.splice(n).length : (list.length = Math.min(n, list.length))),
  assign: ({ list }, n) => (list[Math.min(n, list.length)] = fresh(n)),
  sort: ({ list }) => void list.sort((a, b) => b.n - a.n),
  filter: (state, n) => (state.list = state.list.filter((item) => item.n !== n)).length,
  flip: ({ list, set }, n) => list.find((item) => item.n >= n)?.bytes.fill(set.size),
  identity: ({ list }, n) => [list.indexOf(list[n]!), Array.isArray(list), Object.keys(list), n in list],
  share: ({ list, map }, n) => list[n] && map.set(n, list[n]).get(n)!.n++,
  field: ({ fields }, n) => (`f${n}` in fields ? delete fields[`f${n}`] : (fields[`f${n}`] = fresh(n))),
  integerField: ({ fields }, n) => Object.keys(Object.assign(fields, { [n]: fresh(n) })),
  spread: (state, n) => void (state.fields = { [`f${n}`]: fresh(n), ...state.fields }),
  json: ({ fields, list }) => JSON.stringify([fields, list]).length,
  toggle: ({ set }, n) => set.delete(n) || set.add(n).size,
  takeFirst: ({ set }) => set.delete(set.values().next().value),
  changeMember: ({ objects }, n) => [...objects][n % 6]!.n++,
  alias: (state, n) => void (state.other = n % 2 === 0 ? state.map : Object.freeze({ list: state.list })),
  group: (state) => void (state.other = Object.assign(Object.create(null), { all: state.list.map(({ n }) => n) })),
  clone: (state, n) => void (state.other = (n % 2 === 0 ? structuredClone : clone)([state.map, state.fields])),
  ...Object.fromEntries(SCANS.map((name) => [`scan by ${name}`, scanWith(name)])),
  reduce: ({ list }, n) =>
    list.reduce((seen: unknown[], item, at, own) => (disturb(own, n), [...seen, item.n++, at, own === list]), []),
  reduceFromFirst: ({ list }, n) =>
    errorOf(() => list.reduce((last, item) => (disturb(list, n), item.n > n ? last : item)).n),
  noCallback: ({ list }, n) => errorOf(() => (n % 2 === 0 ? list.map(n as never) : list.reduce(n as never))),
  loop({ list }, n) {
    const seen = [];
    for (const [at, item] of list.entries()) {
      seen.push(at, item.nested.tags.push(n));
      disturb(list, n);
    }
    return seen;
  },
  continueLoop({ list }, n) {
    const items = list.values();
    const [first] = items;
    const rest = [...items];
    list.push(fresh(n));
    return [first === list[0], rest.map((item) => list.indexOf(item)), items.next().done, [...list.keys()]];
  },
  otherReceiver({ list, map }, n) {
    const [items, entries] = [[fresh(n)], new Map()];
    map.set.call(entries, n, fresh(n));
    return [
      list.push.call(items, fresh(1)),
      list.map.call(items, (item) => item.n),
      entries.size,
      list.map === list.map,
    ];
  },
  twoLoops({ map }, n) {
    const [one, other] = [map.values(), map.entries()];
    const ahead = [one.next().value, one.next().value];
    if (n % 2 === 0) map.set(n, fresh(n));
    const seen = [...other].map(([key, record], at) => [
      record === ahead[at],
      n > 3 && record === map.get(key),
      record.n++,
    ]);
    return [seen, [...one].map((record) => record.n++)];
  },
  reorder({ list }, n) {
    const item = list[n];
    if (item !== undefined && Reflect.deleteProperty(item, 'text')) item.text = '';
  },
  freeze: ({ objects }) => Object.isFrozen(Object.freeze(objects)),
};

type Steps = readonly (readonly [name: string, n: number])[];

export const EDIT_STEPS: fc.Arbitrary<Steps> = fc.array(fc.tuple(fc.constantFrom(...Object.keys(EDITS)), fc.nat(7)), {
  minLength: 1,
  maxLength: 6,
});

export function edit(state: State, steps: Steps, fails = false): unknown {
  const results = steps.map(([name, n]) => EDITS[name]!(state, n));
  if (fails) throw new Error('refused');
  return results;
}
