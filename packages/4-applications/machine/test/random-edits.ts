// Random programs of ordinary JavaScript, for comparing a machine with plain values.
import * as fc from 'fast-check';

const recordOf = (n: number, padding: number) => ({
  n,
  at: new Date(n),
  bytes: Uint8Array.of(n),
  text: 'x'.repeat(padding),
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
