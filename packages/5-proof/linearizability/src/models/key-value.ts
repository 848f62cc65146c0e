import { type Model, type ModelOperation, show } from '../model/model.js';
import { structurallyEqual } from '../model/structure.js';
import { INITIAL, type UniqueWriteRole, ValueNumbers } from '../unique-writes/role.js';

/** Operations on a key-value store, each on one key. `from: null` in a cas expects the key to be absent. */
export type KeyValueInput<Value> =
  | { readonly type: 'get'; readonly key: string }
  | { readonly type: 'put'; readonly key: string; readonly value: Value }
  | { readonly type: 'append'; readonly key: string; readonly value: Value }
  | { readonly type: 'delete'; readonly key: string }
  | { readonly type: 'cas'; readonly key: string; readonly from: Value | null; readonly to: Value };

/**
 * A get returns the value, or the model's value for an absent key. Put and append return null, a cas whether it found
 * `from`, and a delete null or whether the key existed.
 */
export type KeyValueOutput<Value> = Value | boolean | null;

/** Options for `keyValue`. */
export interface KeyValueOptions<Value> {
  /** What a get returns for an absent key: null, or the empty string for some string stores. */
  readonly absent?: Value | null;
}

/**
 * A store of independent keys with get, put, append (of strings; to an absent key it is a put), delete and
 * compare-and-set. Each key is checked separately.
 */
export function keyValue<Value extends {} = string>({ absent = null }: KeyValueOptions<Value> = {}): Model<
  Value | null,
  KeyValueInput<Value>,
  KeyValueOutput<Value>
> {
  return {
    name: 'key-value',
    init: absent,
    partition: (input) => input.key,
    step(state, input, output) {
      switch (input.type) {
        case 'get':
          return output === undefined || structurallyEqual(state, output) ? state : undefined;
        case 'put':
          return input.value;
        case 'append':
          return appended(state, input.value);
        case 'delete':
          if (typeof output === 'boolean' && output === structurallyEqual(state, absent)) return undefined;
          return absent;
        case 'cas': {
          const matches = structurallyEqual(state, input.from ?? absent);
          if (output !== undefined && output !== matches) return undefined;
          return matches ? input.to : state;
        }
      }
    },
    readOnly: (input, output) =>
      input.type === 'get' || (output === false && (input.type === 'cas' || input.type === 'delete')),
    uniqueWrites: (operations) => keyValueRoles(operations, absent),
    describe: describeKeyValue,
    describeState: show,
  };
}

/** Undefined if one of the values is not a string, which no store allows. */
function appended<Value>(state: Value | null, value: Value): Value | undefined {
  if (state === null) return value;
  if (typeof state !== 'string' || typeof value !== 'string') return undefined;
  return `${state as string}${value as string}` as Value;
}

function describeKeyValue<Value>(input: KeyValueInput<Value>, output: KeyValueOutput<Value> | undefined): string {
  switch (input.type) {
    case 'get':
      return `get → ${show(output)}`;
    case 'put':
    case 'append':
      return `${input.type} ${show(input.value)}`;
    case 'delete':
      return output === null ? 'delete' : `delete → ${show(output)}`;
    case 'cas':
      return `cas ${show(input.from)} ${show(input.to)} → ${show(output)}`;
  }
}

type KeyOperation<Value> = ModelOperation<KeyValueInput<Value>, KeyValueOutput<Value>>;

/**
 * The roles of the operations on one key, if they describe it completely. There must be no delete, no failed cas, and
 * no value written twice. With appends, no written string may be a prefix of another, so that a value that was read can
 * be split in only one way.
 */
function keyValueRoles<Value>(
  operations: readonly KeyOperation<Value>[],
  absent: Value | null,
): readonly UniqueWriteRole[] | undefined {
  const numbers = new ValueNumbers<KeyValueOutput<Value>>(absent);
  const written: number[] = [];
  let appends = false;
  for (const { input, output } of operations) {
    if (input.type === 'delete' || (input.type === 'cas' && output === false)) return undefined;
    appends ||= input.type === 'append';
    if (input.type === 'get') written.push(INITIAL);
    else written.push(numbers.written(input.type === 'cas' ? input.to : input.value));
  }
  if (!numbers.areUnique) return undefined;
  const pathOf = appends
    ? pathsOfStrings(operations, written, absent)
    : (value: KeyValueOutput<Value>) => [numbers.seen(value)];
  if (pathOf === undefined) return undefined;
  return operations.map(({ input, output }, index): UniqueWriteRole => {
    const value = written[index] as number;
    switch (input.type) {
      case 'put':
        return { kind: 'write', value };
      case 'append':
        return { kind: 'append', value };
      case 'cas': {
        const path = pathOf(input.from ?? absent);
        if (path !== undefined) return { kind: 'replace', path, value };
        // An operation without an answer that expects a value that never existed had no effect.
        return output === undefined ? { kind: 'ignored' } : { kind: 'impossible' };
      }
      default: {
        if (output === undefined) return { kind: 'ignored' };
        const path = pathOf(output);
        return path === undefined ? { kind: 'impossible' } : { kind: 'read', path };
      }
    }
  });
}

type PathOf<Value> = (value: KeyValueOutput<Value>) => readonly number[] | undefined;

function pathsOfStrings<Value>(
  operations: readonly KeyOperation<Value>[],
  written: readonly number[],
  absent: Value | null,
): PathOf<Value> | undefined {
  if (absent !== null && absent !== '') return undefined;
  const pieces = new Map<string, number>();
  const appended = new Set<number>();
  for (const [index, { input }] of operations.entries()) {
    if (input.type === 'get' || input.type === 'delete') continue;
    const text = input.type === 'cas' ? input.to : input.value;
    if (typeof text !== 'string' || text === '') return undefined;
    pieces.set(text, written[index] as number);
    if (input.type === 'append') appended.add(written[index] as number);
  }
  if (!isPrefixFree([...pieces.keys()])) return undefined;
  const lengths = [...new Set([...pieces.keys()].map((text) => text.length))];
  return (value) => {
    if (value === absent) return [INITIAL];
    if (typeof value !== 'string' || value === '') return undefined;
    const path: number[] = [];
    for (let at = 0; at < value.length;) {
      const length = lengths.find((candidate) => pieces.has(value.slice(at, at + candidate)));
      if (length === undefined) return undefined;
      path.push(pieces.get(value.slice(at, at + length)) ?? INITIAL);
      at += length;
    }
    return appended.has(path[0] ?? INITIAL) ? [INITIAL, ...path] : path;
  };
}

function isPrefixFree(texts: readonly string[]): boolean {
  // In code-unit order, a text is directly followed by those that begin with it.
  const sorted = texts.toSorted((left, right) => (left < right ? -1 : 1));
  return sorted.every((text, place) => place === 0 || !text.startsWith(sorted[place - 1] ?? text));
}
