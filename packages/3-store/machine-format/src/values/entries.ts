import { type Fields, kindOf, setField } from './value-kind.js';

/** An object, a Map or a Set, seen as a Map. The members of a Set are keys with the value `undefined`. */
export interface Entries {
  readonly size: number;
  keys(): Iterable<unknown>;
  has(key: unknown): boolean;
  get(key: unknown): unknown;
  set(key: unknown, value: unknown): void;
  delete(key: unknown): void;
}

/** A view that reads and writes the container itself. */
export function entriesOf(container: unknown): Entries {
  const kind = kindOf(container);
  if (kind === 'map') return container as Map<unknown, unknown>;
  return kind === 'set' ? new SetEntries(container as Set<unknown>) : new ObjectEntries(container as Fields);
}

class ObjectEntries implements Entries {
  readonly #fields: Fields;

  constructor(fields: Fields) {
    this.#fields = fields;
  }

  get size(): number {
    return this.keys().length;
  }

  keys(): string[] {
    return Object.keys(this.#fields);
  }

  has(key: string): boolean {
    return Object.hasOwn(this.#fields, key);
  }

  get(key: string): unknown {
    return this.#fields[key];
  }

  set(key: string, value: unknown): void {
    setField(this.#fields, key, value);
  }

  delete(key: string): void {
    Reflect.deleteProperty(this.#fields, key);
  }
}

class SetEntries implements Entries {
  readonly #members: Set<unknown>;

  constructor(members: Set<unknown>) {
    this.#members = members;
  }

  get size(): number {
    return this.#members.size;
  }

  keys(): Iterable<unknown> {
    return this.#members;
  }

  has(key: unknown): boolean {
    return this.#members.has(key);
  }

  get(): undefined {
    return undefined;
  }

  set(key: unknown): void {
    this.#members.add(key);
  }

  delete(key: unknown): void {
    this.#members.delete(key);
  }
}
