import { type ByteReader, type ByteWriter, type Codec, list, refine, struct, varint } from '@flotilla/bytes/internal';
import { FlotillaError } from '@flotilla/errors';
import { VSHARD_COUNT } from '../vshard/vshard.js';
import { holdsKeyspace, KEYSPACE_RANGE } from './keyspace-moves.js';
import type { Split } from './splits.js';

const OF_VSHARDS = refine(struct({ child: varint, vshards: list(varint) }), ({ vshards }) => {
  const isValid = vshards.every((vshard, at) => vshard < VSHARD_COUNT && vshard > (vshards[at - 1] ?? -1));
  return isValid ? undefined : 'a split must name valid vShards in ascending order';
});

/** The byte format of a split. One without vShards has a range of keyspaces. */
export const SPLIT: Codec<Split> = {
  write: (writer, split) => {
    OF_VSHARDS.write(writer, split);
    if (split.keyspaces !== undefined) KEYSPACE_RANGE.write(writer, split.keyspaces);
  },
  read: (reader) => {
    const split = OF_VSHARDS.read(reader);
    return split.vshards.length > 0 ? split : { ...split, keyspaces: KEYSPACE_RANGE.read(reader) };
  },
};

/**
 * The splits that a replica has applied. It decides which vShards and keyspaces the replica refuses, whatever the
 * routing says.
 */
export class SplitHistory {
  /** Oldest first. */
  readonly splits: readonly Split[];
  /** Those of them that gave vShards away. */
  readonly ofVshards: readonly Split[];
  readonly #children = new Map<number, number>();

  constructor(splits: readonly Split[] = []) {
    this.splits = splits;
    this.ofVshards = splits.filter(({ keyspaces }) => keyspaces === undefined);
    for (const { child, vshards } of splits) for (const vshard of vshards) this.#children.set(vshard, child);
  }

  /** Reads what `write` wrote. @throws MalformedBytes */
  static read(reader: ByteReader): SplitHistory {
    return new SplitHistory(list(SPLIT).read(reader));
  }

  write(writer: ByteWriter): void {
    list(SPLIT).write(writer, this.splits);
  }

  get isEmpty(): boolean {
    return this.splits.length === 0;
  }

  /** A new history that ends with `split`. */
  with(split: Split): SplitHistory {
    return new SplitHistory([...this.splits, split]);
  }

  hasChild(child: number): boolean {
    return this.splits.some((split) => split.child === child);
  }

  hasLeft(vshard: number): boolean {
    return this.#children.has(vshard);
  }

  /** The group to which a keyspace has gone; undefined if it has not left. */
  childWith(keyspace: number): number | undefined {
    return this.splits.find(({ keyspaces }) => keyspaces !== undefined && holdsKeyspace(keyspaces, keyspace))?.child;
  }

  /** The error for a request about a vShard that has left; undefined if it has not. */
  refusal(vshard: number): FlotillaError<'WrongOwner'> | undefined {
    const hint = this.#children.get(vshard);
    if (hint === undefined) return undefined;
    return new FlotillaError('WrongOwner', {
      message: `vShard ${vshard} was split off into group ${hint}; nothing was done`,
      details: { vshard, hint },
    });
  }
}

/** The history of a group that was never split. */
export const NO_SPLITS: SplitHistory = /* @__PURE__ */ new SplitHistory();

/** Writes the child, the number of vShards and each vShard, as varints. */
export const writeSplit: (writer: ByteWriter, split: Split) => void = SPLIT.write;

/** Reads what `writeSplit` wrote. @throws MalformedBytes */
export const readSplit: (reader: ByteReader) => Split = SPLIT.read;
