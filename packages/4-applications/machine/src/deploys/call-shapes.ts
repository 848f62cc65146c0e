// The shape of a function's calls: which arguments they have had, and which properties at each depth. It holds no
// values. Names can be data too, such as the users that are the keys of an object, so it holds only their hashes.

/** A place with more names than this is taken for a dictionary, in which any name fits. */
const PLACE_NAMES_MAX = 128;
/** If a function has more names than this, its place with the most names becomes a dictionary too. */
const FUNCTION_NAMES_MAX = 1_024;
/** Properties below this many objects are not compared. */
const DEPTH_MAX = 8;
/** The only name in a dictionary. */
const ANY_NAME = 0;
/** Numbers, dates, addresses and ids are data, which no function reads by name. They all count as this one name. */
const DATA = { names: /^\d+(?:$|[^\p{L}\d])|.@|(?:\d\D*){6}/u, name: '@' };

/** A function, an argument or a property. */
export interface Shape {
  /** The earliest release that has had it, by the number of its first deploy. */
  since: number;
  /** By the hash of their names. The name of an argument is its position. */
  readonly parts: Map<number, Shape>;
}

/** As JSON: `since`, and then the hash and the shape of each part. */
export type StoredShape = readonly [since: number, ...parts: (readonly [name: number, shape: StoredShape])[]];

const NOTHING: Shape = /* @__PURE__ */ emptyShape();

export function emptyShape(since: number = 0): Shape {
  return { since, parts: new Map() };
}

/** What a function is known to read, whatever calls it has had. */
export interface KnownToCode {
  /** It has parameters for this many arguments. Only their properties need to be known. */
  readonly declared?: number;
  readonly readsProperty?: ((name: string) => boolean) | undefined;
}

/** Describes the first argument or property that no call has had up to a release. Undefined if there is none. */
export function unknownPartOf(
  shape: Shape | undefined,
  args: readonly unknown[],
  release: number,
  { declared = 0, readsProperty }: KnownToCode = {},
): { readonly position: number; readonly property?: string } | undefined {
  const unknownPropertyOf = (place: Shape, value: unknown, depth: number): string | undefined => {
    if (depth > DEPTH_MAX) return undefined;
    return firstOfProperties(value, (name, inner) => {
      const part = partOf(place, nameOf(name));
      const isKnown = (part !== undefined && part.since <= release) || readsProperty?.(name) === true;
      return isKnown ? unknownPropertyOf(part ?? NOTHING, inner, depth + 1) : name;
    });
  };
  for (const [position, value] of args.entries()) {
    if (value === undefined) continue;
    const part = partOf(shape ?? NOTHING, String(position));
    if (position >= declared && (part === undefined || part.since > release)) return { position };
    const property = unknownPropertyOf(part ?? NOTHING, value, 1);
    if (property !== undefined) return { position, property };
  }
  return undefined;
}

/** Adds the arguments of a call that a release has made. */
export function addCall(shape: Shape, args: readonly unknown[], release: number): void {
  const add = (place: Shape, name: string, value: unknown, depth: number): undefined => {
    const part = addPart(place, hashOf(name), release);
    if (depth <= DEPTH_MAX) firstOfProperties(value, (inner, each) => add(part, nameOf(inner), each, depth + 1));
  };
  for (const [position, value] of args.entries()) if (value !== undefined) add(shape, String(position), value, 1);
  limitNames(shape);
}

/** The first property at any depth whose name passes a test. */
export function propertyAmong(value: unknown, isWanted: (name: string) => boolean, depth = 1): string | undefined {
  if (depth > DEPTH_MAX) return undefined;
  return firstOfProperties(value, (name, inner) => (isWanted(name) ? name : propertyAmong(inner, isWanted, depth + 1)));
}

/** Adds the parts of another shape of the same function. @param isClaimed Whether known parts may get its release */
export function addShape(shape: Shape, other: Shape, isClaimed: boolean = true): void {
  addParts(shape, other, isClaimed);
  limitNames(shape);
}

/** Removes the parts that only certain releases have had. */
export function removeParts(shape: Shape, isRemoved: (since: number) => boolean): void {
  for (const [name, part] of shape.parts) {
    if (isRemoved(part.since)) shape.parts.delete(name);
    else removeParts(part, isRemoved);
  }
}

export function storedShapeOf({ since, parts }: Shape): StoredShape {
  return [since, ...[...parts].map(([name, part]) => [name, storedShapeOf(part)] as const)];
}

export function shapeOfStored([since, ...parts]: StoredShape): Shape {
  return { since, parts: new Map(parts.map(([name, part]) => [name, shapeOfStored(part)])) };
}

function nameOf(property: string): string {
  return DATA.names.test(property) ? DATA.name : property;
}

function partOf({ parts }: Shape, name: string): Shape | undefined {
  return parts.get(ANY_NAME) ?? parts.get(hashOf(name));
}

function addParts(place: Shape, other: Shape, isClaimed: boolean = true): void {
  for (const [name, part] of other.parts) {
    const known = isClaimed ? undefined : (place.parts.get(ANY_NAME) ?? place.parts.get(name));
    addParts(known ?? addPart(place, name, part.since), part, isClaimed);
  }
}

function addPart(place: Shape, name: number, since: number): Shape {
  const { parts } = place;
  const isFull = !parts.has(name) && parts.size >= PLACE_NAMES_MAX;
  if (!parts.has(ANY_NAME) && (name === ANY_NAME || isFull)) makeDictionary(place, since);
  const part = parts.get(ANY_NAME) ?? parts.get(name) ?? emptyShape(since);
  if (!parts.has(ANY_NAME)) parts.set(name, part);
  part.since = Math.min(part.since, since);
  return part;
}

/** A release that has had only a few of the names cannot be trusted with any other. So the median decides. */
function makeDictionary(place: Shape, latest: number): void {
  const named = [...place.parts.values()].toSorted((one, other) => one.since - other.since);
  const any = emptyShape(named[Math.floor(named.length / 2)]?.since ?? latest);
  for (const part of named) addParts(any, part);
  place.parts.clear();
  place.parts.set(ANY_NAME, any);
}

/**
 * Makes dictionaries of the widest places until the function has few enough names. One pass takes all places of one
 * width, so there are at most `PLACE_NAMES_MAX` passes, however many places a document has.
 */
function limitNames(shape: Shape): void {
  let excess = namesIn(shape) - FUNCTION_NAMES_MAX;
  const narrow = (place: Shape, width: number): void => {
    if (excess <= 0) return;
    if (place.parts.size >= width) {
      excess -= namesIn(place);
      makeDictionary(place, place.since);
      excess += namesIn(place);
    }
    for (const part of place.parts.values()) narrow(part, width);
  };
  while (excess > 0) narrow(shape, greatestWidthIn(shape));
}

function namesIn({ parts }: Shape): number {
  let names = parts.size;
  for (const part of parts.values()) names += namesIn(part);
  return names;
}

function greatestWidthIn({ parts }: Shape): number {
  let width = parts.size;
  for (const part of parts.values()) width = Math.max(width, greatestWidthIn(part));
  return width;
}

/**
 * Visits the properties of an object, or those of the objects in a collection, until a visit returns something. A
 * property that is undefined counts as missing.
 */
function firstOfProperties<T>(value: unknown, visit: (name: string, value: unknown) => T | undefined): T | undefined {
  if (typeof value !== 'object' || value === null || ArrayBuffer.isView(value)) return undefined;
  if (Array.isArray(value) || value instanceof Set || value instanceof Map) {
    for (const item of value.values()) {
      const found = firstOfProperties(item, visit);
      if (found !== undefined) return found;
    }
    return undefined;
  }
  for (const [name, inner] of Object.entries(value)) {
    const found = inner === undefined ? undefined : visit(name, inner);
    if (found !== undefined) return found;
  }
  return undefined;
}

/** FNV-1a (Fowler, Noll and Vo) over the code units. It is stored, so it must not change. */
function hashOf(name: string): number {
  let hash = 0x811c9dc5;
  for (let at = 0; at < name.length; at++) hash = Math.imul(hash ^ name.charCodeAt(at), 0x01000193);
  return hash >>> 0 || 1;
}
