// What each vShard records about the indexes of a machine, and how replicas change it (docs/internals/indexes.md).
import { type Codec, decode, encode, flag, list, struct, utf8, varint } from '@flotilla/bytes/internal';
import { isFlotillaError, malformed } from '@flotilla/errors/internal';
import type { KvStore } from '@flotilla/kv';
import type { Version } from '@flotilla/kv/internal';
import {
  buildsPrefix,
  builtPrefix,
  importNotesPrefix,
  type IndexLocation,
  keyInVshard,
  keyspacePrefix,
} from '@flotilla/protocol/internal';
import { signaturesOf } from './index-plan.js';

/** The last build in one vShard. */
interface Build {
  /** Those of `indexes`. They come first, so that a write compares them without decoding the rest. */
  readonly signatures: string;
  /** The indexes that each write has kept since the build began. */
  readonly indexes: readonly (IndexLocation & { readonly isBuilt: boolean })[];
  /** Names the build while it runs, or after it has failed. 0 once it has finished. */
  readonly id: number;
}

/** The begin or the end of a build, as the log holds it. */
export interface BuildStep {
  readonly id: number;
  readonly isEnd: boolean;
  /** At the begin, all indexes of the leader. At the end, those that it has found or made right in each instance. */
  readonly indexes: readonly IndexLocation[];
  /**
   * At the begin, the names of indexes that count as built, although an instance has other entries than their code
   * gives. At the end, of those that stay built without an imported instance.
   */
  readonly outdated: readonly string[];
  readonly vshards: readonly number[];
}

const TEXT = utf8();
const INDEX = { name: TEXT, signature: TEXT };
const BUILD = struct<Build>({
  signatures: TEXT,
  indexes: list(struct<Build['indexes'][number]>({ ...INDEX, isBuilt: flag })),
  id: varint,
});
export const SIGNED_INDEXES: Codec<readonly IndexLocation[]> = list(struct<IndexLocation>(INDEX));
export const BUILD_STEP: Codec<BuildStep> = struct<BuildStep>({
  id: varint,
  isEnd: flag,
  indexes: SIGNED_INDEXES,
  outdated: list(TEXT),
  vshards: list(varint),
});

const KEYSPACE = /* @__PURE__ */ keyspacePrefix(0);
const NOT_A_BUILD = /* @__PURE__ */ malformed('the build of an index');
const NO_BUILD: Build = { signatures: '', indexes: [], id: 0 };
const EMPTY = new Uint8Array(0);

/** The builds of one machine's indexes in a store. The caller commits what it writes. */
export class IndexBuilds {
  readonly #store: KvStore;
  readonly #machine: string;
  readonly #prefix: string;

  constructor(store: KvStore, machine: string) {
    this.#store = store;
    this.#machine = machine;
    this.#prefix = KEYSPACE + buildsPrefix(machine);
  }

  /** Whether any vShard has indexes, or may have entries of removed ones. */
  get hasAny(): boolean {
    for (const [key, { newest }] of this.#store.ascending(this.#prefix, 'live')) {
      if (!key.startsWith(this.#prefix)) break;
      if (!newest.deleted) return true;
    }
    return false;
  }

  /** The locations of the first vShard that has any. */
  get someLocations(): readonly IndexLocation[] {
    for (const [key, { newest }] of this.#store.ascending(this.#prefix, 'live')) {
      if (!key.startsWith(this.#prefix)) break;
      if (!newest.deleted) return buildIn(newest.value).indexes;
    }
    return [];
  }

  hasBuild(vshard: number): boolean {
    return this.#store.latest(keyInVshard(this.#prefix, vshard)) !== undefined;
  }

  /** Whether exactly these locations are built in a vShard. */
  isFinished(vshard: number, wanted: readonly IndexLocation[]): boolean {
    const { signatures, id } = this.#read(vshard);
    return (
      id === 0 && signatures === signaturesOf(wanted) && wanted.every((location) => this.isRight(location, vshard))
    );
  }

  /** Whether searches may read a location in a vShard. */
  isBuilt(location: IndexLocation, vshard: number): boolean {
    return this.#store.latest(this.#markOf(location, vshard)) !== undefined;
  }

  /** Whether it also has the right entries for each instance, which it may not after an import. */
  isRight(location: IndexLocation, vshard: number): boolean {
    return this.isBuilt(location, vshard) && this.#importNote(vshard) === undefined;
  }

  /** Whether searches read a location, although imported instances may be missing from it. */
  mayLackImported(location: IndexLocation, vshard: number): boolean {
    return this.isBuilt(location, vshard) && this.#importNote(vshard) !== undefined;
  }

  rightIn(vshard: number): IndexLocation[] {
    return this.#importNote(vshard) === undefined ? this.#read(vshard).indexes.filter(({ isBuilt }) => isBuilt) : [];
  }

  /** An instance was changed by code with these signatures. Any other index of its vShard is no longer complete. */
  keepOnly(vshard: number, signatures: string): void {
    const stored = this.#store.latest(keyInVshard(this.#prefix, vshard))?.value;
    if (stored === undefined || beginsWith(stored, signatures)) return;
    const build = this.#read(vshard);
    const known: readonly string[] = signatures.match(/.{8}/g) ?? [];
    const kept = build.indexes.filter(({ signature }) => known.includes(signature));
    // An id that no leader has makes the next one clear the entries of the others away.
    if (kept.length < build.indexes.length) this.#write(vshard, build, kept, build.id || 1);
  }

  apply(step: BuildStep): void {
    for (const vshard of step.vshards) {
      if (this.#store.splits.hasLeft(vshard)) continue;
      const build = this.#read(vshard);
      if (step.isEnd && build.id !== step.id) continue;
      if (step.isEnd) this.#end(vshard, build, step);
      else this.#begin(vshard, build, step);
      this.#advanceImportNote(vshard, step);
    }
  }

  /**
   * A put fills the note, and the begin of a build empties it. If it is empty at the end, the build has seen all puts.
   */
  #advanceImportNote(vshard: number, { isEnd, outdated }: BuildStep): void {
    const note = this.#importNote(vshard);
    if (note === undefined) return;
    if (!isEnd) this.#store.put(note.key, EMPTY, 0);
    else if ((note.valueLength === 0 && outdated.length === 0) || !this.hasBuild(vshard)) this.#store.delete(note.key);
  }

  #importNote(vshard: number): Version | undefined {
    return this.#store.latest(keyInVshard(KEYSPACE + importNotesPrefix(this.#machine), vshard));
  }

  #begin(vshard: number, build: Build, { id, indexes, outdated }: BuildStep): void {
    const stays = (index: IndexLocation): boolean => !outdated.includes(index.name) && this.isBuilt(index, vshard);
    this.#write(
      vshard,
      build,
      indexes.map((index) => ({ ...index, isBuilt: stays(index) })),
      id,
    );
  }

  #end(vshard: number, build: Build, step: BuildStep): void {
    const isRight = ({ signature }: IndexLocation): boolean =>
      step.indexes.some((each) => each.signature === signature);
    const indexes = build.indexes.map((index) => ({ ...index, isBuilt: isRight(index) }));
    this.#write(vshard, build, indexes, indexes.every(isRight) ? 0 : step.id);
  }

  /** Keeps the marks, which searches count, in line with the build. */
  #write(vshard: number, before: Build, indexes: Build['indexes'], id: number): void {
    const store = this.#store;
    const marks = indexes.filter(({ isBuilt }) => isBuilt).map((index) => this.#markOf(index, vshard));
    for (const index of [...before.indexes, ...indexes]) {
      if (!marks.includes(this.#markOf(index, vshard))) store.delete(this.#markOf(index, vshard));
    }
    for (const mark of marks) if (store.latest(mark) === undefined) store.put(mark, EMPTY, 0);
    const key = keyInVshard(this.#prefix, vshard);
    if (id === 0 && indexes.length === 0) store.delete(key);
    else store.put(key, encode(BUILD, { signatures: signaturesOf(indexes), indexes, id }), 0);
  }

  #read(vshard: number): Build {
    const stored = this.#store.latest(keyInVshard(this.#prefix, vshard));
    return stored === undefined ? NO_BUILD : buildIn(stored.value);
  }

  #markOf({ name, signature }: IndexLocation, vshard: number): string {
    return keyInVshard(KEYSPACE + builtPrefix(this.#machine, name, signature), vshard);
  }
}

function buildIn(bytes: Uint8Array): Build {
  try {
    return decode(BUILD, bytes, NOT_A_BUILD);
  } catch (error) {
    // A client has overwritten the key. The next build replaces it.
    if (isFlotillaError(error)) return { ...NO_BUILD, id: 1 };
    throw error;
  }
}

/** Whether an encoded build has these signatures. It may miss that, if their length takes two bytes. */
function beginsWith(build: Uint8Array, signatures: string): boolean {
  if (build[0] !== signatures.length || signatures.length > 0x7f) return false;
  for (let at = 0; at < signatures.length; at++) if (build[at + 1] !== signatures.charCodeAt(at)) return false;
  return true;
}
